package spool

import (
	"sync"
	"sync/atomic"

	"weir/internal/transport/web"
)

// A chunk is one piece of a Buffer's memory. start never changes, nor do data's bytes up to the
// released offset.
type chunk struct {
	start int64
	data  []byte // all its room: the Buffer knows how much of it is written
}

func (c *chunk) end() int64 { return c.start + int64(len(c.data)) }

// A Buffer is the readable side of a payload. It is a [web.Body]; View and Len take no lock.
// Readers hold a reference, which Close gives up.
type Buffer struct {
	slab     *Slab
	refs     Refs
	status   status       // its state is set after released
	uses     atomic.Int32 // calls of File on standby, and reads from its start while it is scattered
	released atomic.Int64 // bytes from here on are invisible
	length   atomic.Int64 // announced or final length; -1: unknown
	chunks   atomic.Pointer[[]chunk]

	mu   sync.Mutex
	open *opened // guarded by mu; nil: there are no watchers, and it was not aborted
}

// opened has the fields that only an incomplete payload needs: complete ones are many, and live
// long.
type opened struct {
	err      error      // why it was aborted
	watchers []*watcher // wait for more bytes
}

// opened returns b.open, which it makes. The caller holds b.mu.
func (b *Buffer) opened() *opened {
	if b.open == nil {
		b.open = &opened{}
	}
	return b.open
}

type watcher struct {
	off  int64
	wake func()
	i    int // its place in opened.watchers; -1 once it is no longer there
}

// Len implements [web.Body].
func (b *Buffer) Len() int64 { return b.length.Load() }

// Size returns how many bytes are readable now.
func (b *Buffer) Size() int64 { return b.released.Load() }

// Cost returns how many bytes of memory the Buffer holds now, slack included.
func (b *Buffer) Cost() int64 {
	n := int64(0)
	for _, c := range *b.chunks.Load() {
		n += int64(len(c.data))
	}
	return n
}

// State returns how far the payload is.
func (b *Buffer) State() web.State { return b.status.state() }

// Err returns why the payload was aborted, nil if it was not.
func (b *Buffer) Err() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open == nil {
		return nil
	}
	return b.open.err
}

// View implements [web.Body].
func (b *Buffer) View(off int64) ([]byte, web.State) {
	// The state first: once it is final released does not change.
	st := b.status.state()
	rel := b.released.Load()
	if off >= rel {
		return nil, st
	}
	if off == 0 && st == web.Complete && b.status.has(scattered) {
		b.countRead()
	}
	cs := *b.chunks.Load()
	for i := range cs {
		if c := &cs[i]; off < c.end() {
			return c.data[off-c.start : min(rel, c.end())-c.start : min(rel, c.end())-c.start], st
		}
	}
	panic("BUG: spool: released bytes without memory")
}

// CopiedSends is how often each piece of a payload from [Slab.NewStandby] is copied to sockets before they get its pages.
// So few copies cost less than new pages for the next payload.
const CopiedSends = 6

// File implements [web.Body].
func (b *Buffer) File(off int64) (fd uintptr, pos, n int64, ok bool) {
	if b.slab.sent == nil {
		return 0, 0, 0, false
	}
	p, _ := b.View(off)
	if len(p) == 0 {
		return 0, 0, 0, false
	}
	pos = b.slab.sent.offset(p)
	if pos < 0 {
		return 0, 0, 0, false
	}
	if b.status.has(onStandby) { // a store at each call would slow readers on other processors
		uses := b.uses.Add(1)
		if uses <= CopiedSends*int32(len(*b.chunks.Load())) {
			return 0, 0, 0, false
		}
		b.status.clear(onStandby)
	}
	return uintptr(b.slab.sent.fd), pos, int64(len(p)), true
}

// Watch implements [web.Body].
func (b *Buffer) Watch(off int64, wake func()) (stop func()) {
	b.mu.Lock()
	if off < b.released.Load() || b.status.state() != web.Open {
		b.mu.Unlock()
		wake()
		return func() {}
	}
	o := b.opened()
	w := &watcher{off, wake, len(o.watchers)}
	o.watchers = append(o.watchers, w)
	b.mu.Unlock()
	return func() { b.unwatch(w) }
}

func (b *Buffer) unwatch(w *watcher) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if w.i < 0 {
		return
	}
	o := b.open
	last := len(o.watchers) - 1
	o.watchers[w.i] = o.watchers[last]
	o.watchers[w.i].i = w.i
	o.watchers[last] = nil
	o.watchers = o.watchers[:last]
	w.i = -1
}

// notify wakes the watchers for which there is something new. Released and state are stored before
// it takes the lock, and Watch reads them under it: none is missed.
func (b *Buffer) notify() {
	b.mu.Lock()
	o := b.open
	if o == nil || len(o.watchers) == 0 {
		b.mu.Unlock()
		return
	}
	rel, final := b.released.Load(), b.status.state() != web.Open
	var due []*watcher
	keep := o.watchers[:0]
	for _, w := range o.watchers {
		if final || w.off < rel {
			w.i = -1
			due = append(due, w)
		} else {
			w.i = len(keep)
			keep = append(keep, w)
		}
	}
	clear(o.watchers[len(keep):])
	o.watchers = keep
	if b.status.state() == web.Complete {
		b.open = nil
	}
	b.mu.Unlock()
	for _, w := range due {
		w.wake()
	}
}

// TryRef adds a reference, unless the last is gone.
func (b *Buffer) TryRef() bool { return b.refs.Try() }

// Close implements [web.Body]: it gives up a reference. With the last one the memory is freed.
func (b *Buffer) Close() {
	if !b.refs.Drop() {
		return
	}
	for _, c := range *b.chunks.Swap(new([]chunk)) {
		if b.status.has(shared) && !b.slab.inFile(c.data) {
			b.slab.forget(c.data)
		} else {
			b.slab.put(c.data, b.status.has(onStandby))
		}
	}
}
