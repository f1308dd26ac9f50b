package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/directory"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// A view is what a node knows at one moment. It is never changed, only replaced. While the nodes stay as they are,
// the next view costs only as much as the channels that have changed.
type view struct {
	facts
	recorded  cowmap.Map[stored[Placement]] // the placements as the records have them
	located   cowmap.Map[directory.Placement]
	plan      *plan
	here      string // this node's node group; "": its name is taken
	placer    string // the node that writes the plan's moves
	fleetID   string
	directory *directory.Directory
	roster    func() []Entry // builds it at the first call
	started   bool           // the node has read its records
	replaced  chan struct{}  // closed when there is a later view

	whole   bool     // any channel may be affected: the node has just started, or the nodes have changed
	changed []string // the channels that may differ from the view before, each once
}

// newView returns the view that follows old. The first one follows the zero view.
func (f *Fleet) newView(old *view) *view {
	v := &view{facts: f.known, recorded: f.known.placed, started: old.plan != nil, fleetID: f.o.ID(), replaced: make(chan struct{})}
	v.nodes = maps.Clone(v.nodes)
	v.drained = maps.Clone(v.drained)
	v.placed = v.placementsInForce(old)
	if v.pulse.takenBy == "" {
		v.here = groupOf(f.o.Name, &f.self)
	}
	for name, n := range v.nodes {
		if n.value.Origin && v.pulse.states[name] == Alive && (v.placer == "" || name < v.placer) {
			v.placer = name
		}
	}
	v.whole = !old.started || v.here != old.here || !v.samePlaces(&old.facts)
	if v.whole {
		v.changed = distinct(v.placed.Keys(), old.placed.Keys())
	} else {
		v.changed = distinct(v.placed.Differences(old.placed), v.added.Differences(old.added))
	}
	if v.whole || slices.ContainsFunc(v.changed, old.plan.isInFile) {
		v.plan = newPlan(&v.facts)
	} else {
		v.plan = old.plan.after(&old.facts, &v.facts, v.changed)
	}
	v.roster = sync.OnceValue(v.newRoster)
	v.located = v.locate(old.located)
	v.directory = old.directory
	if !v.started || v.located != old.located || v.fleetID != old.fleetID || (v.here == "") != (old.here == "") {
		v.directory = newDirectory(v, f.o.Name)
	}
	return v
}

// distinct returns the names of some lists in order, each once.
func distinct(lists ...[]string) []string {
	names := slices.Concat(lists...)
	slices.Sort(names)
	return slices.Compact(names)
}

// placementsInForce returns those of the records, or the later ones that another node has reported. It leaves out the
// records that only keep a generation.
func (v *view) placementsInForce(old *view) cowmap.Map[stored[Placement]] {
	names := slices.AppendSeq(v.recorded.Differences(old.recorded), maps.Keys(v.pulse.heard))
	if old.pulse != nil {
		names = slices.AppendSeq(names, maps.Keys(old.pulse.heard))
	}
	changes := make(map[string]*stored[Placement], len(names))
	for _, name := range names {
		s := v.recorded.Get(name)
		p, reported := v.pulse.heard[name]
		if reported && (p.Generation > s.value.Generation || p.Generation == s.value.Generation && v.pulse.err != nil) {
			s.value = p
		}
		changes[name] = nil
		if s.value.Origin != "" {
			changes[name] = &s
		}
	}
	return old.placed.With(changes)
}

// locate returns the placements as edges receive them. The result is old if none of them has changed.
func (v *view) locate(old cowmap.Map[directory.Placement]) cowmap.Map[directory.Placement] {
	nodes := map[string][]string{} // the channels of a node group share the list
	for name, at := range v.plan.groups {
		nodes[name] = slices.Clip(slices.Sorted(slices.Values(at.nodes)))
	}
	changes := map[string]*directory.Placement{}
	for _, name := range v.changed {
		s, placed := v.placed.Lookup(name)
		if !placed {
			changes[name] = nil
			continue
		}
		is := directory.Placement{Generation: s.value.Generation, Origins: nodes[s.value.Origin], Former: nodes[s.value.Former]}
		was, had := old.Lookup(name)
		if !had || is.Generation != was.Generation || !slices.Equal(is.Origins, was.Origins) || !slices.Equal(is.Former, was.Former) {
			changes[name] = &is
		}
	}
	return old.With(changes)
}

// newDirectory returns the directory of v.
func newDirectory(v *view, node string) *directory.Directory {
	d := &directory.Directory{Fleet: v.fleetID, Channels: v.located}
	if v.here != "" {
		d.Self = node
	}
	return d
}

// nodesOf returns the nodes of a node group, one that is alive first.
func (v *view) nodesOf(group string) []string {
	if at := v.plan.groups[group]; at != nil {
		return at.nodes
	}
	return nil
}

func (v *view) publishes(channel string) bool {
	return v.here != "" && v.placed.Get(channel).value.Origin == v.here
}

func (v *view) encodes(channel string) bool {
	return v.here != "" && v.placed.Get(channel).value.Encoder == v.here
}

// Encodes reports whether a channel is this node's to encode. It does not block.
func (f *Fleet) Encodes(channel string) bool { return f.view.Load().encodes(channel) }

// Directory returns what edges need to know. The result is the same pointer until that changes, and nil at the start.
func (f *Fleet) Directory() *directory.Directory {
	if v := f.view.Load(); v.started {
		return v.directory
	}
	return nil
}

// Generation returns that of a channel's placement, or 0 if it has none.
func (f *Fleet) Generation(channel string) uint64 {
	return f.view.Load().located.Get(channel).Generation
}

// enact makes v the node's view. The origin is ready for a channel before requests reach it.
func (f *Fleet) enact(ctx context.Context, v *view) {
	if f.host != nil {
		f.host.follow(ctx, f.view.Load(), v)
	}
	old := f.view.Swap(v)
	close(old.replaced)
	changed := slices.DeleteFunc(slices.Clone(v.changed), func(name string) bool { return v.encodes(name) == old.encodes(name) })
	if len(changed) > 0 && f.o.Changed != nil {
		f.o.Changed(changed)
	}
	f.metrics.show(v, &f.self)
	f.logChanges(old, v)
}

func (f *Fleet) logChanges(old, v *view) {
	for _, name := range v.changed {
		p, was := v.placed.Get(name).value, old.placed.Get(name).value
		if v.here == old.here && p.Origin == was.Origin && p.Encoder == was.Encoder {
			continue
		}
		if was.Origin != "" && (v.publishes(name) && !old.publishes(name) || v.encodes(name) && !old.encodes(name)) {
			f.metrics.moves.Inc()
			f.o.Log.Info("channel has moved here", "channel", name, "origin", p.Origin, "machine", p.Encoder, "value", "from "+was.Encoder)
		}
	}
	for name := range v.nodes {
		if was, is := old.state(name), v.state(name); was != is && old.pulse.states != nil {
			f.o.Log.Info("a node of the fleet has changed", "node", name, "state", is)
		}
	}
	for name, why := range v.plan.problems {
		if v.pulse.steady && (old.plan.problems[name] == "" || !old.pulse.steady) {
			f.faults.Any("problem").Among(name).Warn(f.o.Log, "channel is not placed as it should be", "channel", name, "error", why)
		}
	}
	if v.pulse.takenBy != "" && old.pulse.takenBy == "" {
		f.o.Log.Error("this node runs no channels: another one has its name (fleet.name)", "node", f.o.Name, "remote", v.pulse.takenBy)
	}
}

// defines reports whether the API or a config file has a channel.
func (v *view) defines(channel string) bool { return v.plan.defines(&v.facts, channel) }

// place writes the moves that pick takes from the latest view, and tries again if another node was first.
func (f *Fleet) place(ctx context.Context, pick func(*view) map[string]Placement) (err error) {
	for range 4 {
		changed := f.o.Records.Changed(kindPlacement)
		f.turn.Lock()
		if err = f.catchUp(ctx); err == nil {
			err = f.write(ctx, pick(f.view.Load()))
		}
		f.turn.Unlock()
		if !errors.Is(err, records.ErrChanged) {
			break
		}
		select {
		case <-changed:
		case <-time.After(f.o.Lease / beatsInLease):
		}
	}
	return err
}

// Place gives a channel a node group now if it has none. For one without a definition, which a publisher starts, w says what
// it needs, and this node is preferred; with nil such a channel stays without a node group.
func (f *Fleet) Place(ctx context.Context, channel string, w *Want) error {
	if f.view.Load().placed.Has(channel) {
		return nil
	}
	f.await(ctx, func(v *view) bool { return v.started })
	var why string
	err := f.place(ctx, func(v *view) map[string]Placement {
		p, planned := v.plan.moves[channel]
		switch {
		case v.placed.Has(channel):
			why = ""
			return nil
		case v.pulse.err != nil:
			why = "it has no origin yet, and the database does not respond"
		case planned:
		case v.defines(channel) || w == nil:
			why = v.plan.problems[channel]
			return nil
		default:
			w.Pushed = true
			p, why = v.plan.choose(channel, *w, Placement{Origin: v.here, Encoder: v.here})
		}
		if why != "" {
			return nil
		}
		return map[string]Placement{channel: p}
	})
	if err == nil && why != "" {
		return unavailable(fmt.Errorf("channel %s: %s", channel, why))
	}
	return err
}

const reasonNoOrigin = "no_origin"

// unavailable returns the error for a request that may succeed in a moment.
func unavailable(why error) error {
	e := web.Errorf(http.StatusServiceUnavailable, "%w", why)
	e.Reason, e.RetryAfter = reasonNoOrigin, time.Second
	e.Header = web.NewHeader(web.AllowOrigin, "*")
	return e
}

// await reports whether the node's view fulfils a condition, and waits a moment for that: another node may know of a
// change first.
func (f *Fleet) await(ctx context.Context, ok func(*view) bool) bool {
	return f.awaitFor(ctx, f.o.Lease/2, ok)
}

func (f *Fleet) awaitFor(ctx context.Context, patience time.Duration, ok func(*view) bool) bool {
	v := f.view.Load()
	if ok(v) {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for ; !ok(v); v = f.view.Load() {
		select {
		case <-v.replaced:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// whileEncoded returns a context that also ends when a channel leaves the encoder that it has in v.
func (f *Fleet) whileEncoded(ctx context.Context, v *view, channel string) (context.Context, context.CancelFunc) {
	was := v.placed.Get(channel).value.Encoder
	return f.until(ctx, v, func(v *view) bool { return v.placed.Get(channel).value.Encoder != was })
}

// until returns a context that also ends, with errMoved, when a view after v fulfils a condition.
func (f *Fleet) until(ctx context.Context, v *view, moved func(*view) bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for {
			select {
			case <-v.replaced:
			case <-ctx.Done():
				return
			}
			v = f.view.Load()
			if moved(v) {
				cancel(errMoved)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

var (
	errMoved    = errors.New("the channel is moving to another node")
	errStarting = errors.New("the node is starting")
)
