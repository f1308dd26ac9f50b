package node

import (
	"time"

	"weir/cmd/weir/config"
	"weir/origin/catalog"
)

// catalogPart is what apps read.
type catalogPart struct {
	// schedule returns the programmes of a channel that is made of films, and how far back it plays. programmes is nil
	// for any other channel.
	schedule func(channel string) (programmes func(from, to time.Time) []catalog.Programme, catchUp time.Duration)
}

func (b *originNode) openCatalog(*config.Origin) error  { return nil }
func (b *originNode) serveCatalog(*config.Origin) error { return nil }
