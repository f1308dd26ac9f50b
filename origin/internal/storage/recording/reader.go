package recording

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"weir/internal/base/lru"
	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/origin/internal/response"
)

const (
	readsAtOnce = 16
	admitEvery  = 5 * time.Millisecond
	admitWithin = time.Second
	maxReads    = 1024 // that are under way or wait for their turn
)

// ErrBusy is the error where too many read from disk.
var ErrBusy = response.Errorf(http.StatusServiceUnavailable, "busy", "too many viewers of what is on disk for the memory there is (store.memory)")

// A Source has media on disk: a [Recorder], or the log files of a finished programme.
type Source interface {
	ReadBody(ref seglog.Ref, w io.Writer) error
}

// A Reader reads segments back from disk. Concurrent requests for one share a single read (singleflight), and
// it is cached as far as there is room. All that is read has a share of the origin's memory, so that live has
// the rest. Viewers, who may be slow, hold at most half of that share.
type Reader struct {
	slab  *spool.Slab // of these alone
	m     *Metrics
	limit int64         // bytes cached
	most  int64         // bytes of all that a caller holds
	slots chan struct{} // reads at once

	mu     sync.Mutex // guards what follows
	all    map[readKey]*read
	used   *lru.List[readKey, *read] // those that are cached
	size   int64
	coming int64 // bytes of those that are being read
	closed bool
}

type readKey struct {
	from Source
	ref  seglog.Ref
}

// A read is one segment: on its way, or there.
type read struct {
	done chan struct{} // closed when buf or err is set
	buf  *spool.Buffer // with a reference of its own
	err  error
	used time.Time // when it was requested last; guarded by the Reader's mu
}

// NewReader returns a Reader for an origin that has so many bytes of memory.
func NewReader(slab *spool.Slab, memory int64, m *Metrics) *Reader {
	return &Reader{
		slab: slab.Apart(), m: m, limit: memory / 16, most: memory / 4,
		slots: make(chan struct{}, readsAtOnce), all: map[readKey]*read{}, used: lru.New[readKey, *read](),
	}
}

// InUse returns the bytes of memory that segments take.
func (c *Reader) InUse() int64 { return c.slab.InUse() }

// get returns the media at ref with a reference for the caller. It waits for the disk.
func (c *Reader) get(ctx context.Context, from Source, ref seglog.Ref) (*spool.Buffer, error) {
	key := readKey{from, ref}
	for {
		c.mu.Lock()
		r := c.all[key]
		if r == nil && len(c.all)-c.used.Len() >= maxReads {
			c.mu.Unlock()
			return nil, ErrBusy
		}
		if r == nil {
			r = &read{done: make(chan struct{})}
			c.all[key] = r
			go c.read(key, r) // detached: the first caller may leave
		}
		c.mu.Unlock()
		select {
		case <-r.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		if r.err != nil {
			return nil, r.err
		}
		c.touch(key)
		if r.buf.TryRef() {
			return r.buf, nil
		}
		// It was evicted in between: once more.
	}
}

// cached is get for media that are in memory. It returns nil for others.
func (c *Reader) cached(key readKey) *spool.Buffer {
	c.touch(key)
	c.mu.Lock()
	defer c.mu.Unlock()
	if r, ok := c.used.Peek(key); ok && r.buf.TryRef() {
		return r.buf
	}
	return nil
}

func (c *Reader) read(key readKey, r *read) {
	deadline := time.Now().Add(admitWithin) // from now, or the waits of a queue would add up
	c.slots <- struct{}{}
	r.err = c.admit(key.ref.Size, deadline)
	if r.err == nil {
		r.buf, r.err = Load(c.slab, key.from, key.ref)
		c.mu.Lock()
		c.coming -= key.ref.Size
		c.mu.Unlock()
	}
	<-c.slots
	c.m.reads.WithLabelValues(resultOf(r.err)).Inc()
	c.mu.Lock()
	var gone []*spool.Buffer
	switch {
	case r.err != nil:
		delete(c.all, key)
	case c.closed:
		delete(c.all, key)
		gone = append(gone, r.buf)
	default:
		c.used.Add(key, r)
		c.size += r.buf.Cost()
		r.used = time.Now()
	}
	gone = append(gone, c.shrink(c.limit)...)
	c.mu.Unlock()
	for _, buf := range gone { // before anybody goes on: memory is what they share
		buf.Close()
	}
	close(r.done)
}

// admit makes room for a segment, or returns [ErrBusy]. It waits a moment for other reads, which may hold the room:
// viewers who join live channels together read from disk too.
func (c *Reader) admit(size int64, deadline time.Time) error {
	for !c.reserve(size) {
		if !time.Now().Before(deadline) {
			return ErrBusy
		}
		time.Sleep(admitEvery)
	}
	return nil
}

// reserve reports whether it has made room for a segment. One alone always has room.
func (c *Reader) reserve(size int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.slab.InUse()+c.coming > 0 && c.slab.InUse()+c.coming+size > c.most {
		if c.used.Len() == 0 {
			return false
		}
		c.evict().Close()
	}
	c.coming += size
	return true
}

// resultOf is the metric label of a read.
func resultOf(err error) string {
	switch {
	case errors.Is(err, ErrBusy):
		return "busy"
	case err == nil:
		return "ok"
	case errors.Is(err, seglog.ErrDamaged):
		return "damaged"
	case errors.Is(err, seglog.ErrGone):
		return "gone"
	}
	return "error"
}

// touch notes that a segment was used.
func (c *Reader) touch(key readKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r, ok := c.used.Get(key); ok {
		r.used = time.Now()
	}
}

// shrink evicts the least recently used segments until the rest fits; the newest stays.
func (c *Reader) shrink(limit int64) (gone []*spool.Buffer) {
	for c.used.Len() > 0 && c.size > limit && (limit == 0 || c.used.Len() > 1) {
		gone = append(gone, c.evict())
	}
	return gone
}

// evict removes the least recently used segment, and returns the reference to it.
func (c *Reader) evict() *spool.Buffer {
	key, r, _ := c.used.RemoveOldest()
	delete(c.all, key)
	c.size -= r.buf.Cost()
	return r.buf
}

// cachedFor is how long a segment stays cached after its last request. The kernel's page cache has it for longer.
const cachedFor = 10 * time.Second

// Trim evicts the segments that are no longer requested. short: memory is scarce, so it evicts all.
func (c *Reader) Trim(now time.Time, short bool) {
	var gone []*spool.Buffer
	c.mu.Lock()
	for {
		_, oldest, ok := c.used.GetOldest()
		if !ok || !short && now.Sub(oldest.used) <= cachedFor {
			break
		}
		gone = append(gone, c.evict())
	}
	c.mu.Unlock()
	for _, buf := range gone {
		buf.Close()
	}
}

// Close releases what is cached.
func (c *Reader) Close() {
	c.mu.Lock()
	c.closed = true
	gone := c.shrink(0)
	c.mu.Unlock()
	for _, buf := range gone {
		buf.Close()
	}
}

// Load reads the media at ref into memory. They are whole and what was written, or there is an error.
func Load(slab *spool.Slab, from Source, ref seglog.Ref) (*spool.Buffer, error) {
	w, buf := slab.New(ref.Size)
	w.SetLen(ref.Size)
	err := from.ReadBody(ref, w)
	if err == nil {
		err = w.Complete()
	}
	if err != nil {
		w.Abort(err)
		buf.Close()
		return nil, err
	}
	return buf, nil
}
