package node

import (
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/origin/fleet"
)

// otherOrigins returns how a part reaches a service of the fleet's other origins; nil: the origin is in no fleet.
func (b *originNode) otherOrigins(s fleet.Service) func() map[string]web.Handler {
	if b.database == nil {
		return nil
	}
	return func() map[string]web.Handler { return b.siblings.Clients(s) }
}

// sharePast offers the origin's DVR, its assets and what its schedules have aired to the other origins of its fleet.
func (b *originNode) sharePast(*config.Origin) error {
	if b.fleet == nil {
		return nil
	}
	b.siblings = fleet.NewSiblings(b.fleet)
	b.life.background("other origins of the fleet", b.siblings.Run)
	b.fleet.Offer(fleet.Recorded, b.origin.FleetHandler())
	b.fleet.Offer(fleet.Schedules, b.playout.Shared())
	b.warners = append(b.warners, b.origin.AssetWarnings)
	return nil
}
