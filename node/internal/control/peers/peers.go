// Package peers reaches the other origins of a pair or a fleet, and says which of them does a job.
//
// It promises that its callers need not know whether the origin is alone, in a pair or in a fleet.
package peers

import (
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/fleet"
)

// Origins reaches the other origins of a pair or a fleet, and says which of them does a job.
type Origins struct {
	Peer    *Pair
	InFleet bool // the origin has a database, so its assembly calls EnterFleet

	// These are nil before that.
	Fleet    *fleet.Fleet
	Siblings *fleet.Siblings
}

// EnterFleet has all further calls go to the origins of a fleet.
func (o *Origins) EnterFleet(f *fleet.Fleet) {
	o.Fleet = f
	o.Siblings = fleet.NewSiblings(f)
}

// Clients returns how a part reaches a service of the fleet's other origins; nil: the origin is in no fleet.
func (o *Origins) Clients(s fleet.Service) func() map[string]web.Handler {
	if !o.InFleet {
		return nil
	}
	return func() map[string]web.Handler { return o.Siblings.Clients(s) }
}

// EncryptionPeers returns the other origins of the fleet or the pair, for requests about encryption.
func (o *Origins) EncryptionPeers() map[string]web.Handler {
	if o.Fleet != nil {
		return o.Siblings.Clients(fleet.Encryption)
	}
	return o.Peer.Reachable()
}

// RefreshOffer reports to the fleet, if there is one, that this origin's channels or abilities have changed.
func (o *Origins) RefreshOffer() {
	if o.Fleet != nil {
		o.Fleet.Refresh()
	}
}

// IsElsewhere reports whether a channel is placed on another origin of the fleet.
func (o *Origins) IsElsewhere(channel string) bool {
	if o.Fleet == nil {
		return false
	}
	p := o.Fleet.Placement(channel)
	return p != nil && p.Origin != "" && p.Origin != o.Fleet.Here()
}

// MayReturnWith reports whether an origin of the fleet that may have a part of a channel's past is restarting.
func (o *Origins) MayReturnWith(channel string) bool {
	return o.Siblings != nil && o.Siblings.MayReturnWith(channel)
}

// MayRefreshSources reports whether this origin may refresh by the schedule. In a fleet, a lease then decides.
func (o *Origins) MayRefreshSources() bool {
	if o.Fleet != nil {
		return o.Fleet.Started()
	}
	peer := o.Peer.Status()
	return !o.Peer.IsPaired() || peer.Ready && (peer.Arbiter || peer.State == origin.PeerAway)
}
