package channels

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/base/loop"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/lineup"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/origin/catalog"
	"weir/origin/fleet"
	"weir/origin/playout"
	"weir/origin/policy"
)

// listings are what a node adds to the catalogue. The nodes of a fleet exchange them.
type listings struct {
	Zone     string               `json:"zone,omitempty"` // of the channels' programmes
	Defaults *Listing             `json:"defaults,omitempty"`
	Channels map[string]Listing   `json:"channels,omitempty"` // that its config file names
	Films    []config.FilmListing `json:"films,omitempty"`
	Gone     []string             `json:"gone,omitempty"` // channels that it no longer has, and that are still placed on it

	Encryption policy.Rules `json:"encryption"`
}

// A Listing is what a config file says of a channel to apps.
type Listing struct {
	config.Listing `json:"listing,omitzero"`
	Depth          time.Duration     `json:"depth,omitempty"`  // how far back it plays
	Window         time.Duration     `json:"window,omitempty"` // of its live playlists; 0: at most [lineup.ShortWindow]
	Schedule       *playout.Channel  `json:"schedule,omitempty"`
	Event          Plan              `json:"event,omitzero"`
	Relays         []catalog.Relayed `json:"relays,omitempty"` // only of a channel that a config file names

	Zone string `json:"-"` // of its programmes
}

// ListingOf returns the listing of a channel's settings.
func ListingOf(c *config.Channel) Listing {
	l := Listing{Listing: c.Listing, Depth: max(c.DVR, c.Archive), Event: planOf(c)}
	if c.Window > lineup.ShortWindow {
		l.Window = c.Window
	}
	return l
}

// ListsDifferently reports whether two versions of a channel's settings have different listings.
func ListsDifferently(a, b *config.Channel) bool {
	return !reflect.DeepEqual(ListingOf(a), ListingOf(b))
}

// listings returns those of this node.
func (l *Lineup) listings() listings {
	cfg := l.Config()
	own := listings{Zone: cfg.Catalog.TimeZone, Channels: map[string]Listing{}, Gone: l.gone(), Encryption: cfg.EncryptionRules()}
	var schedules map[string]playout.Channel
	if l.Origin != nil {
		own.Defaults, own.Films, schedules = new(ListingOf(&cfg.Channels.Defaults)), cfg.Catalog.Films, cfg.Scheduled()
	}
	for name := range cfg.Channels.NamesInFile() {
		c := inheritedFrom(cfg, name)
		x := ListingOf(&c)
		x.Relays = l.relaysAmong(c.Input)
		if s, ok := schedules[name]; ok {
			x.Schedule = &s
		}
		own.Channels[name] = x
	}
	return own
}

// EncodedListings returns the listings for the node's record.
func (l *Lineup) EncodedListings() json.RawMessage {
	text, _ := json.Marshal(l.listings()) // they have only plain fields
	return text
}

// gone returns the channels that were removed or have expired at this origin, and that its fleet still has a place for.
func (l *Lineup) gone() []string {
	if l.Fleet == nil || l.Origin == nil {
		return nil
	}
	return slices.DeleteFunc(l.Fleet.Undefined(), l.Origin.Moves().Runs)
}

// NodeListings are the listings of all nodes of a fleet.
type NodeListings struct {
	texts  map[string]json.RawMessage // what they were read from
	byNode map[string]*listings
	nodes  []string             // in order
	inFile map[string]bool      // the channels that a config file names
	Films  []config.FilmListing // a later one wins

	Encryption []policy.Rules
}

func readListings(texts map[string]json.RawMessage) *NodeListings {
	m := &NodeListings{texts: texts, byNode: map[string]*listings{}, nodes: slices.Sorted(maps.Keys(texts)), inFile: map[string]bool{}}
	for _, node := range slices.Backward(m.nodes) {
		x := new(listings)
		m.byNode[node] = x
		if json.Unmarshal(texts[node], x) != nil { // a node that states none adds none
			continue
		}
		m.Films = append(m.Films, x.Films...)
		m.Encryption = append(m.Encryption, x.Encryption)
		for name := range x.Channels {
			m.inFile[name] = true
		}
	}
	return m
}

// FleetListings are the channels of a fleet, but for those of [Lineup.APINames] that have no place. They are the same on
// each origin.
type FleetListings struct {
	*NodeListings
	placed cowmap.Map[directory.Placement]
	room   int // for channels
}

// MergeListings returns the channels of a fleet. old, which may be nil, saves reading what the nodes have not changed.
func MergeListings(l fleet.Lineup, old *FleetListings) *FleetListings {
	m := &FleetListings{placed: l.Placed, room: l.Room}
	if old != nil && reflect.DeepEqual(old.texts, l.Listings) {
		m.NodeListings = old.NodeListings
	} else {
		m.NodeListings = readListings(l.Listings)
	}
	return m
}

// Has reports whether a config file names a channel, or an origin still has it. The API may have added further ones.
func (m *FleetListings) Has(name string) bool {
	p, placed := m.placed.Lookup(name)
	isGone := func(node string) bool { return slices.Contains(m.byNode[node].Gone, name) }
	return m.inFile[name] || placed && !slices.ContainsFunc(p.Origins, isGone)
}

// Names returns the channels that it has. A name may come twice.
func (m *FleetListings) Names() []string {
	names := slices.DeleteFunc(m.placed.Keys(), func(name string) bool { return !m.Has(name) })
	return slices.AppendSeq(names, maps.Keys(m.inFile))
}

// Of returns the listing of a channel. Of the config files that name it that of its origin counts, and else that of the
// first node by name; the same goes for the defaults.
func (m *FleetListings) Of(name string) Listing {
	return firstListing(m.byNode, name, m.placed.Get(name).Origins, m.nodes)
}

// firstListing returns a channel's listing at the first of the nodes that names it, and else the first defaults.
func firstListing(all map[string]*listings, name string, nodes ...[]string) (usual Listing) {
	found := false
	for _, some := range nodes {
		for _, node := range some {
			x := all[node]
			if c, ok := x.Channels[name]; ok {
				c.Zone = x.Zone
				return c
			}
			if x.Defaults != nil && !found {
				usual, found = *x.Defaults, true
				usual.Zone = x.Zone
			}
		}
	}
	return usual
}

// Differences returns the channels that were added, changed or removed since old. A name may come twice. all: the
// defaults have changed, and so may have any other channel.
func (m *FleetListings) Differences(old *FleetListings) (names []string, all bool) {
	names = m.placed.Differences(old.placed)
	if m.NodeListings == old.NodeListings {
		return names, false
	}
	for _, x := range slices.AppendSeq(slices.Collect(maps.Values(m.byNode)), maps.Values(old.byNode)) {
		names = append(names, x.Gone...)
	}
	names = append(names, Differing(m.inFile, old.inFile)...)
	for name := range m.inFile {
		if !reflect.DeepEqual(m.Of(name), old.Of(name)) {
			names = append(names, name)
		}
	}
	return names, !reflect.DeepEqual(m.defaults(), old.defaults())
}

// defaults returns, by node, the listing of the channels that no config file names.
func (m *NodeListings) defaults() map[string]Listing {
	all := map[string]Listing{}
	for node, x := range m.byNode {
		if x.Defaults != nil {
			all[node] = firstListing(m.byNode, "", []string{node})
		}
	}
	return all
}

// ReportGone reports to the fleet when a channel has gone from this origin or is back, until ctx is done.
func (l *Lineup) ReportGone(ctx context.Context) error {
	var gone []string
	for range loop.Every(ctx, time.Second) {
		if now := l.gone(); !slices.Equal(now, gone) {
			gone = now
			l.Fleet.Refresh()
		}
	}
	return nil
}

// Listed returns what the catalogue says of each channel now.
func (l *Lineup) Listed() admin.Listings {
	if l.Catalog == nil {
		return admin.Listings{Of: func(name string) catalog.Listing { return new(l.Settings(name)).Entry() }}
	}
	of, revision := l.Catalog.Listings()
	return admin.Listings{Of: of, Revision: revision}
}

// WithDefinition returns the listing of a channel in a fleet, or that of its definition where this says more.
func (l *Lineup) WithDefinition(name string, inFiles Listing) Listing {
	if c, ok := l.defined(name); ok && !reflect.DeepEqual(ListingOf(&c), ListingOf(new(l.inherited(name)))) {
		defined := ListingOf(&c)
		inFiles.Listing, inFiles.Depth, inFiles.Window = defined.Listing, defined.Depth, defined.Window
		inFiles.Event = defined.Event
	}
	return inFiles
}
