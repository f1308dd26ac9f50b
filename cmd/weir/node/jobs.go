package node

import "weir/cmd/weir/config"

func (b *originNode) runJobs(*config.Origin) error { return nil }
