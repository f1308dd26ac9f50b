package slicing

import (
	"sync"
	"time"

	"weir/cache"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// openSlices are the slices that viewers are reading. The cache may evict one meanwhile, although that frees nothing.
// Further viewers then find it here, and do not fetch a second copy.
type openSlices struct {
	cache request.Cache

	mu    sync.Mutex // guards byKey, and the users of each slice
	byKey map[string]*openSlice
}

type openSlice struct {
	key    string
	object *cache.Object
	era    uint64 // of the cache's purges when it was requested
	users  int
}

// find returns the slice with a key for the caller to release, or nil.
func (t *openSlices) find(key string) *openSlice {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.join(key)
}

// join is find for a caller who holds t.mu.
func (t *openSlices) join(key string) *openSlice {
	s := t.byKey[key]
	if s == nil || !s.object.Fresh(time.Now()) {
		return nil
	}
	if _, stale := t.cache.Purged(key, &web.Header{}, s.era); stale {
		return nil
	}
	s.users++
	return s
}

// add takes over an object from the cache, and returns its slice for the caller to release.
func (t *openSlices) add(key string, o *cache.Object, era uint64) *openSlice {
	t.mu.Lock()
	if s := t.join(key); s != nil {
		t.mu.Unlock()
		o.Release()
		return s
	}
	defer t.mu.Unlock()
	s := &openSlice{key: key, object: o, era: era, users: 1}
	t.byKey[key] = s
	return s
}

func (t *openSlices) release(s *openSlice) {
	t.mu.Lock()
	s.users--
	last := s.users == 0
	if last && t.byKey[s.key] == s {
		delete(t.byKey, s.key)
	}
	t.mu.Unlock()
	if last {
		s.object.Release()
	}
}
