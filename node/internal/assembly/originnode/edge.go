package originnode

import (
	"context"
	"crypto/tls"
	"time"

	"weir/internal/transport/wire"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/internal/assembly/lifecycle"
)

// A LocalEdge is what an origin knows of the edge in its node.
type LocalEdge struct {
	Config         func() *config.Edge // in force
	TLS            func() *tls.Config  // of its viewers
	CheckDomain    func(now, next config.Domain) error
	KnowsCountries func() bool
}

// AttachEdge gives the origin the edge of its node, before that runs.
func (p *Part) AttachEdge(e LocalEdge) {
	p.lineup.Edge = e.Config
	p.edge.bind(&e)
}

// OuterServer returns the place for a further listener like the origin's own, and the options of that one's server.
func (p *Part) OuterServer() (*lifecycle.Slot, wire.FastOptions) {
	return p.delivery.outerSlot, p.delivery.server
}

// AsMember returns what the node's member needs of the origin. The caller adds what only it knows.
func (p *Part) AsMember() *membership.Origin {
	o := &membership.Origin{Records: p.records.store, Sync: p.records.sync, Publishers: &p.publishers,
		Operators: p.Admin.Accounts, LacksMedia: p.titles.LacksMedia, InSync: p.records.isInSync}
	if p.others.Fleet != nil {
		o.Fleet = p.others.Fleet
	}
	return o
}

// placeWithin is how long viewers' connections may wait for their channels' places.
const placeWithin = 2 * time.Second

// PlaceChannels gives the channels of a restarted origin of a fleet their place, before its edge accepts
// the viewers who have waited. They would receive 503, at which some players give up.
func (p *Part) PlaceChannels() {
	if !p.Sockets.Inherited() || p.others.Fleet == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), placeWithin)
	defer cancel()
	for _, name := range p.channels.origin.RunningChannels() {
		_ = p.others.Fleet.Place(ctx, name, nil) // the fleet tries again, and warns
	}
}
