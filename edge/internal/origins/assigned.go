package origins

import (
	"context"
	"errors"
	"hash/crc32"
	"net/http"
	"slices"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/base/backoff"
	"weir/internal/protocol/directory"
	"weir/internal/transport/web"
)

// A request that is held for a move is sent again after a pause that grows between these, or when the directory changes.
const minHeldPause, maxHeldPause = 250 * time.Millisecond, time.Second

// A route is the origins that requests for one channel of a fleet go to.
type route struct {
	assignment
	own    []request.Origin // they have the channel
	relay  []request.Origin // none or one, which passes requests on
	former []request.Origin // the healthy ones of those that had it before
	down   bool             // it has origins in the config, and none of them is healthy
}

// routeOf returns the route of the channel that path belongs to, if a fleet has that.
func (o *Stage) routeOf(v *view, path string) (route, bool) {
	p, ok := v.assignmentOf(path)
	if !ok {
		return route{}, false
	}
	all, now, channel := o.opts.List(), time.Now(), directory.Channel(path)
	rt := route{assignment: p, own: v.named(all, p.Origins)}
	o.mu.Lock()
	defer o.mu.Unlock()
	healthy := func(one request.Origin) bool { return !o.states[one.Name].unhealthy(now) }
	rt.down = len(rt.own) > 0 && !slices.ContainsFunc(rt.own, healthy)
	rt.former = slices.DeleteFunc(v.named(all, p.Former), func(one request.Origin) bool { return !healthy(one) || !v.relays(one.Name, path) })
	// The channel's name chooses among the relays, so that they share the work. One that knows only an earlier
	// generation would serve that.
	start := int(crc32.ChecksumIEEE([]byte(channel)) >> 1)
	for i := range all {
		one := all[(start+i)%len(all)]
		if m := v.members[one.Name]; !v.relays(one.Name, path) || m.Channels.Get(channel).Generation != p.Generation {
			continue
		} else if m.responds && healthy(one) {
			rt.relay = []request.Origin{one}
			break
		} else if rt.relay == nil && len(rt.own) == 0 {
			rt.relay = []request.Origin{one}
		}
	}
	return rt, true
}

// serving returns the origins that may be asked for path, the preferred first.
func (o *Stage) serving(path string) []request.Origin {
	rt, placed := o.routeOf(o.directories.view.Load(), path)
	switch {
	case !placed:
		return o.opts.List()
	case len(rt.own) == 0 || rt.down:
		rt.own = append(rt.own, rt.relay...)
	}
	if isMedia(request.ClassOf(path)) {
		return append(rt.own, rt.former...)
	}
	return rt.own
}

// isMedia reports whether the objects of a class never change, so that a former origin's are as good as any.
func isMedia(c cache.Class) bool { return c == cache.Segment || c == cache.Init }

// A fleetFetch is a fetch for a channel of a fleet.
type fleetFetch struct {
	*Stage
	r     *request.Request
	req   *web.Request
	early *bool
}

// fetch asks the channel's origins. While they fail it holds the request and repeats it, because the fleet is about to
// move the channel. A stale playlist is better than that wait.
func (f *fleetFetch) fetch(ctx context.Context, rt route) (*web.Response, error) {
	deadline := f.r.Started.Add(f.opts.Timeouts.Head)
	if f.r.Blocking {
		deadline = f.r.Started.Add(f.opts.Timeouts.Block * 4 / 5) // other edges wait for all of it
	}
	var pause time.Duration
	for held := false; ; held = true {
		resp, err := f.ask(ctx, rt, held, deadline)
		pause = min(backoff.Next(pause, minHeldPause, maxHeldPause), time.Until(deadline)-minHeldPause)
		if ctx.Err() != nil || !errors.Is(err, errMoved) && (!f.worthHolding(rt, resp, err) || pause <= 0) {
			return resp, err
		}
		if resp != nil {
			resp.Close()
		}
		if !held {
			f.metrics.fleet.WithLabelValues("held").Inc()
		}
		backoff.SleepOrWake(ctx, pause, rt.current.Done())
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		} else if rt.current.Err() != nil {
			pause = 0
		}
		var placed bool
		rt, placed = f.routeOf(f.directories.view.Load(), f.r.Path)
		if !placed {
			return f.fetchAmong(ctx, f.opts.List(), f.r, f.req, f.early)
		}
	}
}

// worthHolding reports whether a later request may succeed where this one has failed. A channel that has failed for
// longer than a move takes is off the air.
func (f *fleetFetch) worthHolding(rt route, resp *web.Response, err error) bool {
	if err == nil && resp.Status < http.StatusBadRequest {
		rt.outage.end()
		return false
	}
	return f.looksLikeMove(rt, resp, err) && rt.outage.fail(time.Now()) < directory.MoveTime
}

// looksLikeMove reports whether a move may explain a failure. A 404 that names no generation comes from a successor
// that has not started the channel yet, perhaps before the edge has learned of the move.
func (f *fleetFetch) looksLikeMove(rt route, resp *web.Response, err error) bool {
	switch {
	case err != nil:
		return !f.r.HasStale && web.ReasonOf(err) != request.ReasonPool
	case resp.Status == http.StatusNotFound:
		return f.r.Class == cache.Playlist && resp.Get(directory.GenerationField) == ""
	case resp.Get(web.OffAirField) != "":
		return time.Since(rt.moved) < directory.MoveTime
	}
	return !f.r.HasStale && web.HiddenByStale(resp.Status)
}

var errMoved = errors.New("the fleet has moved the channel")

// ask sends the request along the route once. It returns errMoved as soon as the channel moves, and ends a repeated
// request at the deadline.
func (f *fleetFetch) ask(outer context.Context, rt route, repeated bool, deadline time.Time) (*web.Response, error) {
	ctx, cancel := context.WithCancelCause(outer) // the body goes on using it, until outer ends
	stop := context.AfterFunc(rt.current, func() { cancel(errMoved) })
	if repeated {
		defer time.AfterFunc(max(time.Until(deadline), minHeldPause), func() { cancel(request.ErrTimeout) }).Stop()
	}
	f.noteGeneration(f.r.Path, rt.Generation)
	resp, err := f.askOrigins(ctx, rt)
	if isMedia(f.r.Class) && (err != nil || resp.Status == http.StatusNotFound || resp.Status >= 500) {
		resp, err = f.askFormer(ctx, rt, resp, err)
	}
	if !stop() {
		if resp != nil {
			resp.Close()
		}
		return nil, errMoved
	}
	return resp, err
}

// askOrigins asks the channel's own origins, and another one if those cannot be reached.
func (f *fleetFetch) askOrigins(ctx context.Context, rt route) (*web.Response, error) {
	if rt.down && rt.relay != nil {
		f.splitSilent(rt.own, f.r.Path) // so that the edge notices when they are back
	} else if len(rt.own) > 0 {
		resp, err := f.fetchAmong(ctx, rt.own, f.r, f.req, f.early)
		if err == nil || ctx.Err() != nil || rt.relay == nil || !f.opts.Timeouts.Leave(f.r) {
			return resp, err
		}
	}
	if rt.relay == nil {
		return nil, request.ErrNoOrigin
	}
	f.metrics.fleet.WithLabelValues("relayed").Inc()
	req := f.req
	if len(rt.own) > 0 {
		// The relay probably waits for a dead origin. That must not take the connections for its own channels' media.
		req = req.Clone()
		req.Blocks = true
		if f.r.HasStale {
			var cancel context.CancelCauseFunc
			ctx, cancel = context.WithCancelCause(ctx)
			defer time.AfterFunc(recoveryTimeout, func() { cancel(request.ErrTimeout) }).Stop()
		}
	}
	return f.fetchAmong(ctx, rt.relay, f.r, req, f.early)
}

// askFormer returns the media of an origin that had the channel before, or else resp and err.
func (f *fleetFetch) askFormer(ctx context.Context, rt route, resp *web.Response, err error) (*web.Response, error) {
	for _, one := range rt.former {
		late := &racer{}
		timer := time.AfterFunc(recoveryTimeout, late.callOff)
		theirs, failed := f.send(ctx, one, f.r, f.req, late)
		if inTime := timer.Stop(); failed != nil {
			continue
		} else if !inTime || theirs.Status >= http.StatusBadRequest {
			theirs.Close()
			continue
		}
		if resp != nil {
			resp.Close()
		}
		f.metrics.fleet.WithLabelValues("former").Inc()
		return theirs, nil
	}
	return resp, err
}

// noteGeneration has the edge look at each playlist of a channel that has moved before it blocks for the next version,
// even if the same origin passes it on: see [Stage.look].
func (f *fleetFetch) noteGeneration(path string, generation uint64) {
	if f.r.Class != cache.Playlist || request.IsRecorded(path) {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if h := f.homeOf(path); h.generation != generation {
		h.generation = generation
		for path := range h.listers {
			h.listers[path] = "an earlier generation"
		}
	}
}

// Responds reports whether an origin of the channel that path belongs to still responds. It reports true if the edge does
// not connect to any of them itself.
func (o *Stage) Responds(ctx context.Context, path string) bool {
	rt, _ := o.routeOf(o.directories.view.Load(), path)
	ctx, cancel := context.WithTimeout(ctx, maxSilence)
	defer cancel()
	responded := make(chan bool, len(rt.own))
	for _, one := range rt.own {
		go func() { responded <- o.ping(ctx, one, path) > 0 }()
	}
	for range rt.own {
		if <-responded {
			return true
		}
	}
	return len(rt.own) == 0
}
