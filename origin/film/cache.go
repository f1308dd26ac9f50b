package film

import (
	"container/list"
	"context"
	"sync"
	"time"
)

const (
	cacheBytes  = 64 << 20
	maxLoads    = 256 // at once
	loadTimeout = time.Minute
)

// A cache keeps heads and pages of manifests, and playlists: what was used least recently goes first. Concurrent
// requests for one thing share one load. The zero value is ready for use.
type cache struct {
	mu     sync.Mutex // guards what follows, and the places of the items
	items  map[string]*item
	recent list.List // of loaded items, the latest first
	bytes  int64
	loads  int
}

type item struct {
	key   string
	done  chan struct{} // closed when what follows is set
	value any
	bytes int64
	err   error
	place *list.Element
}

// cached returns what load returns, with the bytes of memory that this takes. Errors are not kept.
func cached[T any](ctx context.Context, c *cache, key string, load func(context.Context) (T, int64, error)) (value T, err error) {
	it, first := c.find(key)
	if it == nil {
		return value, errBusy
	}
	if first {
		go func() { // detached: the first caller may leave
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), loadTimeout)
			defer cancel()
			it.value, it.bytes, it.err = load(ctx)
			c.settle(it)
		}()
	}
	select {
	case <-it.done:
		return it.value.(T), it.err
	case <-ctx.Done():
		return value, context.Cause(ctx)
	}
}

// find returns the item of a key; nil: too many are being loaded. first: the caller has to load it.
func (c *cache) find(key string) (it *item, first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if it := c.items[key]; it != nil {
		if it.place != nil {
			c.recent.MoveToFront(it.place)
		}
		return it, false
	}
	if c.loads >= maxLoads {
		return nil, false
	}
	if c.items == nil {
		c.items = map[string]*item{}
	}
	it = &item{key: key, done: make(chan struct{})}
	c.items[key] = it
	c.loads++
	return it, true
}

func (c *cache) settle(it *item) {
	defer close(it.done)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loads--
	if it.err != nil {
		delete(c.items, it.key)
		return
	}
	it.bytes += 512
	it.place, c.bytes = c.recent.PushFront(it), c.bytes+it.bytes
	for c.bytes > cacheBytes && c.recent.Len() > 1 {
		old := c.recent.Remove(c.recent.Back()).(*item)
		delete(c.items, old.key)
		c.bytes -= old.bytes
	}
}
