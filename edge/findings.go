package edge

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	// findingLife is after how long a finding is looked up again, and findingKept for how long at least it is kept after that began.
	findingLife, findingKept = 20 * time.Second, 2 * time.Minute
	maxFindings              = 16_384 // in each generation
)

// findings has what the edge looks up in the background, once for all viewers. The zero value is ready for use.
type findings[K comparable, V any] struct {
	mu         sync.RWMutex // guards what follows
	young, old map[K]*finding[V]
	since      time.Time // when young began
}

type finding[V any] struct {
	began time.Time
	done  chan struct{}     // closed when the lookup has ended
	value atomic.Pointer[V] // that of the lookup before, until this one has succeeded; nil: there is none
}

// fresh returns the finding for a key, or nil if it has to be looked up.
func (t *findings[K, V]) fresh(key K, now time.Time) *finding[V] {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if f := t.last(key); f != nil && now.Sub(f.began) < findingLife {
		return f
	}
	return nil
}

// lookUp runs find in the background, unless the finding is fresh. It keeps the key. find returns nil if it fails.
func (t *findings[K, V]) lookUp(key K, now time.Time, find func() *V) *finding[V] {
	t.mu.Lock()
	defer t.mu.Unlock()
	before := t.last(key)
	if before != nil && now.Sub(before.began) < findingLife {
		return before
	}
	f := &finding[V]{began: now, done: make(chan struct{})}
	if before != nil {
		f.value.Store(before.value.Load())
	}
	if now.Sub(t.since) >= findingKept || len(t.young) >= maxFindings {
		t.old, t.young, t.since = t.young, map[K]*finding[V]{}, now
	}
	t.young[key] = f
	go func() {
		defer close(f.done)
		if v := find(); v != nil {
			f.value.Store(v)
		}
	}()
	return f
}

// last needs t.mu.
func (t *findings[K, V]) last(key K) *finding[V] {
	if f := t.young[key]; f != nil {
		return f
	}
	return t.old[key]
}
