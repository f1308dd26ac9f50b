package edge

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/access"
	"weir/edge/internal/counting"
	"weir/edge/subscribers"
	"weir/internal/base/loop"
	"weir/internal/protocol/progressive"
	"weir/internal/transport/web"
	"weir/token"
)

// watchEvery is how often the right to a running response is checked.
const watchEvery = 500 * time.Millisecond

// A watcher goes on checking a viewer's right to watch during a long response or a long wait.
type watcher struct {
	access   *access.Control
	counter  *counting.Counter
	metrics  *metrics
	refusals refusalNoter
}

// A watch follows a response that lasts, such as endless MPEG-TS or a video as one file.
type watch struct {
	ctx    context.Context
	cancel context.CancelCauseFunc
	active atomic.Bool
	limit  atomic.Pointer[token.Quality]

	account      *subscribers.Account // nil: the viewer is no subscriber
	path, player string

	taken atomic.Int64                         // bytes of the body
	file  atomic.Pointer[fileRange]            // nil: it is no file
	video atomic.Pointer[progressive.Follower] // nil: it is no video as a stream

	counter *counting.Counter

	mu      sync.Mutex       // guards the rest
	viewer  audience.Request // as it was last counted
	sent    web.ByteCounter  // nil: bytes are not counted
	counted int64
}

// A fileRange says where the body of a response begins in a file.
type fileRange struct{ first, size int64 }

// watch starts to follow the response to an admitted viewer. The caller closes it.
func (wr *watcher) watch(ctx context.Context, req *web.Request, q *parsedRequest) *watch {
	w, hold := &watch{counter: wr.counter}, wr.access.Hold(req, &q.Request)
	w.ctx, w.cancel = context.WithCancelCause(ctx)
	w.account, w.path, w.player = q.Grant.Account, hold.Q.Path, hold.Req.Header.Get("User-Agent")
	hold.Switches = q.Switches
	w.limit.Store(new(q.MaxQuality))
	delivery := audience.AsFile
	if progressive.IsStream(w.path) {
		delivery = audience.Endless
	}
	count := func(now time.Time, isEntry bool) {
		if !wr.counter.Enabled() {
			return
		}
		r := wr.counter.Describe(hold.Req, &hold.Q, now)
		r.Kind, r.Delivery, r.Entry = audience.Segment, delivery, isEntry
		w.record(r, w.taken.Load())
	}
	count(time.Now(), access.StartsPlayback(req, &q.Request))
	if wr.counter.Enabled() {
		context.AfterFunc(w.ctx, wr.counter.Audience.BeginResponse(delivery))
	}
	w.Progress()
	go func() {
		defer hold.Close()
		for now := range loop.Every(w.ctx, watchEvery) {
			active := w.active.Swap(false)
			if err := hold.Check(active); err != nil {
				wr.revoke(w, err)
				return
			}
			if hold.Q.MaxQuality != w.Limit() {
				w.limit.Store(new(hold.Q.MaxQuality))
			}
			if active {
				count(now, false)
			}
		}
	}()
	return w
}

// record counts the viewer, and the body's bytes up to an offset. So those of a long response count in the minute of their sending.
func (w *watch) record(r audience.Request, end int64) {
	if f := w.file.Load(); f != nil {
		r.Reached = audience.ProgressOf(float64(f.first+end) / float64(f.size))
	} else if v := w.video.Load(); v != nil {
		r.Reached = audience.ProgressOf(v.Progress())
	}
	sent := w.counter.Record(&r)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.viewer, w.sent = r, sent
	w.countUpTo(end)
}

// countUpTo counts the bytes that are new. The caller holds w.mu.
func (w *watch) countUpTo(end int64) {
	if w.sent != nil && end > w.counted {
		w.sent.Add(end - w.counted)
		w.counted = end
	}
}

// Add implements [web.ByteCounter] for the response, which has ended after n bytes. Only that tells how far a video has come.
func (w *watch) Add(n int64) int64 {
	w.mu.Lock()
	w.countUpTo(n)
	last := w.viewer
	w.mu.Unlock()
	hasEnd := w.file.Load() != nil || w.video.Load() != nil
	if hasEnd && time.Since(last.Now) <= audience.Window { // a viewer who has paused does not return by leaving
		last.Now, last.Entry = time.Now(), false
		w.record(last, n)
	}
	return n
}

// revoke ends a response to which the viewer has no right.
func (wr *watcher) revoke(w *watch, why error) {
	wr.metrics.refused.WithLabelValues(web.ReasonOf(why)).Inc()
	wr.refusals.of(w.account, w.path, w.player, why)
	w.cancel(why)
}

// Context is done when the right to the response has ended. Its cause says why.
func (w *watch) Context() context.Context { return w.ctx }

// Limit returns the viewer's limit of quality. It changes only for a stream that switches.
func (w *watch) Limit() token.Quality { return *w.limit.Load() }

// Progress notes that the viewer has taken bytes. Only that keeps them counted as a stream and a viewer.
func (w *watch) Progress() { w.active.Store(true) }

// Close notes that the response has ended.
func (w *watch) Close() { w.cancel(nil) }

// whileAdmitted returns a context for a viewer's wait, which ends with a [revocation] when they may no longer watch.
// It reads the memory of the request until stop has returned.
func (wr *watcher) whileAdmitted(ctx context.Context, q *parsedRequest) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	viewer := q.Request // a copy, so that the request of a cache hit stays on the stack
	var checks sync.WaitGroup
	checks.Go(func() {
		for range loop.Every(ctx, watchEvery) {
			if _, err := wr.access.Recheck(viewer.Grant, &viewer); err != nil {
				cancel(revocation{err})
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		checks.Wait()
	}
}

// A revocation is why a waiting viewer is refused after all.
type revocation struct{ error }
