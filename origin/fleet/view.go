package fleet

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"weir/internal/directory"
	"weir/internal/records"
	"weir/internal/web"
)

// A view is what a node knows at one moment. It is never changed, only replaced.
type view struct {
	facts
	plan      *plan
	here      string // this node's place; "": its name is taken
	placer    string // the node that writes the plan's moves
	directory *directory.Directory
	started   bool          // the node has read its records
	replaced  chan struct{} // closed when there is a later view
}

func (f *Fleet) newView(old *view) *view {
	k := f.known
	k.nodes, k.drained, k.placed = maps.Clone(k.nodes), maps.Clone(k.drained), maps.Clone(k.placed)
	for name, p := range k.pulse.heard {
		if s := k.placed[name]; p.Generation > s.value.Generation || p.Generation == s.value.Generation && k.pulse.err != nil {
			k.placed[name] = stored[Placement]{p, s.version}
		}
	}
	maps.DeleteFunc(k.placed, func(_ string, s stored[Placement]) bool { return s.value.Origin == "" })
	v := &view{facts: k, plan: newPlan(&k), started: old != nil, replaced: make(chan struct{})}
	if k.pulse.takenBy == "" {
		v.here = placeOf(f.o.Name, &f.self)
	}
	for name, n := range k.nodes {
		if n.value.Origin && k.pulse.states[name] == Alive && (v.placer == "" || name < v.placer) {
			v.placer = name
		}
	}
	v.directory = &directory.Directory{Fleet: f.o.ID(), Channels: v.directoryChannels()}
	if v.here != "" {
		v.directory.Self = f.o.Name
	}
	if old != nil && sameDirectory(old.directory, v.directory) {
		v.directory = old.directory
	}
	return v
}

// directoryChannels returns the placements as edges receive them. The channels of a place share the list of its nodes.
func (v *view) directoryChannels() map[string]directory.Placement {
	nodes := map[string][]string{}
	for name, at := range v.plan.places {
		nodes[name] = slices.Clip(slices.Sorted(slices.Values(at.nodes)))
	}
	all := make(map[string]directory.Placement, len(v.placed))
	for name, s := range v.placed {
		p := &s.value
		all[name] = directory.Placement{Generation: p.Generation, Origins: nodes[p.Origin], Former: nodes[p.Former]}
	}
	return all
}

// sameDirectory compares the fields that a view sets.
func sameDirectory(a, b *directory.Directory) bool {
	same := func(x, y directory.Placement) bool {
		return x.Generation == y.Generation && slices.Equal(x.Origins, y.Origins) && slices.Equal(x.Former, y.Former)
	}
	return a.Fleet == b.Fleet && a.Self == b.Self && maps.EqualFunc(a.Channels, b.Channels, same)
}

// nodesOf returns the nodes of a place, one that is alive first.
func (v *view) nodesOf(place string) []string {
	if at := v.plan.places[place]; at != nil {
		return at.nodes
	}
	return nil
}

func (v *view) publishes(channel string) bool {
	return v.here != "" && v.placed[channel].value.Origin == v.here
}

func (v *view) encodes(channel string) bool {
	return v.here != "" && v.placed[channel].value.Encoder == v.here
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

// enact makes v the node's view. The origin is ready for a channel before requests reach it.
func (f *Fleet) enact(ctx context.Context, v *view) {
	if f.host != nil {
		f.host.follow(ctx, v)
	}
	old := f.view.Swap(v)
	close(old.replaced)
	changed := append(v.encodedUnlike(old), old.encodedUnlike(v)...)
	if len(changed) > 0 && f.o.Changed != nil {
		f.o.Changed(changed)
	}
	f.metrics.show(v, &f.self)
	f.logChanges(old, v)
}

// encodedUnlike returns the channels that this node encodes in v, and not in another view.
func (v *view) encodedUnlike(other *view) (channels []string) {
	for name, s := range v.placed {
		if v.here != "" && s.value.Encoder == v.here && !other.encodes(name) {
			channels = append(channels, name)
		}
	}
	return channels
}

func (f *Fleet) logChanges(old, v *view) {
	for name, s := range v.placed {
		p, was := s.value, old.placed[name].value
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
func (v *view) defines(channel string) bool {
	_, added := v.added[channel]
	return added || v.plan.only[channel] != nil
}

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

// Place gives a channel a place now if it has none. For one without a definition, which a publisher starts, w says what
// it needs, and this node is preferred; with nil such a channel stays without a place.
func (f *Fleet) Place(ctx context.Context, channel string, w *Want) error {
	if _, placed := f.view.Load().placed[channel]; placed {
		return nil
	}
	f.await(ctx, func(v *view) bool { return v.started })
	var why string
	err := f.place(ctx, func(v *view) map[string]Placement {
		p, planned := v.plan.moves[channel]
		switch _, placed := v.placed[channel]; {
		case placed:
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
	was := v.placed[channel].value.Encoder
	return f.until(ctx, v, func(v *view) bool { return v.placed[channel].value.Encoder != was })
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
			if v = f.view.Load(); moved(v) {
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
