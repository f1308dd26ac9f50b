// Package fleet spreads live channels over the origins and encoder machines that share a database.
//
// Each node keeps a record that describes it and a lease that shows it to be alive. The first live origin by name
// places the channels: it writes a record for each, which says where it is encoded and published. All writes name the
// version that they replace, so two nodes that place at once do no harm. Each node runs what the records give it, and
// passes requests for other channels on to their nodes.
//
// It promises that a channel leaves a node group that works only at an operator's request or to return to its home, that it
// moves only to a node group with room, and that a node without the database goes on with what it knew last.
package fleet

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/cowmap"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// The kinds of the fleet's records and leases.
const (
	kindNode      = "node"      // a record and a lease, by the node's name
	kindDrained   = "drained"   // a record, by the node's name
	kindPlacement = "placement" // a record, by the channel's name
	kindProgress  = "progress"  // a lease, by the node's name
)

// A Node is what an origin or an encoder machine offers.
type Node struct {
	Address  string          `json:"address"` // "": that of [Options]
	Version  string          `json:"version,omitempty"`
	Origin   bool            `json:"origin,omitempty"`   // else it only encodes
	Pair     string          `json:"pair,omitempty"`     // the name of its pair of origins
	Capacity float64         `json:"capacity,omitempty"` // for encoding, in percent of a core; 0: it does not encode
	Channels int             `json:"channels,omitempty"` // how many it may publish
	Labels   []string        `json:"labels,omitempty"`
	File     map[string]Want `json:"file,omitempty"` // the channels that its config file defines
	// Slowness is how many times its estimate a [Want.Ladder] costs here; 0: once. Measuring says that this is not known yet.
	Slowness  float64 `json:"slowness,omitempty"`
	Measuring bool    `json:"measuring,omitempty"`
	// Unable says, by ability, why the origin lacks that, as in "has no secret". See [Options.Requires].
	Unable map[string]string `json:"unable,omitempty"`
	// UnableToEncode is the same for its encoder.
	UnableToEncode map[string]string `json:"unable_to_encode,omitempty"`
	// Listings is what it adds to the catalogue. The fleet only passes that on: see [Fleet.Lineup].
	Listings json.RawMessage `json:"listings,omitempty"`
}

// A Want is what a channel needs.
type Want struct {
	Cost   float64  `json:"cost,omitempty"`   // of encoding it, in percent of a core; 0: weir does not encode it
	Ladder bool     `json:"ladder,omitempty"` // Cost is an estimate for video, which a slow node takes more for
	Needs  []string `json:"needs,omitempty"`  // labels of the node that encodes it, or else of its origin
	Pair   bool     `json:"pair,omitempty"`   // a pair of origins has to publish it
	Local  bool     `json:"local,omitempty"`  // its origin has to encode it
	Pushed bool     `json:"pushed,omitempty"` // it has no definition: a publisher started it
	By     string   `json:"by,omitempty"`     // the publisher that did, if its channels are limited
	Digest string   `json:"digest,omitempty"` // of its definition in a config file
}

// StoredSchedule is the Digest of a scheduled channel that the API has made. Each origin that can air it names it in
// [Node.File].
const StoredSchedule = "schedule"

// Options configures a [Fleet].
type Options struct {
	Name    string        // of this node
	Address string        // where other nodes reach its [Fleet.Handler]
	Machine string        // tells this node from another that has a copy of its config
	ID      func() string // of the fleet
	Records records.Store
	Leases  records.Leases
	Lease   time.Duration // how long a silent node keeps its channels. 0: 4 s
	// Database returns what changes when Records and Leases go on in another database. nil: they never do.
	Database func() string
	// ReturnAfter is how long a node has to be back before this origin returns its channels. 0: it never does.
	ReturnAfter time.Duration

	Self   func() Node             // describes this node; called again after [Fleet.Refresh]
	Added  func() cowmap.Map[Want] // the channels that the API added, as Records has them now; likewise
	Origin Origin                  // nil: the node only encodes
	// OnAir reports whether Origin lists a recent whole segment of a channel. nil: no stop waits for that.
	OnAir func(channel string) bool
	// Requires reports whether a channel needs an ability that some node lacks: see [Node.Unable]. It must not
	// block, and is called again after [Fleet.Refresh]. nil: no channel needs any.
	Requires func(channel, ability string) bool
	// Changed is called with the channels for which [Fleet.Encodes] has changed; nil: the node does not encode.
	Changed func(channels []string)
	// Dial returns a client of the [Fleet.Handler] of the node at an address.
	Dial func(address string) web.Handler

	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics
}

// A Fleet is one node's part in its fleet. It has many methods because the lease, the placing and the operator's calls all
// read or replace one view, and most of its exported ones are short queries of that.
type Fleet struct {
	o        Options
	metrics  *metrics
	faults   faultlog.Log
	services map[Service]web.Handler
	host     *host // nil: the node only encodes
	wake     chan struct{}
	stale    atomic.Bool // self and added have to be read again
	stopping atomic.Bool
	beating  gate // held during a renewal, so that an older one does not undo Leave
	pulse    atomic.Pointer[pulse]
	view     atomic.Pointer[view]

	staying     context.Context // ends with [Fleet.PrepareToLeave]
	stopStaying context.CancelFunc

	turn  gate // held while the node catches up or writes placements; guards what follows
	feeds []*records.Feed
	known facts
	lost  map[string]stored[records.Record] // the changes that lost a conflict
	dirty bool                              // known differs from the view
	self  Node
}

// A gate is a lock that is held while its holder waits for the network. Unlike a mutex, it lets a fake clock advance.
type gate chan struct{}

func newGate() gate    { return make(gate, 1) }
func (g gate) Lock()   { g <- struct{}{} }
func (g gate) Unlock() { <-g }

// A stored is a value with the version of its record.
type stored[T any] struct {
	value   T
	version int64
}

// facts are all that placing depends on.
type facts struct {
	nodes   map[string]stored[Node]
	drained map[string]stored[bool]
	placed  cowmap.Map[stored[Placement]]
	added   cowmap.Map[Want]
	pulse   *pulse

	requires  func(channel, ability string) bool
	refreshes int // counts how often its results may have changed while they mattered
}

// samePlaces reports whether the nodes offer the same in k and in old, and are in the same state.
func (k *facts) samePlaces(old *facts) bool {
	sameOffer := func(a, b stored[Node]) bool {
		a.value.Listings = b.value.Listings // they do not count for placing
		return reflect.DeepEqual(a.value, b.value)
	}
	return maps.EqualFunc(k.nodes, old.nodes, sameOffer) && maps.Equal(k.drained, old.drained) && k.refreshes == old.refreshes &&
		(k.pulse.states == nil) == (old.pulse.states == nil) && maps.Equal(k.pulse.states, old.pulse.states)
}

// New returns a Fleet that knows no channels until it runs.
func New(o Options) *Fleet {
	o.Log, o.Lease = cmp.Or(o.Log, slog.New(slog.DiscardHandler)), cmp.Or(o.Lease, 4*time.Second)
	f := &Fleet{o: o, metrics: newMetrics(o.Registerer), services: map[Service]web.Handler{}, wake: make(chan struct{}, 1),
		turn: newGate(), beating: newGate()}
	f.staying, f.stopStaying = context.WithCancel(context.Background())
	f.Offer(placements, web.HandlerFunc(f.tell))
	if o.Origin != nil {
		f.host = newHost(&f.o)
	}
	if o.OnAir != nil {
		f.Offer(airings, forChannels(f.awaitOnAir))
	}
	f.known = facts{pulse: &pulse{}, nodes: follow[Node](f, kindNode), drained: follow[bool](f, kindDrained), requires: o.Requires}
	onChanges(f, kindPlacement, func(changes map[string]*stored[Placement]) { f.known.placed = f.known.placed.With(changes) })
	f.lost = follow[records.Record](f, records.ConflictKind)
	f.stale.Store(true)
	f.pulse.Store(f.known.pulse)
	f.view.Store(f.newView(&view{}))
	return f
}

// follow returns a map that a new feed keeps equal to the records of a kind.
func follow[T any](f *Fleet, kind string) map[string]stored[T] {
	all := map[string]stored[T]{}
	onChanges(f, kind, func(changes map[string]*stored[T]) {
		for key, s := range changes {
			if s == nil {
				delete(all, key)
			} else {
				all[key] = *s
			}
		}
	})
	return all
}

// onChanges has a new feed call apply with the records of a kind that have changed. A removed one is nil.
func onChanges[T any](f *Fleet, kind string, apply func(map[string]*stored[T])) {
	f.feeds = append(f.feeds, records.NewFeed(f.o.Records, kind, func(page []records.Record) {
		f.dirty = true
		changes := make(map[string]*stored[T], len(page))
		for _, r := range page {
			s := &stored[T]{version: r.Version}
			if r.Value == nil {
				changes[r.Key] = nil
			} else if err := json.Unmarshal(r.Value, &s.value); err != nil {
				f.o.Log.Error("a record of the fleet cannot be read, and is passed over", "record", kind+" "+r.Key, "error", err)
			} else {
				changes[r.Key] = s
			}
		}
		apply(changes)
	}))
}

// Refresh has the node call Options.Self and Options.Added again. It does not block.
func (f *Fleet) Refresh() {
	f.stale.Store(true)
	loop.Wake(f.wake)
}

// Started reports whether the node knows which channels it has, from the database or from its last copy.
func (f *Fleet) Started() bool { return f.view.Load().started }

// Run keeps the node in its fleet until ctx is done.
func (f *Fleet) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer f.release(ctx)
	defer running.Wait()
	f.beat(ctx) // a node whose name is taken starts no channels
	running.Go(func() { f.keepBeating(ctx) })
	if f.host != nil && f.o.ReturnAfter > 0 {
		running.Go(func() { f.returnChannels(ctx) })
	}
	var starts <-chan string
	if f.host != nil {
		starts = f.o.Origin.Starts()
	}
	for {
		nodes, drained, placed := f.o.Records.Changed(kindNode), f.o.Records.Changed(kindDrained), f.o.Records.Changed(kindPlacement)
		if err := f.step(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, records.ErrChanged) {
			f.faults.Any("step").Warn(f.o.Log, "channels cannot be placed", "error", err)
		}
		select {
		case <-nodes:
		case <-drained:
		case <-placed:
		case <-f.wake:
		case name := <-starts:
			f.turn.Lock()
			f.host.arrive(name)
			f.turn.Unlock()
		case <-ctx.Done():
			return nil
		}
	}
}

// step puts in force what is known, and writes what this node has to.
func (f *Fleet) step(ctx context.Context) error {
	f.turn.Lock()
	defer f.turn.Unlock()
	if err := f.catchUp(ctx); err != nil || !f.known.pulse.holds() {
		return err
	}
	if err := f.announce(ctx); err != nil {
		return err
	}
	if f.host != nil {
		if err := f.write(ctx, f.host.sweep(ctx, f.view.Load())); err != nil {
			return err
		}
	}
	v := f.view.Load()
	if !f.known.pulse.steady || v.placer != f.o.Name {
		return nil
	}
	if err := f.write(ctx, f.urgent(ctx, v.plan.moves)); err != nil { // the next step writes the others
		return err
	}
	if err := f.settle(ctx); err != nil {
		return err
	}
	for name := range f.known.nodes {
		if f.known.pulse.states[name] == gone {
			return f.put(ctx, kindNode, name, nil) // its drain stays, in case it returns
		}
	}
	return nil
}

// manyMoves is how many moves are written together however urgent they are.
const manyMoves = 200

// urgent leaves out of many moves those of the channels on demand that have not started, unless there are no others.
// Viewers would otherwise wait until thousands of those are stored and read.
func (f *Fleet) urgent(ctx context.Context, moves map[string]Placement) map[string]Placement {
	if len(moves) <= manyMoves || f.host == nil {
		return moves
	}
	latest, first := f.host.read(ctx), map[string]Placement{}
	for name, p := range moves {
		if !p.Want.Local || latest[name].Data != nil {
			first[name] = p
		}
	}
	if len(first) == 0 {
		return moves
	}
	return first
}

// catchUp reads the node's copy of the records, and has the origin and the encoder follow it. It does not wait for the
// database, unless a channel has moved here.
func (f *Fleet) catchUp(ctx context.Context) error {
	p := f.pulse.Load() // before the records, so that they are at least as new
	if p.isZero() {
		return unavailable(errStarting)
	}
	for _, feed := range f.feeds {
		if err := feed.Sync(ctx); err != nil {
			return err
		}
	}
	stale := f.stale.Swap(false)
	if stale {
		f.self, f.dirty = f.o.Self(), true
		f.self.Address, f.self.Origin = cmp.Or(f.self.Address, f.o.Address), f.o.Origin != nil
	}
	if stale && f.known.anyUnable() {
		f.known.refreshes++
	}
	if f.dirty { // after the placements, so that none is newer than its channel's definition
		f.known.added = f.o.Added()
	}
	f.dirty = f.dirty || p.differs(f.known.pulse)
	f.known.pulse = p
	if f.dirty {
		f.dirty = false
		f.enact(ctx, f.newView(f.view.Load()))
	}
	return nil
}

// announce writes the node's record if that is out of date. With it the node takes the channels that it had before it
// joined the fleet, since their past is on its disk.
func (f *Fleet) announce(ctx context.Context) error {
	old, known := f.known.nodes[f.o.Name]
	if known && bytes.Equal(encode(old.value), encode(f.self)) {
		return nil
	}
	if known || f.o.Origin == nil {
		return f.put(ctx, kindNode, f.o.Name, f.self)
	}
	removed, err := f.o.Records.Get(ctx, kindNode, f.o.Name)
	if err != nil {
		return err
	}
	here, had := groupOf(f.o.Name, &f.self), map[string]Placement{}
	for _, name := range f.o.Origin.RunningChannels() {
		if !f.known.placed.Has(name) {
			had[name] = Placement{Origin: here, Encoder: here, Want: Want{Pushed: true}}
		}
	}
	return f.write(ctx, had, records.Change{Kind: kindNode, Key: f.o.Name, Value: encode(f.self), Replaces: removed.Version})
}

// settle ends the conflicts between the fleet's own records, which a restored or adopted database leaves. Edges may have
// seen the placement that lost, so the one in force gets a higher generation.
func (f *Fleet) settle(ctx context.Context) error {
	for id, c := range f.lost {
		if c.value.Kind != kindPlacement && c.value.Kind != kindNode {
			continue
		}
		changes := []records.Change{{Kind: records.ConflictKind, Key: id, Replaces: c.version}}
		var lost Placement
		if s := f.known.placed.Get(c.value.Key); c.value.Kind == kindPlacement && json.Unmarshal(c.value.Value, &lost) == nil &&
			(lost.Generation > s.value.Generation || lost.Generation == s.value.Generation && lost.Origin != s.value.Origin) {
			s.value.Generation, s.value.Former = lost.Generation+1, lost.Origin
			changes = append(changes, records.Change{Kind: kindPlacement, Key: c.value.Key, Value: encode(s.value), Replaces: s.version})
		}
		if err := f.write(ctx, nil, changes...); err != nil {
			return err
		}
	}
	return nil
}

// put replaces a record whatever it says, or removes it if value is nil, and catches up.
func (f *Fleet) put(ctx context.Context, kind, key string, value any) error {
	old, err := f.o.Records.Get(ctx, kind, key)
	if err != nil {
		return err
	}
	c := records.Change{Kind: kind, Key: key, Replaces: old.Version}
	if value != nil {
		c.Value = encode(value)
	}
	return f.write(ctx, nil, c)
}

// write stores placements, with a new generation where the origin changes, together with other changes, and catches up.
func (f *Fleet) write(ctx context.Context, moves map[string]Placement, changes ...records.Change) error {
	if len(moves)+len(changes) == 0 {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(moves)) {
		p, old := moves[name], f.known.placed.Get(name)
		p.Generation, p.Former = old.value.Generation, old.value.Former
		if p.Origin != old.value.Origin && p.Origin != "" {
			p.Generation, p.Former = p.Generation+1, old.value.Origin
		}
		changes = append(changes, records.Change{Kind: kindPlacement, Key: name, Value: encode(p), Replaces: old.version})
	}
	if err := f.o.Records.Write(ctx, changes...); err != nil {
		return err
	}
	return f.catchUp(ctx)
}

func encode(v any) json.RawMessage {
	text, _ := json.Marshal(v) // the fleet's types have only plain fields
	return text
}
