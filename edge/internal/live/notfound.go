package live

import (
	"sync"
	"sync/atomic"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// notFoundKeys remembers for which objects the cache may hold a 404. It is removed when a playlist
// lists the object.
type notFoundKeys struct {
	n    atomic.Int64
	mu   sync.Mutex // guards keys
	keys map[string]struct{}
}

const maxNotFoundKeys = 4096

func (m *notFoundKeys) add(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.keys == nil {
		m.keys = map[string]struct{}{}
	}
	for any := range m.keys {
		if len(m.keys) < maxNotFoundKeys {
			break
		}
		delete(m.keys, any)
	}
	m.keys[key] = struct{}{}
	m.n.Store(int64(len(m.keys)))
}

// take removes key and reports whether it was there.
func (m *notFoundKeys) take(key string) bool {
	if m.n.Load() == 0 {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	_, ok := m.keys[key]
	delete(m.keys, key)
	m.n.Store(int64(len(m.keys)))
	return ok
}

// DropStale404 removes a cached 404 for an object when a peer's request says that a playlist lists
// it.
func (a *Stage) DropStale404(req *web.Request, q *request.Target) {
	if a.Playlists != nil && req.Header.Get(request.ListedField) != "" {
		a.drop404(q.Key)
	}
}

func (a *Stage) drop404(key string) {
	if a.notFound.take(key) {
		a.opts.Cache.Evict(key)
	}
}
