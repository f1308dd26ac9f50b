// Package listings merges what the nodes of a fleet list, and keeps in force the schedules that follow from that, from
// the config file and from the API.
package listings

import (
	"log/slog"
	"reflect"
	"sync"
	"sync/atomic"

	"weir/internal/storage/records"
	"weir/node/internal/control/peers"
	"weir/node/titles/channels"
	"weir/origin/playout"
)

// A Merger merges what the nodes of a fleet list. It keeps the schedules in force that follow from the result,
// the config file and the API, also outside a fleet.
type Merger struct {
	log     *slog.Logger
	lineup  *channels.Lineup
	playout *playout.Playout
	others  *peers.Origins

	mu      sync.Mutex // is held while merged, view or the schedules are replaced
	merged  atomic.Pointer[channels.FleetListings]
	view    <-chan struct{}            // of the fleet that merged was made of
	aired   map[string]playout.Channel // the schedules in force
	changes atomic.Uint64
}

// NewMerger returns a merger that configures the schedules of p.
func NewMerger(l *channels.Lineup, p *playout.Playout, others *peers.Origins, log *slog.Logger) *Merger {
	return &Merger{log: log, lineup: l, playout: p, others: others}
}

// Refresh returns the listings of the origin's fleet; nil: it is in none, or has not read them yet. It puts their
// schedules in force.
func (l *Merger) Refresh() *channels.FleetListings {
	f := l.others.Fleet
	if f == nil || !f.Started() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	view, old := f.Changed(), l.merged.Load()
	if old != nil && l.view == view {
		return old
	}
	all := f.Lineup()
	all.Listings[f.Name()] = l.lineup.EncodedListings() // a reload counts here also while the database is away
	m := channels.MergeListings(all, old)
	l.view = view
	l.lineup.Policy.Learn(m.Encryption...)
	l.configureSchedules(m)
	l.merged.Store(m)
	return m
}

// NodeListings returns those of the origin's fleet, or nil.
func (l *Merger) NodeListings() *channels.NodeListings {
	if m := l.merged.Load(); m != nil {
		return m.NodeListings
	}
	return nil
}

// Revision counts the changes of the schedules.
func (l *Merger) Revision() uint64 { return l.changes.Load() }

// SchedulesChanged has the playout, the catalogue and the fleet follow a reload or a change by the API.
func (l *Merger) SchedulesChanged() {
	l.mu.Lock()
	l.configureSchedules(l.merged.Load())
	l.mu.Unlock()
	l.others.RefreshOffer()
}

// configureSchedules puts all schedules in force. The caller holds l.mu.
func (l *Merger) configureSchedules(merged *channels.FleetListings) {
	all := l.lineup.Stored.WithFiles(l.lineup.Config(), merged)
	if err := l.playout.Configure(all); err != nil {
		l.log.Error("schedules cannot be changed", "error", err)
	}
	if !reflect.DeepEqual(all, l.aired) {
		l.aired = all
		l.changes.Add(1)
	}
}

// Scheduler returns what the API changes schedules with.
func (l *Merger) Scheduler(store records.Store) channels.Scheduler {
	return channels.Scheduler{Lineup: l.lineup, Records: store, Listings: l.Refresh}
}
