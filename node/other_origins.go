package node

import "weir/origin/fleet"

// sharePast offers the origin's DVR, its assets and what its schedules have aired to the other origins of its fleet.
func (b *originNode) sharePast() {
	o, own := b.others, b.channels.origin
	if o.Fleet == nil {
		return
	}
	b.life.background("other origins of the fleet", o.Siblings.Run)
	o.Fleet.Offer(fleet.Recorded, own.FleetHandler())
	o.Fleet.Offer(fleet.Schedules, b.schedules.Shared())
	b.env.warnOf(own.AssetWarnings)
}
