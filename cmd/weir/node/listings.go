package node

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"weir/cmd/weir/config"
	"weir/internal/loop"
	"weir/origin/fleet"
	"weir/origin/playout"
	"weir/origin/policy"
)

// listings are what a node adds to the catalogue. The nodes of a fleet exchange them.
type listings struct {
	Zone     string               `json:"zone,omitempty"` // of the channels' programmes
	Defaults *listing             `json:"defaults,omitempty"`
	Channels map[string]listing   `json:"channels,omitempty"` // that its config file names
	Films    []config.FilmListing `json:"films,omitempty"`
	Gone     []string             `json:"gone,omitempty"` // channels that it no longer has, and that are still placed on it

	Encryption policy.Rules `json:"encryption"` // nil: the node is of a release without it
}

// A listing is what a config file says of a channel to apps.
type listing struct {
	config.Listing `json:"listing,omitzero"`
	Depth          time.Duration    `json:"depth,omitempty"` // how far back it plays
	Schedule       *playout.Channel `json:"schedule,omitempty"`

	zone string
}

func listingOf(c *config.Channel) listing {
	return listing{Listing: c.Listing, Depth: max(c.DVR, c.Archive)}
}

// listings returns those of this node.
func (l *lineup) listings() listings {
	cfg := l.config()
	own := listings{Zone: cfg.Catalog.TimeZone, Channels: map[string]listing{}, Gone: l.gone(), Encryption: cfg.EncryptionRules()}
	var schedules map[string]playout.Channel
	if l.origin != nil {
		own.Defaults, own.Films, schedules = new(listingOf(&cfg.Channels.Defaults)), cfg.Catalog.Films, cfg.Scheduled()
	}
	for name, c := range cfg.Channels.InFile() {
		x := listingOf(&c)
		if s, ok := schedules[name]; ok {
			x.Schedule = &s
		}
		own.Channels[name] = x
	}
	return own
}

// encodedListings returns the listings for the node's record.
func (l *lineup) encodedListings() json.RawMessage {
	text, _ := json.Marshal(l.listings()) // they have only plain fields
	return text
}

// gone returns the channels that were removed or have expired at this origin, and that its fleet still has a place for.
func (l *lineup) gone() []string {
	if l.fleet == nil || l.origin == nil {
		return nil
	}
	running := l.origin.RunningChannels()
	slices.Sort(running)
	return slices.DeleteFunc(l.fleet.Undefined(), func(name string) bool {
		_, runs := slices.BinarySearch(running, name)
		return runs
	})
}

// fleetListings are the listings of all nodes, merged. They are the same on each origin.
type fleetListings struct {
	channels map[string]listing
	inFile   map[string]bool      // the channels that a config file names
	films    []config.FilmListing // a later one wins
	room     int                  // for channels

	encryption   []policy.Rules
	unprotecting string // an origin that knows no encryption

	// What they were made of.
	view  <-chan struct{}
	added []string
}

// mergeListings returns the channels of a fleet, with those that the API added. Of the config files that name a channel
// that of its origin counts, and else that of the first node by name; the same goes for the defaults.
func mergeListings(l fleet.Lineup, added []string) *fleetListings {
	m := &fleetListings{channels: make(map[string]listing, len(l.Origins)), inFile: map[string]bool{}, room: l.Room}
	nodes, all := slices.Sorted(maps.Keys(l.Listings)), map[string]*listings{}
	for _, node := range slices.Backward(nodes) {
		x := new(listings)
		if all[node] = x; json.Unmarshal(l.Listings[node], x) != nil { // a node that states none adds none
			continue
		}
		m.films, m.encryption = append(m.films, x.Films...), append(m.encryption, x.Encryption)
		if x.Encryption == nil && x.Defaults != nil {
			m.unprotecting = node
		}
		for name := range x.Channels {
			m.inFile[name] = true
		}
	}
	names := slices.AppendSeq(slices.Clone(added), maps.Keys(m.inFile))
	for name, origins := range l.Origins {
		if !slices.ContainsFunc(origins, func(node string) bool { return slices.Contains(all[node].Gone, name) }) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if _, done := m.channels[name]; !done {
			m.channels[name] = firstListing(all, name, l.Origins[name], nodes)
		}
	}
	return m
}

// firstListing returns a channel's listing at the first of the nodes that names it, and else the first defaults.
func firstListing(all map[string]*listings, name string, nodes ...[]string) (usual listing) {
	found := false
	for _, some := range nodes {
		for _, node := range some {
			x := all[node]
			if c, ok := x.Channels[name]; ok {
				c.zone = x.Zone
				return c
			}
			if x.Defaults != nil && !found {
				usual, found = *x.Defaults, true
				usual.zone = x.Zone
			}
		}
	}
	return usual
}

// differences returns the channels that were added, changed or removed since old.
func (m *fleetListings) differences(old *fleetListings) []string {
	names := differing(m.inFile, old.inFile)
	var is, was listing // outside the loop, since reflection moves them to the heap
	for name := range m.channels {
		var had bool
		is = m.channels[name]
		was, had = old.channels[name]
		if !had || !reflect.DeepEqual(&is, &was) {
			names = append(names, name)
		}
	}
	for name := range old.channels {
		if _, has := m.channels[name]; !has {
			names = append(names, name)
		}
	}
	return names
}

// fleetListings returns the listings of the origin's fleet; nil: it is in none, or has not read them yet. It puts their
// schedules in force.
func (b *originNode) fleetListings() *fleetListings {
	if b.fleet == nil || !b.fleet.Started() {
		return nil
	}
	p, l := &b.catalog, b.transcoder.lineup
	p.merging.Lock()
	defer p.merging.Unlock()
	view, added := b.fleet.Changed(), slices.Sorted(slices.Values(append(l.added.Names(), l.stored.names(l.config())...)))
	if m := p.merged.Load(); m != nil && m.view == view && slices.Equal(m.added, added) {
		return m
	}
	lineup := b.fleet.Lineup()
	lineup.Listings[b.fleet.Name()] = l.encodedListings() // a reload counts here also while the database is away
	m := mergeListings(lineup, added)
	m.view, m.added = view, added
	b.encryption.Learn(m.encryption...)
	b.configureSchedules(m)
	p.merged.Store(m)
	return m
}

// reportGone reports to the fleet when a channel has gone from this origin or is back, until ctx is done.
func (b *originNode) reportGone(ctx context.Context) error {
	var gone []string
	for range loop.Every(ctx, time.Second) {
		if now := b.transcoder.lineup.gone(); !slices.Equal(now, gone) {
			gone = now
			b.fleet.Refresh()
		}
	}
	return nil
}
