package upstream

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"
)

// A limiter bounds how many requests an upstream has at once, and how many more wait in a queue, and for how
// long: while an upstream hangs this is the backpressure that keeps its requests from filling the memory.
type limiter struct {
	slots     chan struct{} // an element for each request that the upstream has
	queue     chan struct{} // an element for each that waits
	timeout   time.Duration // in the queue
	configKey string        // what an operator raises to have more slots
	metrics   *metrics
}

func newLimiter(o *Options, slots int, configKey string, m *metrics) *limiter {
	return &limiter{slots: make(chan struct{}, slots), queue: make(chan struct{}, o.MaxWaiting), timeout: o.WaitTimeout,
		configKey: configKey, metrics: m}
}

var (
	errQueueFull    = errors.New("all connections are in use, and the queue for them is full")
	errQueueTimeout = errors.New("all connections are in use, and none became free in time")
)

// acquire waits for a slot, which the caller must release.
func (l *limiter) acquire(ctx context.Context) error {
	select {
	case l.slots <- struct{}{}:
		return nil
	default:
	}
	select {
	case l.queue <- struct{}{}:
	default:
		return errQueueFull
	}
	l.metrics.waiting.Inc()
	timeout := time.NewTimer(l.timeout)
	defer func() {
		timeout.Stop()
		l.metrics.waiting.Dec()
		<-l.queue
	}()
	select {
	case l.slots <- struct{}{}:
		return nil
	case <-timeout.C:
		return errQueueTimeout
	case <-ctx.Done():
		if cause := context.Cause(ctx); !errors.Is(cause, context.DeadlineExceeded) && cause != errHeaderTimeout {
			return cause
		}
		return errQueueTimeout // the caller had less time, and still the upstream got no request
	}
}

func (l *limiter) release() { <-l.slots }

// busy returns the error of a request that got no slot. It is a 503, so that the caller tries another
// upstream and does not count this one as failed: it got no request.
func (c *Client) busy(l *limiter, err error) error {
	return c.fail(http.StatusServiceUnavailable, reasonBusy, "has as many requests as it may have",
		fmt.Errorf("%w: %d connections (%s), a queue of %d (fetch.connection_queue) for %v (fetch.connection_wait)",
			err, cap(l.slots), l.configKey, cap(l.queue), l.timeout))
}

const reasonBusy = "upstream_busy"
