package cache

import (
	"context"
	"io"

	"weir/internal/transport/spool"
	"weir/internal/transport/web"
)

// A bodyWriter copies a body from upstream into the cache's memory. It charges memory to the budget
// before it is allocated, bounds the size of the object, and resets the flight's idle time. The
// flight's goroutine uses it.
type bodyWriter struct {
	f    *flight
	w    *spool.Writer
	blob *blob // with the flight's reference
	max  int64
}

// The Slab allocates memory in classes that are at most a quarter larger than requested, and never
// smaller than smallest.
const smallest = 1 << 10

func charge(n int64) int64 { return max(n+n/4, smallest) }

// writerFor reserves room for a body from upstream.
func (f *flight) writerFor(b web.Body) (*bodyWriter, error) {
	shared, ok := b.(*web.Shared)
	if !ok {
		return f.newBodyWriter(b.Len())
	}
	if !f.c.reserveFor(f.group, shared.Cost) {
		return nil, ErrNoRoom
	}
	return f.startBody(0, shared.Cost), nil
}

// newBodyWriter reserves room for a body of the given size in bytes, -1 if it is not known yet.
func (f *flight) newBodyWriter(size int64) (*bodyWriter, error) {
	n := int64(0)
	if size > 0 {
		n = charge(min(size, largestPiece))
		if !f.c.reserveFor(f.group, n) {
			return nil, ErrNoRoom
		}
	}
	in := f.startBody(max(size, 0), n)
	if size >= 0 {
		in.w.SetLen(size)
	}
	return in, nil
}

// startBody returns a writer with memory for room bytes. The budget has been charged for it.
func (f *flight) startBody(room, charged int64) *bodyWriter {
	in := &bodyWriter{f: f, blob: &blob{budget: &f.c.budget}, max: f.c.opts.MaxObject}
	in.w, in.blob.Buffer = f.c.opts.Slab.NewStandby(room) // most objects have few viewers
	in.blob.refs.Start(1)
	in.blob.charged.Store(charged)
	return in
}

// take reads the whole body. Without an error it is complete.
func (in *bodyWriter) take(ctx context.Context, b web.Body) error {
	if shared, ok := b.(*web.Shared); ok {
		for _, p := range shared.Pieces {
			in.w.Adopt(p)
		}
		return in.w.Complete()
	}
	if _, err := web.Copy(ctx, in, b, 0); err != nil {
		return err
	}
	if err := in.w.Complete(); err != nil {
		return err
	}
	in.trim()
	return nil
}

func (in *bodyWriter) abort(err error) { in.w.Abort(err) }

// Write implements [io.Writer].
func (in *bodyWriter) Write(p []byte) (int, error) {
	done := 0
	for done < len(p) {
		n, err := in.room()
		if err != nil {
			return done, err
		}
		piece := p[done:min(len(p), done+int(n))]
		if _, err := in.w.Write(piece); err != nil {
			return done, err
		}
		done += len(piece)
		in.f.progressed()
	}
	return done, nil
}

// ReadFrom implements [io.ReaderFrom]: bytes go from r straight to their place.
func (in *bodyWriter) ReadFrom(r io.Reader) (int64, error) {
	if _, err := in.room(); err != nil { // before the Writer's first piece
		return 0, err
	}
	return in.w.ReadFrom(&metered{in, r})
}

// metered is what the Writer reads from. If no memory is left it reads one byte, to learn whether
// the body goes on: only then more memory is charged.
type metered struct {
	in *bodyWriter
	r  io.Reader
}

// Read implements [io.Reader].
func (m *metered) Read(p []byte) (int, error) {
	in := m.in
	left := in.max - in.w.Written()
	full := left <= 0 || in.blob.Cost() == in.w.Written()
	if full {
		left = 1
	}
	n, err := m.r.Read(p[:min(int64(len(p)), left)])
	if n > 0 {
		in.f.progressed()
		if full {
			if _, e := in.room(); e != nil {
				return 0, e
			}
		}
	}
	return n, err
}

// Sizes of the pieces in which a Buffer grows; see spool.Writer.
const (
	firstPiece   = 16 << 10
	growingPiece = 1 << 20
	largestPiece = 8 << 20
)

// room returns how many bytes, at least one, can be written now, within what is charged and the
// maximum size of an object.
func (in *bodyWriter) room() (int64, error) {
	written, cost := in.w.Written(), in.blob.Cost()
	in.trim()
	if written >= in.max {
		return 0, ErrTooLarge
	}
	if free := cost - written; free > 0 {
		return min(free, in.max-written), nil
	}
	next := min(max(firstPiece, written/4), growingPiece)
	if left := in.blob.Len() - written; left > 0 {
		next = min(left, largestPiece)
	}
	if !in.f.c.reserveFor(in.f.group, charge(next)) {
		return 0, ErrNoRoom
	}
	in.blob.charged.Add(charge(next))
	return min(next, in.max-written), nil
}

// trim gives back what was charged but not used.
func (in *bodyWriter) trim() {
	if spare := in.blob.charged.Load() - in.blob.Cost(); spare > 0 {
		in.blob.charged.Add(-spare)
		in.blob.budget.give(spare)
	}
}
