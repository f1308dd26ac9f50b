package placement

import "sync/atomic"

// A smallMemo keeps the last results of a function that has few different arguments. Reading it takes no lock and allocates
// nothing. The zero value is ready for use.
type smallMemo[K comparable, V any] struct {
	entries [16]atomic.Pointer[memoEntry[K, V]]
	added   atomic.Uint32
}

type memoEntry[K comparable, V any] struct {
	key   K
	value V
}

// get returns the value for a key, which it keeps. It calls compute if it has none.
func (m *smallMemo[K, V]) get(key K, compute func(K) V) V {
	for i := range m.entries {
		if e := m.entries[i].Load(); e != nil && e.key == key {
			return e.value
		}
	}
	value := compute(key)
	oldest := (m.added.Add(1) - 1) % uint32(len(m.entries))
	m.entries[oldest].Store(&memoEntry[K, V]{key, value})
	return value
}
