package peers

import (
	"context"
	"sync"
	"time"
)

// A breaker is a circuit breaker. It opens when two edges of the shield in a row have not answered a
// health check: the viewer waited for three half hop timeouts, which the next viewers must not do again.
// While it is open the shield gets no requests, and those that are pending are given up. It closes when
// an edge of the shield answers a health check in the background. The zero breaker is closed.
type breaker struct {
	mu      sync.Mutex // guards all below
	open    bool
	probing bool      // a health check is scheduled or pending
	key     string    // of the latest request that went without the shield: its owner is checked next
	skipped time.Time // when that was

	closed context.Context // done once the breaker opens; nil: no request has needed it yet
	cancel context.CancelFunc
}

const (
	// breakerProbeInterval is the pause between health checks of the shield while the circuit breaker is
	// open.
	breakerProbeInterval = time.Second
	// breakerProbeFor is how long health checks go on after the last request that skipped the shield. So
	// they end by themselves when an edge is no longer used. The next request starts them again.
	breakerProbeFor = time.Minute
)

// trip opens the breaker because of a request for key. It reports whether it was closed, and whether
// the caller has to start the health checks.
func (b *breaker) trip(key string) (news, probe bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	news, b.open = !b.open, true
	b.whileClosed()
	b.cancel()
	return news, b.note(key)
}

// skip reports whether the breaker is open, so that a request for key goes without the shield, and
// whether the caller has to start the health checks.
func (b *breaker) skip(key string) (open, probe bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.open, b.open && b.note(key)
}

// note records a request that goes without the shield, and reports whether health checks have yet to
// be started. The caller holds b.mu.
func (b *breaker) note(key string) (probe bool) {
	probe = !b.probing
	b.key, b.skipped, b.probing = key, time.Now(), true
	return probe
}

// nextProbe returns the key whose owner gets the next health check. False: the health checks end.
func (b *breaker) nextProbe() (key string, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.probing = time.Since(b.skipped) < breakerProbeFor
	return b.key, b.probing
}

// reset closes the breaker, and ends the health checks.
func (b *breaker) reset() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open, b.probing, b.closed, b.cancel = false, false, nil, nil
}

// onOpen calls f in a goroutine of its own when the breaker opens, or now if it is open. Stop reports
// whether it has prevented that.
func (b *breaker) onOpen(f func()) (stop func() bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return context.AfterFunc(b.whileClosed(), f)
}

// whileClosed returns b.closed, which it makes if need be. The caller holds b.mu.
func (b *breaker) whileClosed() context.Context {
	if b.closed == nil {
		b.closed, b.cancel = context.WithCancel(context.Background())
	}
	return b.closed
}
