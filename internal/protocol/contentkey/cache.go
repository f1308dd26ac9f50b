package contentkey

import "sync"

// generation is half the number of values in a Cache.
const generation = 8192

// A Cache keeps the keys that were used last in memory. The zero Cache is ready for use, also concurrently.
type Cache[K comparable, V any] struct {
	mu          sync.Mutex
	recent, old map[K]V
}

// Get returns the value of a name.
func (c *Cache[K, V]) Get(name K) (V, bool) {
	c.mu.Lock()
	v, recent := c.recent[name]
	former, old := c.old[name]
	c.mu.Unlock()
	if !recent && old {
		c.Put(name, former)
		return former, true
	}
	return v, recent
}

// Put gives a name a value.
func (c *Cache[K, V]) Put(name K, v V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.recent == nil || len(c.recent) >= generation {
		c.recent, c.old = map[K]V{}, c.recent
	}
	c.recent[name] = v
}
