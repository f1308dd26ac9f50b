package cache

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"weir/cache/internal/header"
	"weir/internal/transport/retryafter"
	"weir/internal/transport/web"
)

// A response is what a fill returned.
type response struct {
	resp            *web.Response
	asked, received time.Time
	may             web.Freshness
	vary            []string
}

// run fetches the response, decides who gets it, and reads its body.
func (f *flight) run() error {
	if done, err := f.loadFromDisk(); done {
		return err
	}
	a, err := f.fetch(f.prior())
	for {
		again, e := f.retry(a, err)
		if e != nil {
			return e
		}
		if !again {
			break
		}
		a, err = f.fetch(f.prior())
	}
	if err != nil {
		return err
	}
	switch status := a.resp.Status; {
	case status == http.StatusNotModified:
		return f.refresh(a)
	case f.private:
		return f.passThrough(a, result{})
	case unavailable(status):
		return f.shareFailure(a)
	case a.may.Why == web.WhyAuthorization:
		// The response is for an authenticated user. Others may still share one (RFC 9111 section
		// 3.5).
		return f.passThrough(a, result{deliveryOf: func(w *waiter) delivery {
			if w.q.Header.Has("Authorization") {
				return askAlone
			}
			return askAgain
		}})
	case !a.may.Store:
		return f.passThrough(a, result{bypass: true, deliveryOf: alwaysAskAlone})
	}
	return f.share(a, result{shared: !a.may.NoCache, deliveryOf: f.deliveryFor(a)})
}

func alwaysAskAlone(*waiter) delivery { return askAlone }

// fetch runs the fill, and runs it again without prior if it returned a 304 that matches nothing
// stored.
func (f *flight) fetch(prior *Object) (response, error) {
	a := response{asked: time.Now()}
	var err error
	a.resp, err = f.fill(f.ctx, prior)
	a.received = time.Now()
	f.progressed()
	switch {
	case err != nil && f.ctx.Err() != nil:
		return a, context.Cause(f.ctx)
	case err != nil:
		return a, err
	case a.resp == nil:
		return a, errNoResponse
	}
	if a.resp.Body == nil {
		a.resp.Body = web.Bytes(nil)
	}
	if a.resp.Status == http.StatusNotModified {
		if prior != nil {
			f.renewed = f.renewedBy(a.resp)
		}
		if f.choose() {
			return a, nil
		}
		a.resp.Close()
		if prior == nil {
			return a, &web.Error{Status: http.StatusBadGateway, Reason: "upstream_bad",
				Err: fmt.Errorf("fill %s: upstream sent 304 to an unconditional request", f.name())}
		}
		return f.fetch(nil)
	}
	f.c.judge(f.q, &a)
	return a, nil
}

// choose moves the renewed response that answers this request to the front.
func (f *flight) choose() bool {
	for i, k := range f.renewed {
		if k == f.stale || f.answersToo(k) {
			f.renewed[0], f.renewed[i] = k, f.renewed[0]
			return true
		}
	}
	return false
}

// judge decides how the response may be used. Of the request only Authorization and Cookie count:
// viewers' cache directives do not govern a shared cache, and fills always use GET.
func (c *Cache) judge(q Query, a *response) {
	h := q.Header
	req := web.Request{Method: http.MethodGet}
	if h.Has("Authorization") {
		req.Header = web.NewHeader("Authorization", h.Get("Authorization"))
	}
	if h.Has("Cookie") {
		req.Header.Add("Cookie", h.Get("Cookie"))
	}
	a.may = web.Judge(&req, a.resp, a.asked, a.received)
	head := a.resp.Flatten()
	if head.Has("Set-Cookie") {
		// It "does not inhibit caching" (RFC 9111 section 7.3), but the session is for the request
		// that opened it: no other gets the cookie.
		a.may.Strip = append(a.may.Strip, "Set-Cookie")
	}
	var ok bool
	if a.vary, ok = header.VaryNames(&head); !ok && a.may.Store {
		a.may.Store, a.may.Why = false, web.WhyVaryAny
	}
	a.may = c.limit(q, a.resp.Status, a.may)
	if q.Judge != nil {
		a.may = (*q.Judge)(q, a.resp, a.may)
	} else if c.opts.Judge != nil {
		a.may = c.opts.Judge(q, a.resp, a.may)
	}
}

// deliveryFor returns what the response means for waiters other than the leader. "When the response
// is not usable for them they are forwarded" (RFC 9111 section 4): waiters whose request differs in
// a field of Vary start again, each kind together. If the response must be validated before each
// use the others share one validation.
func (f *flight) deliveryFor(a response) func(*waiter) delivery {
	if !a.may.NoCache && len(a.vary) == 0 {
		return nil
	}
	mine := header.AppendVariant(nil, a.vary, f.q.Header)
	var buf []byte
	return func(w *waiter) delivery {
		buf = header.AppendVariant(buf[:0], a.vary, w.q.Header)
		if !bytes.Equal(buf, mine) {
			return askAgain
		}
		if a.may.NoCache && !w.validated {
			w.validated = true
			return askAgain
		}
		return deliver
	}
}

// shareFailure deals with a server error. The waiters get it as it is; requests that come right
// after get an error of the cache with the same status.
func (f *flight) shareFailure(a response) error {
	status := a.resp.Status
	err := &web.Error{Status: status, Reason: "upstream_status", RetryAfter: time.Second,
		Err: fmt.Errorf("fill %s: %w: %d", f.name(), errUpstreamStatus, status)}
	if again := retryAfter(a); again > 0 {
		err.RetryAfter = again
	}
	if offAir := a.resp.Get(web.OffAirField); offAir != "" {
		err.Header = web.NewHeader(web.OffAirField, offAir) // a waiter may be another cache
		f.c.Evict(f.q.Key)
	} else if stale := f.usableStale(); stale != nil && web.HiddenByStale(status) && stale.stored.staleFor(a.received, stale.stored.ifError) {
		a.resp.Close()
		return err
	}
	f.c.metrics.fillFailed(err)
	if a.may.Store && a.may.Lifetime > a.may.InitialAge {
		// Upstream allows to store it: for a second at most.
		return f.share(a, result{shared: !a.may.NoCache, deliveryOf: f.deliveryFor(a)})
	}
	a.may.Lifetime = 0
	if why := a.may.Why; why == "" || why == web.WhyStatus {
		return f.share(a, result{remember: err})
	}
	return f.passThrough(a, result{err: err, remember: err})
}

// retryAfter returns how long upstream asks not to be asked again, at most an hour (RFC 9110
// section 10.2.3); 0: it does not say.
func retryAfter(a response) time.Duration {
	return retryafter.Parse(a.resp.Get("Retry-After"), a.received)
}

// passThrough gives the response as it is to the request that started the flight, and settles the
// others by o.
func (f *flight) passThrough(a response, o result) error {
	if size := a.resp.Body.Len(); f.private && a.may.Store && size >= 0 && size <= f.c.opts.MaxObject {
		// The response could have been shared, so the next requests try again. One of unknown
		// length may have been passed through because it exceeds MaxObject.
		f.s.mu.Lock()
		delete(f.s.unshareable, f.c.hash(f.q.Key))
		f.s.mu.Unlock()
	}
	if o.remember == nil && a.may.Why != web.WhyAuthorization {
		f.dropStale()
	}
	f.passedThrough = true
	o.lead, o.how, o.joined = &Object{head: f.c.newHead(a), private: &private{raw: newPassThroughBody(a.resp.Body, f.cancel)}}, Bypass, Joined
	if !f.settle(o) {
		o.lead.Release()
		return errAlreadySettled
	}
	return nil
}

// share gives the response to all waiters that may have it, stores it if that is allowed and
// useful, and reads its body.
func (f *flight) share(a response, o result) error {
	size := a.resp.Body.Len()
	if size > f.c.opts.MaxObject {
		f.c.metrics.rejected[tooLarge].Inc()
		o.bypass = o.remember == nil
		return f.passThroughToLeader(a, o)
	}
	f.group = groupOf(f.q, a.resp.Get("Last-Modified"), a.received, a.may.InitialAge)
	in, err := f.writerFor(a.resp.Body)
	if err != nil {
		f.c.metrics.rejected[noRoom].Inc()
		return f.passThroughToLeader(a, o)
	}
	defer a.resp.Close()
	f.body.Store(in)
	// A body that is complete already is stored before the waiters are told, so that they need not
	// be woken twice.
	_, shared := a.resp.Body.(*web.Shared)
	whole := shared || size >= 0 && size <= bufferFirst && isComplete(a.resp.Body)
	if whole {
		if err := in.take(f.ctx, a.resp.Body); err != nil {
			return f.bodyError(err)
		}
	}
	k := f.newKept(a, in.blob)
	o.object, o.how, o.joined, o.vary = k.filled, Miss, Joined, a.vary
	if len(a.may.Strip) > 0 {
		o.lead = &Object{head: f.c.newHead(a, "Age"), body: in.blob, filled: true}
	}
	if o.remember == nil && k.stored.worthKeeping(a.received) && f.c.reserveFor(k.group, int64(k.overhead)) {
		o.keep = k
	} else if o.remember == nil {
		f.dropStale()
	}
	if !whole {
		defer f.watchReaders(in.blob)() // before the waiters are told: all readers may have left by now
	}
	if !f.settle(o) {
		f.refund(o.keep)
		return errAlreadySettled
	}
	if whole {
		return nil
	}
	if err := in.take(f.ctx, a.resp.Body); err != nil {
		return f.bodyError(err)
	}
	f.bodyComplete(in.blob)
	return nil
}

// passThroughToLeader is share if there is no room for the body. The other waiters start fills of
// their own, or get the error if upstream failed.
func (f *flight) passThroughToLeader(a response, o result) error {
	o.deliveryOf = alwaysAskAlone
	if o.remember != nil {
		o.err, o.deliveryOf = o.remember, nil
	}
	return f.passThrough(a, o)
}

// dropStale removes the stale response because upstream has sent another one that is not stored.
// Otherwise the older one would be served as long as it may be stale.
func (f *flight) dropStale() {
	f.s.mu.Lock()
	if f.private || f.outdated {
		f.s.mu.Unlock()
		return
	}
	now := f.s.find(f.q.Key, f.q.Header) // stale, or what has renewed it meanwhile
	if f.c.shelf != nil {
		f.c.shelf.Forget(f.q.Key) // the disk may have been too busy to answer
	}
	f.s.mu.Unlock()
	for _, k := range [...]*kept{f.stale, now} {
		if k != nil {
			f.c.remove(k)
		}
	}
}

// bufferFirst is the largest body that is read before the waiters get its header.
const bufferFirst = 64 << 10

// isComplete reports whether all bytes of a body are there, in one piece.
func isComplete(b web.Body) bool {
	if _, ok := b.(web.Drainer); ok {
		return false
	}
	p, st := b.View(0)
	return st == web.Complete && int64(len(p)) == b.Len()
}

// bodyComplete adds a complete body to the size of its tier.
func (f *flight) bodyComplete(b *blob) {
	f.s.mu.Lock()
	whole := f.s.holding(f.q.Key, b)
	for _, k := range whole {
		k.bodyArrived()
	}
	f.s.mu.Unlock()
	for _, k := range whole {
		f.c.tiers.complete(k)
	}
}

// refund gives back the bytes charged for a response that is not stored after all.
func (f *flight) refund(k *kept) {
	if k != nil {
		f.c.budget.give(int64(k.overhead))
	}
}

// bodyError returns the error of a body that was cut short. If it was too large for the cache,
// later requests for it are passed through.
func (f *flight) bodyError(err error) error {
	if f.ctx.Err() != nil {
		err = context.Cause(f.ctx)
	}
	large, full := errors.Is(err, ErrTooLarge), errors.Is(err, ErrNoRoom)
	switch {
	case large:
		f.c.metrics.rejected[tooLarge].Inc()
	case full:
		f.c.metrics.rejected[noRoom].Inc()
	}
	if large || full {
		f.s.mu.Lock()
		f.s.markUnshareable(f.c.hash(f.q.Key), time.Now())
		f.s.mu.Unlock()
	}
	return &web.Error{Status: http.StatusBadGateway, Reason: "upstream_cut",
		Err: fmt.Errorf("fill %s: %w: %w", f.name(), errCut, err)}
}
