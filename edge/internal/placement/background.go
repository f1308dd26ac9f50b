package placement

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A value is loaded again after backgroundTTL, and kept for at least backgroundKept after its load began.
	backgroundTTL, backgroundKept = 20 * time.Second, 2 * time.Minute
	maxBackground                 = 16_384 // values in each generation
)

// A backgroundCache has values that the edge loads once for all viewers. Unlike package loadcache, it lets event loops read
// side by side, without waiting or allocating, and serves a stale value while the next one loads. The zero value is ready
// for use.
type backgroundCache[K comparable, V any] struct {
	mu         sync.RWMutex // guards what follows
	young, old map[K]*backgroundLoad[V]
	since      time.Time // when young began
}

type backgroundLoad[V any] struct {
	began time.Time
	done  chan struct{}     // closed when the load has ended
	value atomic.Pointer[V] // that of the load before, until this one has succeeded; nil: there is none
}

// fresh returns the load for a key, or nil if another has to start.
func (c *backgroundCache[K, V]) fresh(key K, now time.Time) *backgroundLoad[V] {
	c.mu.RLock()
	defer c.mu.RUnlock()
	if l := c.last(key); l != nil && now.Sub(l.began) < backgroundTTL {
		return l
	}
	return nil
}

// start runs load in the background, unless the last load is fresh. It keeps the key. load returns nil if it fails.
func (c *backgroundCache[K, V]) start(key K, now time.Time, load func() *V) *backgroundLoad[V] {
	c.mu.Lock()
	defer c.mu.Unlock()
	before := c.last(key)
	if before != nil && now.Sub(before.began) < backgroundTTL {
		return before
	}
	l := &backgroundLoad[V]{began: now, done: make(chan struct{})}
	if before != nil {
		l.value.Store(before.value.Load())
	}
	if now.Sub(c.since) >= backgroundKept || len(c.young) >= maxBackground {
		c.old, c.young, c.since = c.young, map[K]*backgroundLoad[V]{}, now
	}
	c.young[key] = l
	go func() {
		defer close(l.done)
		if v := load(); v != nil {
			l.value.Store(v)
		}
	}()
	return l
}

// last needs c.mu.
func (c *backgroundCache[K, V]) last(key K) *backgroundLoad[V] {
	if l := c.young[key]; l != nil {
		return l
	}
	return c.old[key]
}

func (l *backgroundLoad[V]) isDone() bool {
	select {
	case <-l.done:
		return true
	default:
		return false
	}
}

// await returns the value, and waits for the load only if there is none yet. It returns nil if the load fails or ctx is done.
func (l *backgroundLoad[V]) await(ctx context.Context) *V {
	if v := l.value.Load(); v != nil {
		return v
	}
	select {
	case <-l.done:
	case <-ctx.Done():
	}
	return l.value.Load()
}
