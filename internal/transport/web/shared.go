package web

import "io"

// A Shared is a complete [Body] whose bytes never change and belong to the garbage collector. So any part of the
// process may keep them without a copy, also after Close.
type Shared struct {
	Body
	Pieces [][]byte
	Cost   int64 // bytes of memory that the pieces keep from being freed
}

// NewShared returns the Shared of pieces in a row.
func NewShared(cost int64, pieces ...[]byte) *Shared {
	return &Shared{Body: Joined(pieces...), Pieces: pieces, Cost: cost}
}

// A Sharer is a [Body] that may be able to share its bytes.
type Sharer interface {
	// Share returns the n bytes from off on. It returns nil if they have not all arrived, or cannot be shared.
	Share(off, n int64) *Shared
}

// Share returns all bytes of b; nil: they have to be copied. It does not close b.
func Share(b Body) *Shared {
	s, ok := b.(Sharer)
	if !ok || b.Len() < 0 {
		return nil
	}
	return s.Share(0, b.Len())
}

// Share implements [Sharer].
func (b bytesBody) Share(off, n int64) *Shared {
	if off+n > b.Len() {
		return nil
	}
	return NewShared(int64(cap(b)), b[off:off+n])
}

// Share implements [Sharer].
func (s *section) Share(off, n int64) *Shared {
	whole, ok := s.b.(Sharer)
	if !ok || off+n > s.n {
		return nil
	}
	return whole.Share(s.off+off, n)
}

// A SharedReader is the body of a request from this process, whose bytes may be kept like those of a [Shared].
type SharedReader interface {
	io.Reader
	// ReadShared is Read without a copy. It returns either bytes or an error.
	ReadShared() ([]byte, error)
}
