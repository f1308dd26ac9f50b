package spool

import (
	"errors"
	"fmt"
	"io"

	"weir/internal/transport/web"
)

// ErrLength says that a payload ended at another length than was announced.
var ErrLength = errors.New("payload length differs from the length announced")

var errEnded = errors.New("write to a payload that has ended")

// A Writer is the writing side of a payload, held by one goroutine. It ends
// with exactly one effective Complete or Abort; later calls do nothing.
type Writer struct {
	b       *Buffer
	written int64
	done    bool
	heap    bool // its memory is not to be sendable
}

// New returns the two sides of a new payload. Hint is its expected length in
// bytes, 0 if unknown: a right hint puts it into one piece of memory. The
// Buffer comes with one reference, the caller's; the Writer holds another
// until it ends.
func (s *Slab) New(hint int64) (*Writer, *Buffer) { return s.begin(hint, false) }

// NewScratch is New for a payload that is soon copied and closed. It lies in the Go heap, whose
// pages are used again, while sendable memory takes new pages from the kernel each time.
func (s *Slab) NewScratch(hint int64) (*Writer, *Buffer) { return s.begin(hint, true) }

// NewStandby is New for a payload that may well have few readers. Until it has been sent [CopiedSends] times,
// [Buffer.File] declines, and it leaves its pages to the next payload.
func (s *Slab) NewStandby(hint int64) (*Writer, *Buffer) {
	w, b := s.New(hint)
	b.status.set(onStandby)
	return w, b
}

func (s *Slab) begin(hint int64, heap bool) (*Writer, *Buffer) {
	b := &Buffer{slab: s}
	b.refs.Start(2)
	b.length.Store(-1)
	b.chunks.Store(new([]chunk))
	w := &Writer{b: b, heap: heap}
	if hint > 0 {
		w.grow(int(min(hint, maxPooled)))
	}
	return w, b
}

// NewBuffer returns a complete Buffer that holds a copy of p.
func (s *Slab) NewBuffer(p []byte) *Buffer {
	w, b := s.New(int64(len(p)))
	_, _ = w.Write(p) // a Writer that has not ended cannot fail
	_ = w.Complete()
	return b
}

// SetLen announces the length of the whole payload in bytes. Complete fails if
// it ends at another.
func (w *Writer) SetLen(n int64) { w.b.length.Store(n) }

// Written returns how many bytes were stored so far, released or not.
func (w *Writer) Written() int64 { return w.written }

// Append stores p without releasing it.
func (w *Writer) Append(p []byte) {
	for len(p) > 0 {
		free := w.free()
		if len(free) == 0 {
			free = w.grow(w.nextSize())
		}
		n := copy(free, p)
		w.written += int64(n)
		p = p[n:]
	}
}

// Release makes the first n bytes readable; less than is already readable
// changes nothing.
func (w *Writer) Release(n int64) {
	if n > w.written {
		panic("BUG: spool: release of bytes that were not written")
	}
	if n > w.b.released.Load() {
		w.b.released.Store(n)
		w.b.notify()
	}
}

// Write stores and releases p. It fails only after the end.
func (w *Writer) Write(p []byte) (int, error) {
	if w.done {
		return 0, errEnded
	}
	w.Append(p)
	w.Release(w.written)
	return len(p), nil
}

// ReadFrom stores and releases what r yields, straight into the Buffer's
// memory, until io.EOF. It implements [io.ReaderFrom].
func (w *Writer) ReadFrom(r io.Reader) (int64, error) {
	if w.done {
		return 0, errEnded
	}
	start := w.written
	if len(*w.b.chunks.Load()) == 0 {
		w.grow(w.nextSize())
	}
	for {
		var err error
		if free := w.free(); len(free) > 0 {
			var n int
			n, err = r.Read(free)
			w.written += int64(n)
		} else {
			// The memory is full, perhaps exactly at the payload's end: asking
			// for one byte first spares a chunk that would stay empty.
			var probe [1]byte
			var n int
			n, err = r.Read(probe[:])
			w.Append(probe[:n])
		}
		w.Release(w.written)
		switch {
		case err == io.EOF:
			return w.written - start, nil
		case err != nil:
			return w.written - start, err
		}
	}
}

// free returns the unwritten rest of the last chunk.
func (w *Writer) free() []byte {
	cs := *w.b.chunks.Load()
	if len(cs) == 0 {
		return nil
	}
	last := &cs[len(cs)-1]
	return last.data[w.written-last.start:]
}

// nextSize returns how large the next chunk should be: what is still to come
// where that is known, else a quarter of what is there, within bounds, for
// little slack in few pieces.
func (w *Writer) nextSize() int {
	if left := w.b.length.Load() - w.written; left > 0 {
		return int(min(left, maxPooled))
	}
	return int(min(max(firstGrow, w.written/4), maxGrow))
}

func (w *Writer) grow(size int) []byte {
	mem := w.b.slab.get(size, w.heap)
	mem = mem[:cap(mem)]
	old := *w.b.chunks.Load()
	next := make([]chunk, len(old)+1)
	copy(next, old)
	next[len(old)] = chunk{start: w.written, data: mem}
	w.b.chunks.Store(&next)
	return mem
}

// Complete releases everything and ends the payload. If another length was
// announced it aborts instead and returns [ErrLength].
func (w *Writer) Complete() error {
	if w.done {
		return w.b.Err()
	}
	if want := w.b.length.Load(); want >= 0 && want != w.written {
		err := fmt.Errorf("%w: %d bytes of %d", ErrLength, w.written, want)
		w.Abort(err)
		return err
	}
	w.CompleteAt(w.written)
	return nil
}

// CompleteAt ends the payload at its first n bytes, which are all that anybody will ever see of
// it; what was stored behind them, and never released, is as if it had not come.
func (w *Writer) CompleteAt(n int64) {
	if w.done {
		return
	}
	if n > w.written || n < w.b.released.Load() {
		panic("BUG: spool: end before what was released, or behind what was written")
	}
	w.done = true
	w.b.length.Store(n)
	w.b.released.Store(n)
	w.b.status.end(web.Complete)
	w.b.notify()
	w.b.Close()
}

// Abort ends the payload before its end, for the reason err. What was released
// stays readable.
func (w *Writer) Abort(err error) {
	if w.done {
		return
	}
	w.done = true
	w.b.mu.Lock()
	w.b.opened().err = err
	w.b.mu.Unlock()
	w.b.status.end(web.Aborted)
	w.b.notify()
	w.b.Close()
}
