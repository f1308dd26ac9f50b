package cache

import (
	"context"
	"errors"
	"math/rand/v2"
	"net/http"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/web"
)

// retryJitter returns how long to wait before a retry, at random, so that edges that failed at the
// same moment do not retry at the same moment.
func retryJitter() time.Duration { return 25*time.Millisecond + rand.N(75*time.Millisecond) }

// maxRetryAfter is how long a failed fill may have taken if it is to be retried. Requests that
// waited longer get the error.
const maxRetryAfter = 5 * time.Second

// retry decides whether a fill that failed before its response header is retried, and waits a
// moment before. One of the waiters becomes the new leader; all keep waiting, and new requests
// join. False means that the waiters get the error.
func (f *flight) retry(a response, failed error) (bool, error) {
	if f.private || f.retries >= f.c.opts.Retries || !retryable(failed) {
		return false, nil
	}
	pause := f.c.opts.Jitter()
	f.s.mu.Lock()
	now := time.Now()
	took := now.Sub(a.asked)
	if f.settled || took > maxRetryAfter || f.staleOnError(now) != nil || f.nextLeader(now.Add(pause+took), took < failedFast) == nil {
		f.s.mu.Unlock()
		return false, nil
	}
	f.backoff = true
	f.s.mu.Unlock()
	if a.resp != nil {
		a.resp.Close()
	}
	f.retries++
	f.c.metrics.retries.Inc()
	f.progressed()
	if !backoff.Sleep(f.ctx, pause) {
		return false, context.Cause(f.ctx)
	}
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	f.backoff = false
	if f.settled {
		return false, errAlreadySettled
	}
	f.changeLeader()
	f.progressed()
	return true, nil
}

// retryable reports whether a failure may be momentary: upstream could not be reached. A server
// error is an answer, a fill that stalled has used up the time, and one that panicked would panic
// again.
func retryable(failed error) bool {
	for _, err := range [...]error{nil, errNoResponse, ErrClosed, ErrStalled, ErrNoRoom, ErrTooLarge, errTwinSettled, errAbandoned} {
		if failed == err || errors.Is(failed, err) {
			return false
		}
	}
	e, ok := errors.AsType[*web.Error](failed)
	if !ok {
		return true // no HTTP response at all
	}
	return e.RetryAfter == 0 && (e.Status == http.StatusBadGateway || e.Status == http.StatusServiceUnavailable || e.Status == http.StatusGatewayTimeout)
}

// nextLeader returns a waiter that can lead the next fill and will still wait at the given time,
// when a fill that takes as long as the last one would end.
//
// If the fill failed at once and its only waiter requests something live, that one leads again: it
// is the first of many, who will join while it waits and would otherwise all get the error.
// Requests for other objects get the error and can be repeated. A request that may wait for a peer
// does not lead those that must not. The caller holds s.mu.
func (f *flight) nextLeader(at time.Time, atOnce bool) *waiter {
	since := at.Sub(f.c.born)
	var again *waiter
	for _, w := range f.waiters {
		switch {
		case w.q.NoPeer != f.fk.noPeer || w.until <= since:
		case w != f.leader:
			return w
		case atOnce && w.q.Class != Other:
			again = w
		}
	}
	return again
}

// failedFast is how soon a fill fails before other requests can have joined it.
const failedFast = 50 * time.Millisecond

// changeLeader makes another waiter the leader, whose fill runs next: the first may have failed for
// a reason of its own. The caller holds s.mu.
func (f *flight) changeLeader() {
	if w := f.nextLeader(time.Now(), true); w != nil {
		f.leader, f.fill, f.q = w, w.fill, w.q
	}
}
