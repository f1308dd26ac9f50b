package node

import "weir/cmd/weir/config"

// playoutPart is the channels that are made of stored programmes.
type playoutPart struct{}

func (b *originNode) openPlayout(*config.Origin) error  { return nil }
func (b *originNode) servePlayout(*config.Origin) error { return nil }
