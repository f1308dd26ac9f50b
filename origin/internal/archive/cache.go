package archive

import (
	"container/list"
	"context"
	"net/http"
	"sync"
	"time"

	"weir/origin/internal/response"
)

const (
	loadsAtOnce = 16
	maxLoads    = 1024 // that are under way or wait for their turn
	itemCost    = 256  // bytes that an item takes beside its key and value
)

var errBusy = response.Errorf(http.StatusServiceUnavailable, "busy", "too many requests wait for the archive (store.s3)")

// A cache keeps listings and indexes, the least recently used first to go. Concurrent requests for a key
// share one load (singleflight).
type cache struct {
	ctx   context.Context // of loads: the first caller may leave
	limit int64
	slots chan struct{}
	loads sync.WaitGroup

	mu      sync.Mutex // guards what follows
	kept    map[string]*list.Element
	used    list.List // of *item
	bytes   int64
	flights map[string]*item
	loading int
}

type item struct {
	key   string
	asked time.Time
	done  chan struct{} // closed when what follows is set
	value any
	cost  int64
	err   error
}

func newCache(ctx context.Context, limit int64) *cache {
	return &cache{ctx: ctx, limit: limit, slots: make(chan struct{}, loadsAtOnce), kept: map[string]*list.Element{}, flights: map[string]*item{}}
}

// cached returns the value of a key if it is younger than maxAge, or else what load returns. With a maxAge of 0
// it joins no load that has begun. If the load fails, an older value is returned unless maxAge is 0.
func cached[T any](ctx context.Context, c *cache, key string, maxAge time.Duration, load func(context.Context) (value T, cost int64, err error)) (none T, err error) {
	old, flight, err := c.find(key, maxAge, func(ctx context.Context) (any, int64, error) { return load(ctx) })
	if flight != nil {
		select {
		case <-flight.done:
		case <-ctx.Done():
			return none, context.Cause(ctx)
		}
		if err = flight.err; err == nil {
			return flight.value.(T), nil
		}
	}
	if old != nil && maxAge > 0 {
		return old.value.(T), nil
	}
	return none, err
}

// find returns the item that is kept, and the load to wait for unless that item will do.
func (c *cache) find(key string, maxAge time.Duration, load func(context.Context) (any, int64, error)) (old, flight *item, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.kept[key]; e != nil {
		c.used.MoveToBack(e)
		if old = e.Value.(*item); maxAge > 0 && time.Since(old.asked) < maxAge {
			return old, nil, nil
		}
	}
	if flight = c.flights[key]; flight != nil && maxAge > 0 {
		return old, flight, nil
	}
	if err := c.ctx.Err(); err != nil {
		return old, nil, unavailable(err)
	}
	if c.loading >= maxLoads && maxAge > 0 {
		return old, nil, errBusy
	}
	flight = &item{key: key, asked: time.Now(), done: make(chan struct{})}
	c.flights[key], c.loading = flight, c.loading+1
	c.loads.Go(func() {
		c.slots <- struct{}{}
		flight.value, flight.cost, flight.err = load(c.ctx)
		<-c.slots
		c.land(flight)
	})
	return old, flight, nil
}

// land keeps what was loaded, unless a later load has begun or the key was forgotten.
func (c *cache) land(x *item) {
	defer close(x.done)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.loading--; c.flights[x.key] != x {
		return
	}
	if delete(c.flights, x.key); x.err != nil {
		return
	}
	c.drop(x.key)
	x.cost += itemCost + int64(len(x.key))
	c.kept[x.key], c.bytes = c.used.PushBack(x), c.bytes+x.cost
	for c.bytes > c.limit && c.used.Len() > 1 {
		c.drop(c.used.Front().Value.(*item).key)
	}
}

// forget has the next request for a key load it anew.
func (c *cache) forget(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.flights, key)
	c.drop(key)
}

// drop needs c.mu.
func (c *cache) drop(key string) {
	if e := c.kept[key]; e != nil {
		c.bytes -= c.used.Remove(e).(*item).cost
		delete(c.kept, key)
	}
}

// wait waits for all loads, after the cache's context has ended.
func (c *cache) wait() {
	c.mu.Lock() // a find that has not seen the end has begun its load after this
	c.flights = map[string]*item{}
	c.mu.Unlock()
	c.loads.Wait()
}
