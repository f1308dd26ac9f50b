package node

import "weir/cmd/weir/config"

// catalogPart is what apps read.
type catalogPart struct{}

func (b *originNode) openCatalog(*config.Origin) error  { return nil }
func (b *originNode) serveCatalog(*config.Origin) error { return nil }
