package node

import (
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/fleet"
)

// otherOrigins reaches the other origins of a pair or a fleet, and says which of them does a job.
type otherOrigins struct {
	peer    *peerClient
	inFleet bool // the origin has a database, so its assembly calls enterFleet

	// These are nil before that.
	fleet    *fleet.Fleet
	siblings *fleet.Siblings
}

// enterFleet has all further calls go to the origins of a fleet.
func (o *otherOrigins) enterFleet(f *fleet.Fleet) {
	o.fleet = f
	o.siblings = fleet.NewSiblings(f)
}

// sharePast offers the origin's DVR, its assets and what its schedules have aired to the other origins of its fleet.
func (b *originNode) sharePast() {
	o, own := b.others, b.channels.origin
	if o.fleet == nil {
		return
	}
	b.life.background("other origins of the fleet", o.siblings.Run)
	o.fleet.Offer(fleet.Recorded, own.FleetHandler())
	o.fleet.Offer(fleet.Schedules, b.schedules.Shared())
	b.env.warnOf(own.AssetWarnings)
}

// clients returns how a part reaches a service of the fleet's other origins; nil: the origin is in no fleet.
func (o *otherOrigins) clients(s fleet.Service) func() map[string]web.Handler {
	if !o.inFleet {
		return nil
	}
	return func() map[string]web.Handler { return o.siblings.Clients(s) }
}

// encryptionPeers returns the other origins of the fleet or the pair, for requests about encryption.
func (o *otherOrigins) encryptionPeers() map[string]web.Handler {
	if o.fleet != nil {
		return o.siblings.Clients(fleet.Encryption)
	}
	return o.peer.reachable()
}

// refreshOffer reports to the fleet, if there is one, that this origin's channels or abilities have changed.
func (o *otherOrigins) refreshOffer() {
	if o.fleet != nil {
		o.fleet.Refresh()
	}
}

// isElsewhere reports whether a channel is placed on another origin of the fleet.
func (o *otherOrigins) isElsewhere(channel string) bool {
	if o.fleet == nil {
		return false
	}
	p := o.fleet.Placement(channel)
	return p != nil && p.Origin != "" && p.Origin != o.fleet.Here()
}

// mayReturnWith reports whether an origin of the fleet that may have a part of a channel's past is restarting.
func (o *otherOrigins) mayReturnWith(channel string) bool {
	return o.siblings != nil && o.siblings.MayReturnWith(channel)
}

// mayRefreshSources reports whether this origin may refresh by the schedule. In a fleet, a lease then decides.
func (o *otherOrigins) mayRefreshSources() bool {
	if o.fleet != nil {
		return o.fleet.Started()
	}
	peer := o.peer.status()
	return !o.peer.isPaired() || peer.Ready && (peer.Arbiter || peer.State == origin.PeerAway)
}
