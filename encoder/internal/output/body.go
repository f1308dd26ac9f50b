package output

import (
	"context"
	"io"
	"sync"
	"time"
)

// A body is a file that is uploaded while it is made, to several origins, and again where an upload
// fails.
type body struct {
	mu     sync.Mutex
	pieces [][]byte
	size   int64
	ended  bool
	more   chan struct{} // closed when something was added
}

func newBody(pieces ...[]byte) *body {
	b := &body{more: make(chan struct{})}
	b.add(pieces...)
	return b
}

// add appends pieces, which must not change any more.
func (b *body) add(pieces ...[]byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, p := range pieces {
		b.pieces = append(b.pieces, p)
		b.size += int64(len(p))
	}
	close(b.more)
	b.more = make(chan struct{})
}

// end says that the file is complete.
func (b *body) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.ended {
		b.ended = true
		close(b.more)
	}
}

// length returns how many bytes there are.
func (b *body) length() int64 {
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.size
}

// isComplete reports whether there is a file that will not grow.
func (b *body) isComplete() bool {
	if b == nil {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.ended
}

// after returns the pieces from the n-th on, and what to wait for if there are none yet.
func (b *body) after(n int) (pieces [][]byte, ended bool, more <-chan struct{}) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pieces[n:], b.ended, b.more
}

// reader returns a reader from the beginning, which blocks until the body grows or ends. The stall timer watch runs
// only between reads, so that it measures the origin and not the encoder.
func (b *body) reader(ctx context.Context, watch *time.Timer) io.Reader {
	return &bodyReader{ctx: ctx, b: b, watch: watch}
}

type bodyReader struct {
	ctx   context.Context
	b     *body
	watch *time.Timer
	next  int    // piece
	rest  []byte // of the present one
}

// Read implements [io.Reader].
func (r *bodyReader) Read(p []byte) (int, error) {
	piece, err := r.ReadShared()
	n := copy(p, piece)
	r.rest = piece[n:]
	return n, err
}

// ReadShared implements [weir/internal/transport/web.SharedReader].
func (r *bodyReader) ReadShared() ([]byte, error) {
	r.watch.Stop()
	defer r.watch.Reset(stall)
	for len(r.rest) == 0 {
		pieces, ended, more := r.b.after(r.next)
		switch {
		case len(pieces) > 0:
			r.rest = pieces[0]
			r.next++
		case ended:
			return nil, io.EOF
		default:
			select {
			case <-more:
			case <-r.ctx.Done():
				return nil, context.Cause(r.ctx)
			}
		}
	}
	piece := r.rest
	r.rest = nil
	return piece, nil
}
