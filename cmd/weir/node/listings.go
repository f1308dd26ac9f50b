package node

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"weir/cmd/weir/config"
	"weir/internal/cowmap"
	"weir/internal/directory"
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
	Steady     bool         `json:"steady"`     // false: likewise, for the steady form of channels
	TS         bool         `json:"ts"`         // false: likewise, for HLS in MPEG-TS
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
	own := listings{Zone: cfg.Catalog.TimeZone, Channels: map[string]listing{}, Gone: l.gone(), Encryption: cfg.EncryptionRules(), Steady: true, TS: true}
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
	return slices.DeleteFunc(l.fleet.Undefined(), l.origin.Moves().Runs)
}

// nodeListings are the listings of all nodes of a fleet.
type nodeListings struct {
	texts  map[string]json.RawMessage // what they were read from
	byNode map[string]*listings
	nodes  []string             // in order
	inFile map[string]bool      // the channels that a config file names
	films  []config.FilmListing // a later one wins

	encryption   []policy.Rules
	unprotecting string // an origin that knows no encryption
	noSteady     bool   // an origin lacks the steady form of channels
	noTS         bool   // likewise, HLS in MPEG-TS
}

func readListings(texts map[string]json.RawMessage) *nodeListings {
	m := &nodeListings{texts: texts, byNode: map[string]*listings{}, nodes: slices.Sorted(maps.Keys(texts)), inFile: map[string]bool{}}
	for _, node := range slices.Backward(m.nodes) {
		x := new(listings)
		m.byNode[node] = x
		if json.Unmarshal(texts[node], x) != nil { // a node that states none adds none
			continue
		}
		m.films = append(m.films, x.Films...)
		m.encryption = append(m.encryption, x.Encryption)
		if x.Encryption == nil && x.Defaults != nil {
			m.unprotecting = node
		}
		if !x.Steady && x.Defaults != nil {
			m.noSteady = true
		}
		if !x.TS && x.Defaults != nil {
			m.noTS = true
		}
		for name := range x.Channels {
			m.inFile[name] = true
		}
	}
	return m
}

// fleetListings are the channels of a fleet, but for those of [lineup.apiNames] that have no place. They are the same on
// each origin.
type fleetListings struct {
	*nodeListings
	placed cowmap.Map[directory.Placement]
	room   int // for channels

	view <-chan struct{} // of the fleet that they were made of
}

// mergeListings returns the channels of a fleet. old, which may be nil, saves reading what the nodes have not changed.
func mergeListings(l fleet.Lineup, old *fleetListings) *fleetListings {
	m := &fleetListings{placed: l.Placed, room: l.Room}
	if old != nil && reflect.DeepEqual(old.texts, l.Listings) {
		m.nodeListings = old.nodeListings
	} else {
		m.nodeListings = readListings(l.Listings)
	}
	return m
}

// has reports whether a config file names a channel, or an origin still has it. The API may have added further ones.
func (m *fleetListings) has(name string) bool {
	p, placed := m.placed.Lookup(name)
	isGone := func(node string) bool { return slices.Contains(m.byNode[node].Gone, name) }
	return m.inFile[name] || placed && !slices.ContainsFunc(p.Origins, isGone)
}

// names returns the channels that it has. A name may come twice.
func (m *fleetListings) names() []string {
	names := slices.DeleteFunc(m.placed.Keys(), func(name string) bool { return !m.has(name) })
	return slices.AppendSeq(names, maps.Keys(m.inFile))
}

// of returns the listing of a channel. Of the config files that name it that of its origin counts, and else that of the
// first node by name; the same goes for the defaults.
func (m *fleetListings) of(name string) listing {
	return firstListing(m.byNode, name, m.placed.Get(name).Origins, m.nodes)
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

// differences returns the channels that were added, changed or removed since old. A name may come twice. added returns
// the channels of the API.
func (m *fleetListings) differences(old *fleetListings, added func() []string) []string {
	names := m.placed.Differences(old.placed)
	if m.nodeListings == old.nodeListings {
		return names
	}
	if maps.EqualFunc(m.byNode, old.byNode, sameButForGone) {
		for node, x := range m.byNode {
			names = slices.Concat(names, x.Gone, old.byNode[node].Gone)
		}
		return names
	}
	for _, name := range distinct(slices.Concat(m.names(), old.names(), added())) {
		if m.has(name) != old.has(name) || m.inFile[name] != old.inFile[name] || !reflect.DeepEqual(m.of(name), old.of(name)) {
			names = append(names, name)
		}
	}
	return names
}

// sameButForGone reports whether two listings of a node differ at most in the channels that have gone.
func sameButForGone(a, b *listings) bool {
	like := *a
	like.Gone = b.Gone
	return reflect.DeepEqual(&like, b)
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
	view, old := b.fleet.Changed(), p.merged.Load()
	if old != nil && old.view == view {
		return old
	}
	lineup := b.fleet.Lineup()
	lineup.Listings[b.fleet.Name()] = l.encodedListings() // a reload counts here also while the database is away
	m := mergeListings(lineup, old)
	m.view = view
	b.encryption.Learn(m.encryption...)
	b.configureSchedules(m)
	p.merged.Store(m)
	return m
}

// apiNames returns the channels that the API has added or given a schedule.
func (l *lineup) apiNames() []string { return append(l.added.Names(), l.stored.names(l.config())...) }

// isFromAPI reports whether a channel is among apiNames.
func (l *lineup) isFromAPI(name string) bool {
	_, scheduled := l.stored.inForce(l.config(), name)
	return scheduled || l.added.Definition(name) != nil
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
