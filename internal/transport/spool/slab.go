package spool

import (
	"math/bits"
	"sync"
	"sync/atomic"
)

// Chunk sizes in bytes. A chunk of more than maxPooled is left to the garbage
// collector instead of being kept for reuse.
const (
	minChunk  = 1 << 10
	firstGrow = 16 << 10
	maxGrow   = 1 << 20
	maxPooled = 8 << 20
)

// SlabOptions configures a [Slab].
type SlabOptions struct {
	// Poison overwrites memory as it comes back, so that a test in which bytes
	// are read after their last reference went fails instead of passing by luck.
	Poison bool
	// Sendable is for how many bytes at once there should be memory that the kernel can send
	// from without a copy, for pieces of 128 KiB and more. What goes beyond it, and all of it where
	// the system has no such memory, lies in the Go heap. It is outside of what Go's own limit
	// of memory counts.
	Sendable int64
}

// A Slab hands out the memory of Buffers, takes it back and counts it. It is
// safe for concurrent use.
type Slab struct {
	poison bool
	inUse  atomic.Int64
	pools  [classes]sync.Pool // of *[]byte with exactly the class's capacity
	sent   *pool              // for large pieces; nil: there is none
}

// leastSent is the smallest piece that is worth sending without a copy, in bytes.
const leastSent = 128 << 10

// NewSlab returns a Slab.
func NewSlab(o SlabOptions) *Slab {
	s := &Slab{poison: o.Poison}
	if o.Sendable > 0 {
		s.sent, _ = newPool(o.Sendable) // without it all is copied
	}
	return s
}

// Apart returns an empty Slab of the same memory, which counts for itself.
func (s *Slab) Apart() *Slab { return &Slab{poison: s.poison, sent: s.sent} }

// Outside returns how many bytes of its memory, and of that of Slabs Apart, are not in the Go heap.
func (s *Slab) Outside() int64 {
	if s.sent == nil {
		return 0
	}
	return s.sent.used.Load()
}

// Sends reports whether the kernel can send from its memory without a copy.
func (s *Slab) Sends() bool { return s.sent != nil }

// InUse returns how many bytes Buffers of this Slab hold now, used or spare.
func (s *Slab) InUse() int64 { return s.inUse.Load() }

// inFile reports whether b is memory that the kernel can send from.
func (s *Slab) inFile(b []byte) bool { return s.sent != nil && s.sent.offset(b) >= 0 }

// get returns an empty slice with room for at least n bytes. heap: it is not to be sendable.
func (s *Slab) get(n int, heap bool) []byte {
	c, size := class(n)
	s.inUse.Add(int64(size))
	if s.sent != nil && !heap && size >= leastSent && c < classes {
		if b := s.sent.get(c, size); b != nil {
			return b
		}
	}
	if c < classes {
		if p, _ := s.pools[c].Get().(*[]byte); p != nil {
			return (*p)[:0]
		}
	}
	return make([]byte, 0, size)
}

// put takes back what get returned. reuse: its pages, if they are sendable, are in no socket and worth keeping.
func (s *Slab) put(b []byte, reuse bool) {
	b = b[:cap(b)]
	s.inUse.Add(-int64(len(b)))
	inFile := s.inFile(b)
	if inFile && !reuse {
		c, _ := class(len(b))
		s.sent.put(c, b)
		return
	}
	if s.poison {
		for i := range b {
			b[i] = 0xDB
		}
	}
	if inFile {
		s.sent.keep(b)
	} else if c, size := class(len(b)); c < classes && size == len(b) {
		s.pools[c].Put(&b)
	}
}

// forget stops counting memory that is left to the garbage collector.
func (s *Slab) forget(b []byte) { s.inUse.Add(-int64(len(b))) }

// classes is the number of sizes kept for reuse: four to each doubling from
// minChunk to maxPooled, so that at most a fifth of a chunk is slack.
const classes = (23-10)*4 + 1

// class returns the number and size of the smallest class that holds n bytes;
// above the largest class the number is classes and the size is n.
func class(n int) (c, size int) {
	if n <= minChunk {
		return 0, minChunk
	}
	if n > maxPooled {
		return classes, n
	}
	top := bits.Len(uint(n-1)) - 1 // 1<<top <= n-1 < 2<<top
	step := 1 << (top - 2)
	quarter := (n - 1 - 1<<top) / step // 0..3
	return (top-10)*4 + quarter + 1, 1<<top + (quarter+1)*step
}
