package publish

import (
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// A reader is the stream that Take gets. It records why the stream failed, and lets the server end a Read
// that is still blocked when Take returns.
type reader struct {
	stream    io.Reader
	interrupt func() // unblocks a Read of stream
	closed    atomic.Bool

	mu  sync.Mutex // guards stream and err; held during Read so that close can wait for it
	err error
}

func (r *reader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed.Load() {
		return 0, net.ErrClosed
	}
	n, err := r.stream.Read(p)
	if r.closed.Load() {
		return n, net.ErrClosed
	}
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}

// close ends all reading. It returns the error of the stream, if that had failed before.
func (r *reader) close() error {
	r.closed.Store(true)
	r.interrupt()
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}
