package cache

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"net/http"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache/internal/purge"
	"weir/cache/internal/shelf"
	"weir/internal/base/redact"
	"weir/internal/transport/web"
)

// A flightKey identifies the requests that one fill answers. Variant is what they have in the
// fields that responses are known to depend on.
type flightKey struct {
	key, variant string
	noPeer       bool
}

// A flight is one running fill and the requests that wait for its response. It has its own context,
// so that the request that started it may leave. It always finishes, by defer: with a response,
// with an error, or with a panic, which is an error for all.
type flight struct {
	c          *Cache
	s          *shard
	q          Query // of the leader. Written under s.mu by the flight's goroutine, which reads it without
	fill       Fill  // of the leader, as q
	fk         flightKey
	private    bool    // for one waiter only: its response is passed through and never stored
	background bool    // started without a waiter
	blocking   bool    // upstream holds the request
	stale      *kept   // stored response to revalidate, or to use if the fill fails, with a reference; nil: none
	others     []*kept // other variants that upstream may confirm, with a reference on each
	started    time.Time
	ctx        context.Context
	cancel     context.CancelCauseFunc

	// Used by the flight's goroutine only.
	began         uint64       // number of the last purge when it started; not changed any more
	reserved      int64        // charged to the budget for the flight itself
	group         group        // of the response
	renewed       []*kept      // of stale and others: those that a 304 is about
	retries       int          // fills after the first
	onDisk        *shelf.Found // where the response was found on disk; nil: it is from upstream
	passedThrough bool         // the response has upstream's own body: the context lives as long as that

	// Guarded by s.mu.
	waiters     []*waiter
	leader      *waiter       // the one of waiters whose fill runs; nil: it left, or there was none
	waitTimer   *time.Timer   // for the first deadline of waiters
	waitTimerAt time.Duration // its deadline; 0: not set
	backoff     bool          // waiting before a retry
	settled     bool          // the waiters have their response: nobody joins any more
	comparedTo  uint64        // number of the last purge it was compared to
	outdated    bool          // the key was invalidated since: the response is for the waiters, and not stored

	over     atomic.Bool  // finished
	progress atomic.Int64 // time of the last progress, in nanoseconds since started
	watchdog *time.Timer
	body     atomic.Pointer[bodyWriter] // set once the body arrives
}

// A flightList holds the running flights.
type flightList struct {
	mu      sync.Mutex
	flights map[*flight]struct{} // guarded by mu
}

// add adds f and notes the number of the last purge, in one step: purges that may reach the
// response are then not forgotten.
func (a *flightList) add(f *flight, purges *purge.History) {
	a.mu.Lock()
	defer a.mu.Unlock()
	f.began = purges.Count()
	f.comparedTo = f.began
	if a.flights == nil {
		a.flights = map[*flight]struct{}{}
	}
	a.flights[f] = struct{}{}
}

func (a *flightList) remove(f *flight) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.flights, f)
}

func (a *flightList) list() []*flight {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := make([]*flight, 0, len(a.flights))
	for f := range a.flights {
		all = append(all, f)
	}
	return all
}

// newFlight returns a flight that other requests can join. The caller holds s.mu, and calls start
// before it unlocks.
func (c *Cache) newFlight(s *shard, q Query, fill Fill, fk flightKey, stale *kept, solo bool) *flight {
	f := &flight{c: c, s: s, q: q, fill: fill, fk: fk, private: solo, blocking: q.Blocks, started: time.Now()}
	f.ctx, f.cancel = context.WithCancelCause(c.ctx)
	f.progressed()
	if stale != nil && !solo {
		stale.stored.body.ref()
		f.stale = stale
	}
	if !solo {
		f.others = s.otherVariants(fk.key, stale)
		s.flights[fk] = f
	}
	return f
}

func (f *flight) start() {
	f.c.inFlight.Add(1)
	f.c.blocking.Add(f.heldByUpstream())
	f.c.flights.add(f, &f.c.purges)
	f.watchdog = time.AfterFunc(math.MaxInt64, f.watch)
	f.watchdog.Reset(f.c.opts.FillTimeout)
	f.c.running.Add(1)
	go f.execute()
}

// heldByUpstream returns 1 if upstream holds the request. All leaders of a flight have the same
// one.
func (f *flight) heldByUpstream() int64 {
	if f.blocking {
		return 1
	}
	return 0
}

// execute runs the fill and finishes the flight.
func (f *flight) execute() {
	defer f.c.running.Done()
	err := errNoResponse // unless run returns: it may also panic, or end the goroutine
	defer func() {
		if r := recover(); r != nil {
			err = &web.Error{Status: http.StatusInternalServerError, Reason: "panic",
				Err: fmt.Errorf("fill %s: %w", f.name(), errPanic)}
			if line := f.c.faults.Any("panic"); line != nil {
				line.Among(f.name()).Error(f.c.log, "fill panicked", "key", f.name(), "panic", r, "stack", string(debug.Stack()))
			}
		}
		f.finish(err)
	}()
	if full := f.reserve(); full != nil {
		err = full
		return
	}
	err = f.run()
}

// finish ends the flight. With an error its body, if there is one, is aborted and removed from the
// store; otherwise the waiters get the error.
func (f *flight) finish(err error) {
	f.over.Store(true)
	f.watchdog.Stop()
	in := f.body.Load()
	switch {
	case err == errAlreadySettled:
		if in != nil {
			in.abort(err)
		}
	case err != nil && in != nil:
		in.abort(err)
		f.removeBody(in.blob)
		if !errors.Is(err, errAbandoned) {
			f.c.metrics.fillFailed(err)
		}
		f.c.log.Debug("fill cut short", "key", f.name(), "error", err)
		f.fail(err) // if there are waiters that have not seen the body yet
	case err != nil:
		f.fail(err)
	}
	if in != nil {
		in.blob.Close()
	}
	if f.stale != nil {
		f.stale.stored.body.Close()
	}
	for _, k := range f.others {
		k.stored.body.Close()
	}
	if !f.passedThrough {
		f.cancel(nil)
	}
	f.c.flights.remove(f)
	f.c.inFlight.Add(-1)
	f.c.blocking.Add(-f.heldByUpstream())
	f.c.budget.give(f.reserved)
	f.c.trim()
}

// removeBody removes the stored responses that have the body b.
func (f *flight) removeBody(b *blob) {
	f.s.mu.Lock()
	cut := f.s.holding(f.q.Key, b)
	f.s.mu.Unlock()
	for _, k := range cut {
		f.c.discard(k)
	}
}

// fail answers the waiters with an error, and remembers it for requests that come right after. The
// stale response replaces the error if it may (stale-if-error, RFC 5861 section 4). If the waiters
// have a response already fail does nothing.
func (f *flight) fail(err error) {
	o := result{err: err, remember: err, how: Miss, joined: Joined}
	if stale := f.usableStale(); stale != nil && web.HiddenByStale(web.StatusOf(err)) {
		switch old, now := &stale.stored, time.Now(); {
		case old.staleFor(now, old.ifError):
			o.object, o.how, o.joined, o.err = old, Stale, Stale, nil
		case old.mustRevalidate:
			// "if a cache is disconnected, the cache MUST generate an error
			// response [...] SHOULD send a 504" (RFC 9111 section 5.2.2.2).
			o.err = &web.Error{Status: http.StatusGatewayTimeout, Reason: "must_revalidate",
				Err: fmt.Errorf("revalidate %s: %w", f.name(), err)}
			o.remember = o.err
		}
	}
	if f.private {
		o.how = Bypass
	}
	if f.settle(o) && f.body.Load() == nil && !errors.Is(err, errAbandoned) && !errors.Is(err, ErrClosed) {
		f.c.metrics.fillFailed(err)
	}
}

// name returns the key for error messages, cut short: errors are remembered outside the budget, and
// viewers can make keys long.
func (f *flight) name() string { return redact.Key(f.fk.key) }

// progressed resets the flight's idle time.
func (f *flight) progressed() { f.progress.Store(int64(time.Since(f.started))) }

// watch ends a flight that makes no progress. The waiters get an error even if the fill ignores its
// context.
func (f *flight) watch() {
	if f.over.Load() {
		return
	}
	idle := time.Since(f.started) - time.Duration(f.progress.Load())
	if left := f.c.opts.FillTimeout - idle; left > 0 {
		f.watchdog.Reset(left)
		return
	}
	err := &web.Error{Status: http.StatusGatewayTimeout, Reason: "upstream_stalled",
		Err: fmt.Errorf("fill %s: %w for %v", f.name(), ErrStalled, f.c.opts.FillTimeout)}
	f.cancel(err)
	if f.body.Load() == nil {
		f.fail(err)
	}
}

// worthFinishing is how many remaining bytes of a body are fetched although nobody reads it any
// more, to keep the connection.
const worthFinishing = 1 << 20

// finishAbandoned reports whether a fill goes on after the last reader has left. Kept says that the
// response is stored, got how many bytes of it have arrived, size how many there are, -1 if that is
// not known.
//
//	not stored                             it ends: no other request could use it
//	a playlist, a segment or an init       it goes on: at the live edge the next
//	                                       viewer is a moment away
//	the length is not known                it goes on, up to MaxObject
//	at most worthFinishing is missing      it goes on
//	at least half has arrived              it goes on
//	otherwise                              it ends: a large file that has hardly begun
func finishAbandoned(class Class, kept bool, got, size int64) bool {
	switch {
	case !kept:
		return false
	case class != Other, size < 0:
		return true
	}
	rest := size - got
	return rest <= worthFinishing || rest <= got
}

// cancelIfAbandoned is called when a waiter has left before the response header is known. If it was
// the last, the flight ends if it is private or waiting for a retry. Otherwise it goes on: headers
// are small, and decide what to do with the body. The caller holds s.mu.
func (f *flight) cancelIfAbandoned() {
	switch {
	case len(f.waiters) > 0 || f.settled:
	case f.private:
		f.cancel(errAbandoned)
	case f.backoff:
		f.unlink() // nobody may join a flight that ends
		f.cancel(errAbandoned)
	}
}

// ownRefs is how many references on a body may be the cache's own: the flight's, and those of the
// responses stored with it.
const ownRefs = 4

// readerLeft is called when a reader has closed the arriving body. If it was the last one the
// flight ends, unless finishAbandoned says otherwise. It must not be called under a lock.
func (f *flight) readerLeft(b *blob) {
	if b.refs.Count() > ownRefs || f.background {
		return
	}
	s := f.s
	s.mu.Lock()
	kept := s.holding(f.fk.key, b)
	if b.filling.Load() != f || b.refs.Count() > int64(1+len(kept)) {
		s.mu.Unlock()
		return
	}
	if f.q.Finish && len(kept) > 0 || finishAbandoned(f.q.Class, len(kept) > 0, b.Size(), b.Len()) {
		s.mu.Unlock()
		return
	}
	b.filling.Store(nil)
	for _, k := range kept {
		s.remove(k) // in the same step: new requests must not find half a body
	}
	s.mu.Unlock()
	f.c.metrics.abandoned.Inc()
	for _, k := range kept {
		f.c.discard(k)
	}
	f.cancel(errAbandoned)
}

// watchReaders makes the body call readerLeft, until end is called.
func (f *flight) watchReaders(b *blob) (end func()) {
	b.filling.Store(f)
	return func() {
		f.s.mu.Lock()
		b.filling.Store(nil)
		f.s.mu.Unlock()
	}
}

// flightBytes is about what a running fill takes beside its body: itself, a stack, timers, entries
// in three tables.
const flightBytes = 4 << 10

// reserve charges the flight itself to the budget. If there is no room even for that, requests are
// refused: better than running out of memory.
func (f *flight) reserve() error {
	n := int64(flightBytes + len(f.fk.key) + len(f.fk.variant))
	g := live
	if f.q.Class == Other {
		g = other
	}
	if !f.c.reserveFor(g, n) {
		f.c.metrics.rejected[noRoom].Inc()
		return &web.Error{Status: http.StatusServiceUnavailable, Reason: "cache_full", RetryAfter: time.Second,
			Err: fmt.Errorf("fill %s: %w", f.name(), ErrNoRoom)}
	}
	f.reserved = n
	return nil
}

// flightHash stands for a flight's key in tables of what happened: viewers can make keys long.
func (c *Cache) flightHash(fk flightKey) uint64 {
	var h maphash.Hash
	h.SetSeed(c.seed)
	_, _ = h.WriteString(fk.variant)
	if fk.noPeer {
		_ = h.WriteByte(1)
	} else {
		_ = h.WriteByte(0)
	}
	_, _ = h.WriteString(fk.key)
	return h.Sum64()
}
