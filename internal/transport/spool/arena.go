package spool

// An Arena lends one goroutine memory of a [Slab] for a piece of work, and takes all of it back at once. That spares
// the garbage collector buffers of a segment's size. A nil Arena allocates, and takes nothing back.
type Arena struct {
	slab *Slab
	lent [][]byte
}

// NewArena returns an Arena whose memory lies in the Go heap.
func (s *Slab) NewArena() *Arena { return &Arena{slab: s} }

// Get returns an empty slice with room for n bytes, which is valid until Free.
func (a *Arena) Get(n int) []byte {
	if a == nil {
		return make([]byte, 0, n)
	}
	b := a.slab.get(n, true)
	a.lent = append(a.lent, b)
	return b
}

// Free takes back all that Get has returned.
func (a *Arena) Free() {
	if a == nil {
		return
	}
	for _, b := range a.lent {
		a.slab.put(b, true)
	}
	a.lent = nil
}
