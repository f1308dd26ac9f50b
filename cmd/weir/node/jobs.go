package node

import (
	"weir/cmd/weir/config"
	"weir/cmd/weir/node/admin"
)

// jobsPart adds films, and keeps their names apart from those of assets.
type jobsPart struct{ admin.Assets }

func (b *originNode) runJobs(*config.Origin) error {
	b.jobs = jobsPart{b.origin}
	b.routes = append(b.routes, admin.AssetRoutes(b.jobs.Assets)...)
	return nil
}
