package seglog

import (
	"sync"

	"weir/internal/base/lru"
	"weir/internal/storage/disk"
)

// handles keeps a few files open for reading. A file stays open until its last reader is done.
type handles struct {
	max int

	mu     sync.Mutex
	open   *lru.List[uint64, *handle] // guarded by mu
	closed bool                       // guarded by mu
}

type handle struct {
	f    disk.File
	id   uint64
	refs int  // number of readers
	gone bool // no longer in open: the last reader closes it
}

// get returns the open file id; open is called, without the lock, if it is not open.
func (h *handles) get(id uint64, open func() (disk.File, error)) (*handle, error) {
	if x, err := h.lookup(id); x != nil || err != nil {
		return x, err
	}
	f, err := open()
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	if x, ok := h.open.Get(id); ok && !h.closed { // another goroutine was faster
		x.refs++
		h.mu.Unlock()
		_ = f.Close()
		return x, nil
	}
	x := &handle{f: f, id: id, refs: 1, gone: h.closed}
	if !h.closed {
		h.open.Add(id, x)
	}
	idle := h.evict()
	h.mu.Unlock()
	closeAll(idle)
	return x, nil
}

func (h *handles) lookup(id uint64) (*handle, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil, ErrClosed
	}
	x, ok := h.open.Get(id)
	if ok {
		x.refs++
	}
	return x, nil
}

// put is called when a reader is done.
func (h *handles) put(x *handle) {
	h.mu.Lock()
	x.refs--
	idle := h.evict()
	if x.gone && x.refs == 0 {
		idle = append(idle, x)
	}
	h.mu.Unlock()
	closeAll(idle)
}

// evict removes the files beyond max without readers, the least recently used first. The caller
// holds h.mu, and closes them without it.
func (h *handles) evict() (idle []*handle) {
	if h.open.Len() <= h.max {
		return nil
	}
	for _, x := range h.open.Values() {
		if x.refs == 0 && h.open.Len() > h.max {
			h.open.Remove(x.id)
			idle = append(idle, x)
		}
	}
	return idle
}

// drop forgets a file.
func (h *handles) drop(id uint64) {
	h.mu.Lock()
	x, _ := h.open.Peek(id)
	idle := h.out(x)
	h.mu.Unlock()
	closeAll(idle)
}

// out removes a file and returns it if it can be closed now. The caller holds h.mu.
func (h *handles) out(x *handle) []*handle {
	if x == nil {
		return nil
	}
	h.open.Remove(x.id)
	x.gone = true
	if x.refs > 0 {
		return nil
	}
	return []*handle{x}
}

func (h *handles) close() {
	h.mu.Lock()
	h.closed = true
	var idle []*handle
	for _, x := range h.open.Values() {
		idle = append(idle, h.out(x)...)
	}
	h.mu.Unlock()
	closeAll(idle)
}

// closeAll closes files that were only read: there is nothing to lose in an error.
func closeAll(hs []*handle) {
	for _, x := range hs {
		_ = x.f.Close()
	}
}
