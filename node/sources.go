package node

import (
	"context"

	"weir/node/admin"
	"weir/node/channels"
	"weir/node/config"
	"weir/node/sources"
	"weir/origin"
)

// sourcesPart is the partners' lists.
type sourcesPart struct {
	*sources.Store
	sells func(group string) bool // reports whether a package contains a group
}

func (b *originNode) openSources(*config.Origin) (err error) {
	b.sources.Store, err = sources.Open(context.Background(), b.records)
	return err
}

func (b *originNode) serveSources() {
	o := sources.Options{Store: b.sources.Store, Lineup: b.lineup, Sync: b.syncRecords, Leads: b.refreshesSources, Sells: b.sources.sells,
		Begin: func() (*channels.Import, error) { return b.transcoder.NewImport(b.fleetListings()) },
		Log:   b.log, Registerer: b.o.Registry}
	if b.fleet != nil {
		o.Leases, o.Node = b.database, b.fleet.Name()
	}
	s := sources.New(o)
	b.routes = append(b.routes, admin.ImportRoute(s.Import))
	b.routes = append(b.routes, admin.SourceRoutes(s)...)
	b.warners = append(b.warners, s.Warnings)
	b.life.background("sources", s.Run)
}

// refreshesSources reports whether this origin may refresh by the schedule. In a fleet, a lease then decides.
func (b *originNode) refreshesSources() bool {
	if b.fleet != nil {
		return b.fleet.Started()
	}
	peer := b.origin.PeerStatus()
	return !b.isPaired() || peer.Ready && (peer.Arbiter || peer.State == origin.PeerAway)
}
