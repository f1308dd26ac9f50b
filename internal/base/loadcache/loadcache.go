// Package loadcache keeps values that are costly to load or to compute, and drops the least recently used first.
//
// It promises that concurrent requests for a key share one load (singleflight), that errors are not kept, and that its
// values take no more memory than its limit, unless a single one is larger.
package loadcache

import (
	"container/list"
	"context"
	"errors"
	"math"
	"sync"
	"time"
)

// Errors of a load that does not start.
var (
	ErrBusy   = errors.New("too many reads are under way")
	ErrClosed = errors.New("the cache is closed")
)

// Two special values of the age that [Load] accepts.
const (
	Fresh   time.Duration = 0             // only a load that starts now will do, and MaxLoads does not refuse it
	Forever time.Duration = math.MaxInt64 // the value of a key never changes
)

// itemCost is about how many bytes an item takes beside its key and value.
const itemCost = 320

// Options configures a Cache. Bytes must be given, and 0 in the other fields means no limit.
type Options struct {
	Bytes    int64         // of memory for all values
	MaxLoads int           // that are under way or wait for their turn
	AtOnce   int           // calls of Load's function; with it, that function must not use the cache
	Timeout  time.Duration // for one such call
}

// A Cache keeps values by key. All values of one key must have the same type. It is safe for concurrent use.
type Cache struct {
	o     Options
	turns chan struct{} // a slot for each load that runs; nil: no limit
	loads sync.WaitGroup

	mu      sync.Mutex // guards what follows
	kept    map[string]*list.Element
	used    list.List // of *item, the least recently used first
	bytes   int64
	flights map[string]*item // the latest load of each key, while it is under way
	loading int
	closed  bool
}

// An item is one load, and then its result.
type item struct {
	key     string
	started time.Time
	done    chan struct{} // closed when what follows is set
	value   any
	bytes   int64
	err     error
}

// New returns an empty cache.
func New(o Options) *Cache {
	c := &Cache{o: o, kept: map[string]*list.Element{}, flights: map[string]*item{}}
	if o.AtOnce > 0 {
		c.turns = make(chan struct{}, o.AtOnce)
	}
	return c
}

// Load returns the value of a key if it is younger than maxAge, and else what load returns. If that fails, an older
// value is returned, unless maxAge is [Fresh].
//
// The load has its own goroutine, and goes on when its caller leaves. Its context has the values of ctx.
func Load[T any](ctx context.Context, c *Cache, key string, maxAge time.Duration, load func(context.Context) (value T, bytes int64, err error)) (none T, _ error) {
	old, flight, leads, err := c.find(key, maxAge)
	if leads {
		go c.run(ctx, flight, func(ctx context.Context) (any, int64, error) { return load(ctx) })
	}
	if flight != nil {
		select {
		case <-flight.done:
		case <-ctx.Done():
			return none, context.Cause(ctx)
		}
		if flight.err == nil {
			return flight.value.(T), nil
		}
		err = flight.err
	}
	if old != nil && maxAge != Fresh {
		return old.value.(T), nil
	}
	return none, err
}

// run makes a load in its turn.
func (c *Cache) run(ctx context.Context, x *item, load func(context.Context) (any, int64, error)) {
	defer c.land(x)
	if c.turns != nil {
		c.turns <- struct{}{}
		defer func() { <-c.turns }()
	}
	ctx = context.WithoutCancel(ctx)
	if c.o.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.o.Timeout)
		defer cancel()
	}
	x.value, x.bytes, x.err = load(ctx)
}

// errPanicked is the result of a computation until it has returned.
var errPanicked = errors.New("the computation has panicked")

// Compute is [Load] for a value that never changes, and that is made of what belongs to the caller, such as an open
// file. So compute runs in the caller's goroutine, and only that caller gets its error: the next one tries for itself.
func Compute[T any](ctx context.Context, c *Cache, key string, compute func() (value T, bytes int64, err error)) (none T, _ error) {
	for {
		old, flight, leads, err := c.find(key, Forever)
		switch {
		case err != nil:
			return none, err
		case old != nil:
			return old.value.(T), nil
		case leads:
			defer c.land(flight)
			flight.err = errPanicked
			value, bytes, err := compute()
			flight.value, flight.bytes = value, bytes
			flight.err = err
			return value, err
		}
		select {
		case <-flight.done:
		case <-ctx.Done():
			return none, context.Cause(ctx)
		}
		if flight.err == nil {
			return flight.value.(T), nil
		}
	}
}

// find returns the item that is kept, and the load to wait for unless that item will do. leads: the caller has to make
// that load, and to land it.
func (c *Cache) find(key string, maxAge time.Duration) (old, flight *item, leads bool, _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.kept[key]; e != nil {
		c.used.MoveToBack(e)
		old = e.Value.(*item)
		if maxAge == Forever || time.Since(old.started) < maxAge {
			return old, nil, false, nil
		}
	}
	flight = c.flights[key]
	switch {
	case c.closed:
		return old, nil, false, ErrClosed
	case maxAge == Fresh:
	case flight != nil:
		return old, flight, false, nil
	case c.o.MaxLoads > 0 && c.loading >= c.o.MaxLoads:
		return old, nil, false, ErrBusy
	}
	flight = &item{key: key, started: time.Now(), done: make(chan struct{})}
	c.flights[key] = flight
	c.loading++
	c.loads.Add(1)
	return old, flight, true, nil
}

// land ends a load. It keeps the value, unless a later load has started or the key was forgotten.
func (c *Cache) land(x *item) {
	defer c.loads.Done()
	defer close(x.done)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.loading--
	if c.flights[x.key] != x {
		return
	}
	delete(c.flights, x.key)
	if x.err != nil {
		return
	}
	c.drop(x.key)
	x.bytes += itemCost + int64(len(x.key))
	c.kept[x.key] = c.used.PushBack(x)
	c.bytes += x.bytes
	for c.bytes > c.o.Bytes && c.used.Len() > 1 {
		c.drop(c.used.Front().Value.(*item).key)
	}
}

// drop removes the value of a key. The caller holds c.mu.
func (c *Cache) drop(key string) {
	if e := c.kept[key]; e != nil {
		c.bytes -= c.used.Remove(e).(*item).bytes
		delete(c.kept, key)
	}
}

// Forget has the next request for a key load it anew, even while a load is under way.
func (c *Cache) Forget(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.flights, key)
	c.drop(key)
}

// Usage is what a cache holds.
type Usage struct {
	Values int
	Bytes  int64
	Loads  int // under way, or waiting for their turn
}

// Usage returns what the cache holds now.
func (c *Cache) Usage() Usage {
	c.mu.Lock()
	defer c.mu.Unlock()
	return Usage{Values: len(c.kept), Bytes: c.bytes, Loads: c.loading}
}

// Close refuses further loads, and waits for those that are under way.
func (c *Cache) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.loads.Wait()
}
