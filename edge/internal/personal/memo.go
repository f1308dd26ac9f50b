package personal

import (
	"errors"
	"sync"
)

// A memo is a bounded cache of values made from playlists. Concurrent requests for the same key share
// one computation. It has two generations: when the younger one is full, the older one is dropped.
type memo[K comparable, V any] struct {
	maxBytes int // of both generations together, except for the last entry of each

	mu         sync.RWMutex // guards the fields below, and the size of each entry
	young, old map[K]*memoEntry[V]
	bytes      int // of the younger generation
}

type memoEntry[V any] struct {
	once sync.Once
	v    V
	err  error
	size int
}

// memoCost approximates the overhead of an entry, in bytes.
const memoCost = 256

// get returns the value for key. If there is none, do makes it and returns its size. Errors are
// remembered too, since the same text fails again.
func (m *memo[K, V]) get(key K, do func() (v V, size int, err error)) (V, error) {
	m.mu.RLock()
	x := m.young[key]
	m.mu.RUnlock()
	if x == nil {
		x = m.find(key)
	}
	x.once.Do(func() {
		x.err = errNotRendered // remains if do panics
		v, size, err := do()
		x.v, x.err = v, err
		m.mu.Lock()
		defer m.mu.Unlock()
		x.size = size + memoCost
		if m.young[key] == x {
			m.grow(x.size)
		}
	})
	return x.v, x.err
}

// has reports whether the value for key is remembered, or being made.
func (m *memo[K, V]) has(key K) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.young[key] != nil || m.old[key] != nil
}

// forget drops the value for key.
func (m *memo[K, V]) forget(key K) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.young, key)
	delete(m.old, key)
}

var errNotRendered = errors.New("the playlist could not be rewritten")

// find returns the entry for key, which it moves to the younger generation or creates.
func (m *memo[K, V]) find(key K) *memoEntry[V] {
	m.mu.Lock()
	defer m.mu.Unlock()
	x := m.young[key]
	if x != nil {
		return x
	}
	x = m.old[key]
	if x == nil {
		x = &memoEntry[V]{}
	}
	if m.young == nil {
		m.young = map[K]*memoEntry[V]{}
	}
	m.young[key] = x
	delete(m.old, key)
	m.grow(x.size)
	return x
}

// grow adds to the size of the younger generation. The caller holds m.mu.
func (m *memo[K, V]) grow(size int) {
	m.bytes += size
	if m.bytes > m.maxBytes/2 {
		m.old, m.young, m.bytes = m.young, nil, 0
	}
}
