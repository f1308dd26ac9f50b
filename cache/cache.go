// Package cache is a shared HTTP cache that coalesces concurrent misses into one upstream request.
//
// For all concurrent requests for a key one [Fill] runs (singleflight). It has its own context, so
// that it does not end with the request that started it. Each waiting request gets the response as
// soon as its header is known, and reads the body while it arrives.
//
// Responses are stored under one budget of bytes, which also counts fills in flight and what
// readers still hold. How long a response stays does not depend on which edge owns its key. A
// response that was cut short is never stored and never served as complete.
//
// The rules are those of a shared cache (RFC 9111, RFC 5861): package web decides what a response
// allows, this package obeys.
//
// If a response turns out to be private, no-store or of another Vary, the other waiting requests fetch
// for themselves. A response with a lifetime of zero still answers all that waited for it, and no-cache
// leads to one revalidation for all. A revalidation carries the tags of all variants, and a 304 renews
// each variant that has its tag.
//
// If upstream cannot be reached, another waiting request repeats the fill once, a moment later. Then
// all get the error, which for HLS is remembered for half a second. When the last reader has left, the
// fill of a live object continues. That of a large file that has hardly begun is cancelled, and so is
// any whose response cannot be stored.
//
// The young tier keeps the newest bytes in three queues (live, recorded, other), each of which may use
// what the others leave free.
package cache

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"weir/cache/internal/header"
	"weir/cache/internal/purge"
	"weir/cache/internal/shelf"
	"weir/internal/base/faultlog"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// A Cache stores responses and fetches missing ones. It is safe for concurrent use.
type Cache struct {
	opts    Options
	log     *slog.Logger
	faults  faultlog.Log
	metrics *metrics
	ctx     context.Context // ends with Close; the parent of all fills' contexts
	stop    context.CancelCauseFunc
	running sync.WaitGroup // goroutines of flights
	seed    maphash.Seed
	born    time.Time

	shards   [shards]shard
	budget   budget
	headers  header.Table
	purges   purge.History
	tiers    tiers
	shelf    *shelf.Shelf // nil: there is no disk tier
	purgeLog *purge.Log   // nil: there is no disk tier

	closed   atomic.Bool
	waiters  atomic.Int64 // requests that wait for a response header, without
	blocked  atomic.Int64 // those that upstream holds (blocking playlist reload)
	parked   atomic.Int64 // bytes that waiting requests take
	inFlight atomic.Int64 // running fills
	blocking atomic.Int64 // of these, what upstream holds
	flights  flightList   // running fills
}

// New returns an empty Cache. Its memory tier has goroutines, which Close ends.
func New(o Options) (*Cache, error) {
	o.Bytes = cmp.Or(o.Bytes, 256<<20)
	o.Young = cmp.Or(o.Young, o.Bytes/2)
	if o.Shares == (Shares{}) {
		o.Shares = defaultShares
	}
	if o.MaxObject == 0 {
		o.MaxObject = min(64<<20, o.Bytes/4)
	}
	o.FillTimeout = cmp.Or(o.FillTimeout, 30*time.Second)
	o.MaxWaiters = cmp.Or(o.MaxWaiters, 400_000)
	o.setDefaults()
	switch {
	case o.Bytes < minBytes:
		return nil, fmt.Errorf("cache: Bytes is %d, want at least %d", o.Bytes, minBytes)
	case o.Young < 0 || o.Young > o.Bytes-o.Bytes/4:
		return nil, fmt.Errorf("cache: Young is %d, want at most three quarters of Bytes (%d)", o.Young, o.Bytes-o.Bytes/4)
	case !o.Shares.valid():
		return nil, fmt.Errorf("cache: Shares are %+v, want none below 0 and at most 100 per cent together", o.Shares)
	case o.MaxObject < 0 || o.MaxObject > o.Bytes:
		return nil, fmt.Errorf("cache: MaxObject is %d, want at most Bytes (%d)", o.MaxObject, o.Bytes)
	case o.FillTimeout < 0 || o.MaxWaiters < 0 || o.WaitTimeout < 0 || o.MaxFollowers < 0 || o.MaxParked < 0 || o.MaxBlocked < 0:
		return nil, errors.New("cache: timeouts and limits of waiting requests must not be negative")
	}
	if o.Slab == nil {
		o.Slab = spool.NewSlab(spool.SlabOptions{})
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	c := &Cache{opts: o, log: o.Log, seed: maphash.MakeSeed(), born: time.Now()}
	c.ctx, c.stop = context.WithCancelCause(context.Background())
	c.budget.limit = o.Bytes
	for i := range c.shards {
		c.shards[i].init(&c.headers, &c.purges)
	}
	// An eighth of the budget is left for fills in flight, bodies that are read after their
	// eviction, and the lag of the memory tier.
	if err := c.tiers.init(c, o.Young, o.Bytes-o.Young-o.Bytes/8, o.Shares); err != nil {
		c.stop(err)
		return nil, err
	}
	c.metrics = newMetrics(c, o.Registerer)
	if err := c.openDisk(); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// minBytes is the smallest budget with which anything can be stored.
const minBytes = 64 << 10

// Close cancels all fills, fails waiting requests with [ErrClosed], and frees all bytes that nobody
// reads. It waits for fills to return, at most closeWait.
func (c *Cache) Close() {
	wasClosed := c.closed.Swap(true)
	if wasClosed {
		return
	}
	c.stop(ErrClosed)
	for i := range c.shards { // a goroutine that holds the lock may still start a fill; none does afterwards
		c.shards[i].mu.Lock()
		c.shards[i].mu.Unlock() //lint:ignore SA2001 it waits for the holder, and guards nothing
	}
	landed := make(chan struct{})
	go func() { c.running.Wait(); close(landed) }()
	bound := time.NewTimer(closeWait)
	defer bound.Stop()
	select {
	case <-landed:
	case <-bound.C:
		c.log.Warn("cache closed while fills are still running", "fetches", c.inFlight.Load())
	}
	c.tiers.close(c)
	c.closeDisk()
}

const closeWait = 5 * time.Second

// AfterClose calls f in a goroutine of its own when the cache closes, unless stop was called before.
func (c *Cache) AfterClose(f func()) (stop func() bool) { return context.AfterFunc(c.ctx, f) }

// Lookup returns the stored object for q if it is fresh. The caller releases it. Its body may still
// be arriving. Lookup never blocks and does not allocate.
func (c *Cache) Lookup(q Query) (*Object, bool) {
	now := q.Now
	if now.IsZero() {
		now = time.Now()
	}
	h := c.hash(q.Key)
	s := c.shard(h)
	s.mu.RLock()
	k := s.find(q.Key, q.Header)
	if k == nil || !k.stored.fresh(now) || k.stored.Filling() && c.crowded(&k.stored) {
		s.mu.RUnlock()
		return nil, false
	}
	k.stored.body.ref()
	o, how := &k.stored, Hit
	if o.Filling() {
		o, how = k.filled, Joined
	}
	s.mu.RUnlock()
	c.touch(k, now)
	c.metrics.count(q.Class, how)
	return o, true
}

// Ask answers q with a stored object, or else with the response of the one fill for all concurrent
// requests. It calls done exactly once, possibly before it returns, as soon as the response header
// is known. Done gets an object, which it releases, or an error. It must not block.
//
// Cancel withdraws the request. Done is not called after it, unless that call is already under way.
// The fill goes on if others can use its response.
func (c *Cache) Ask(q Query, fill Fill, done func(*Object, Outcome, error)) (cancel func()) {
	w := c.newWaiter(q, fill, done)
	c.start(w)
	return func() { c.withdraw(w) }
}

// Get is [Cache.Ask] that waits for the response header. The caller releases the object. If ctx is
// done first Get returns its cause, and the fill goes on.
func (c *Cache) Get(ctx context.Context, q Query, fill Fill) (*Object, Outcome, error) {
	type answer struct {
		o   *Object
		how Outcome
		err error
	}
	ready := make(chan answer, 1)
	w := c.newWaiter(q, fill, func(o *Object, how Outcome, err error) { ready <- answer{o, how, err} })
	c.start(w)
	select {
	case a := <-ready:
		return a.o, a.how, a.err
	case <-ctx.Done():
	}
	if c.withdraw(w) {
		return nil, Miss, context.Cause(ctx)
	}
	a := <-ready // done is being called already
	return a.o, a.how, a.err
}

// start answers w at once or lets it wait for a flight. The lookup, joining a flight and starting
// one are one step under the shard's lock, and so is the publication of a response: no second fill
// can start in between.
func (c *Cache) start(w *waiter) {
	now := time.Now()
	s := c.shard(w.hash)
	s.mu.Lock()
	if w.settled {
		s.mu.Unlock()
		return
	}
	if c.closed.Load() {
		c.reply(s, w, nil, Miss, &web.Error{Status: http.StatusServiceUnavailable, Reason: "cache_closed", Err: ErrClosed})
		return
	}
	k := s.find(w.q.Key, w.q.Header)
	if w.until == 0 {
		w.until = c.deadline(w, now)
	}
	if k != nil && !w.q.Validate && k.stored.fresh(now) {
		if k.stored.Filling() && c.crowded(&k.stored) {
			c.reject(s, w, tooManyFollowers)
			return
		}
		if k.stored.Filling() {
			c.reply(s, w, k.filled, Joined, nil)
		} else {
			c.reply(s, w, &k.stored, Hit, nil)
		}
		c.touch(k, now)
		return
	}
	fk := flightKey{w.q.Key, string(header.AppendVariant(nil, header.Union(s.varyOf(w.q.Key), w.vary), w.q.Header)), w.q.NoPeer}
	failed, hasFailed := s.failure(c.flightHash(fk), now)
	f := s.joinable(fk)
	switch {
	case w.alone || s.isUnshareable(w.hash, now):
		c.startFlight(s, w, fk, nil, true)
	case k != nil && !w.q.Validate && k.stored.staleFor(now, k.stored.whileRevalidate):
		c.revalidateInBackground(s, w, fk, k, hasFailed || s.inProgress(fk))
	case hasFailed && k != nil && web.HiddenByStale(web.StatusOf(failed.err)) && k.stored.staleFor(now, k.stored.ifError):
		c.reply(s, w, &k.stored, Stale, nil)
	case hasFailed && !failed.hidden:
		c.reply(s, w, nil, Hit, failed.err)
	case f != nil:
		if why, ok := c.admit(f, w); !ok {
			c.reject(s, w, why)
			return
		}
		f.join(w)
		s.mu.Unlock()
	default:
		c.startFlight(s, w, fk, k, false)
	}
}

// startFlight starts a flight with w as its first waiter. It unlocks s.
func (c *Cache) startFlight(s *shard, w *waiter, fk flightKey, stale *kept, solo bool) {
	if c.inFlight.Load() >= int64(c.opts.MaxWaiters) {
		c.reject(s, w, tooManyWaiters)
		return
	}
	if why, ok := c.admit(nil, w); !ok {
		c.reject(s, w, why)
		return
	}
	f := c.newFlight(s, w.q, w.fill, fk, stale, solo)
	f.leader = w
	f.join(w)
	f.start()
	s.mu.Unlock()
}

// revalidateInBackground answers w with the stale k and starts a fill without waiters
// (stale-while-revalidate, RFC 5861 section 3), unless one is running or has just failed. It
// unlocks s.
func (c *Cache) revalidateInBackground(s *shard, w *waiter, fk flightKey, k *kept, underway bool) {
	if !underway && c.inFlight.Load() < int64(c.opts.MaxWaiters) {
		f := c.newFlight(s, w.q, w.fill, fk, k, false)
		f.background = true
		f.start()
	}
	c.reply(s, w, &k.stored, Stale, nil)
}

func (c *Cache) reject(s *shard, w *waiter, why rejection) {
	c.metrics.rejected[why].Inc()
	c.reply(s, w, nil, Miss, &web.Error{Status: http.StatusServiceUnavailable, Reason: "cache_waiters", RetryAfter: time.Second,
		Err: errTooMany})
}

// reply answers w. The object gets a reference for it. It unlocks s.
func (c *Cache) reply(s *shard, w *waiter, o *Object, how Outcome, err error) {
	w.settled = true
	if o != nil {
		o.body.ref()
	}
	s.mu.Unlock()
	c.metrics.count(w.q.Class, how)
	w.done(o, how, err)
}

// withdraw takes w's request back. False means that done is being called.
func (c *Cache) withdraw(w *waiter) bool {
	s := c.shard(w.hash)
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.settled {
		return false
	}
	w.settled = true
	if f := w.f; f != nil {
		f.leave(w)
		f.cancelIfAbandoned()
	}
	return true
}

// Peek returns the stored object for q, however old it is; nil if there is none. The caller
// releases it. Others reports whether there are other variants for the key. Peek is for callers
// that judge staleness themselves; metrics do not count it as a request.
func (c *Cache) Peek(q Query) (o *Object, others bool) {
	s := c.shard(c.hash(q.Key))
	s.mu.RLock()
	defer s.mu.RUnlock()
	k := s.find(q.Key, q.Header)
	if k == nil || k.stored.body.State() == web.Aborted {
		return nil, s.othersThan(k, q.Key)
	}
	k.stored.body.ref()
	return &k.stored, true
}

// Refresh updates the stored response to GET from a response to HEAD (RFC 9111 section 4.3.5).
// Asked is when the HEAD request was sent, with q's header; length is its Content-Length, -1 if
// there was none. The stored response is renewed if its validators and length match, and dropped if
// they do not. Refresh reports whether it was renewed, and does not change resp.
func (c *Cache) Refresh(q Query, resp *web.Response, length int64, asked time.Time) bool {
	if resp.Status != http.StatusOK || c.closed.Load() {
		return false
	}
	if q.Header == nil {
		q.Header = &noHeader
	}
	s := c.shard(c.hash(q.Key))
	s.mu.RLock()
	old := s.find(q.Key, q.Header)
	if old == nil || old.stored.status != http.StatusOK || old.stored.body.State() != web.Complete {
		s.mu.RUnlock()
		return false
	}
	old.stored.body.ref()
	variant := len(old.variant)
	s.mu.RUnlock()
	defer old.stored.body.Close()

	if !sameAs(&old.stored, resp, length) {
		c.remove(old)
		return false
	}
	a := response{resp: resp, asked: asked, received: time.Now()}
	c.renew(q, &old.stored, &a)
	if !a.may.Store {
		c.remove(old)
		return false
	}
	by := c.newKept(q.Key, old.id, variant, a, old.stored.body)
	by.began = old.began // it is not known how many purges there were when the HEAD request was sent
	by.comparedTo.Store(uint32(old.began))
	if !c.reserve(int64(by.overhead)) {
		return false
	}
	s.mu.Lock()
	if c.closed.Load() { // Close is dropping all stored objects
		s.mu.Unlock()
		c.budget.give(int64(by.overhead))
		return false
	}
	displaced, renewed := c.renewAll(s, []renewal{{old, by, a.vary}})
	s.mu.Unlock()
	for _, k := range displaced {
		c.discard(k)
	}
	return renewed > 0
}

// sameAs reports whether a response to HEAD is about the stored one: "if the stored response and
// HEAD response have matching values for any received validator fields (ETag and Last-Modified)
// and, if the HEAD response has a Content-Length header field, the value of Content-Length matches
// that of the stored response".
func sameAs(o *Object, resp *web.Response, length int64) bool {
	for _, name := range [...]string{"ETag", "Last-Modified"} {
		if said := resp.Get(name); said != "" && said != o.header.Get(name) {
			return false
		}
	}
	return length < 0 || length == o.body.Len()
}

// Invalidate removes all variants stored for key. Responses of running fills go to the requests
// that wait for them and are not stored. It is for "a successful unsafe request" (RFC 9111 section
// 4.4) and for purges: requests that come after it never get an older response.
func (c *Cache) Invalidate(key string) {
	hash := c.hash(key)
	s := c.shard(hash)
	s.mu.Lock()
	gone := s.all(key)
	for _, k := range gone {
		k.purged = true
		s.remove(k) // in the same step: Refresh would otherwise renew it
	}
	if c.shelf != nil {
		c.shelf.Remove(key)
	}
	for fk, f := range s.flights {
		if fk.key == key {
			f.outdated = true
			delete(s.flights, fk) // new requests start another fill
		}
	}
	delete(s.unshareable, hash)
	s.mu.Unlock()
	for _, k := range gone {
		c.discard(k)
	}
}

// Evict removes what is stored for key because no more requests are expected. Readers finish, and
// the response of a running fill is stored.
func (c *Cache) Evict(key string) {
	s := c.shard(c.hash(key))
	s.mu.Lock()
	gone := s.all(key)
	if c.shelf != nil {
		c.shelf.Forget(key)
	}
	s.mu.Unlock()
	for _, k := range gone {
		c.discard(k)
	}
}

func (c *Cache) hash(key string) uint64 { return maphash.String(c.seed, key) }

func (c *Cache) shard(hash uint64) *shard { return &c.shards[hash%shards] }
