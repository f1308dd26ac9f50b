package node

import "weir/cmd/weir/config"

// storagePart is where an origin keeps what outgrows its disk.
type storagePart struct{}

func (b *originNode) openStorage(*config.Origin) error { return nil }
