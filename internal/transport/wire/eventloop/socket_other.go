//go:build !linux || portable

package eventloop

import (
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
)

// Native says that the kernel tells the loops of their sockets. Here goroutines do, and the loops are only
// worth it for HTTP/2.
const Native = false

// A socket is a connection that is read and written without waiting: two goroutines wait instead. It is
// never handed over, and sends no files.
type socket = *relay

type relay struct {
	conn    net.Conn
	hungry  chan struct{} // the loop has received all that was read
	pieces  chan []byte   // to be written; nil: nothing follows
	closed  chan struct{}
	writing atomic.Int64 // bytes of the piece that is being written
	failed  atomic.Bool  // a write has

	mu    sync.Mutex
	in    []byte // guarded by mu; read and not yet received
	ended bool   // guarded by mu; nothing follows in
}

func adopt(c net.Conn, _ func(int) bool) (socket, error) {
	return &relay{conn: c, hungry: make(chan struct{}, 1), pieces: make(chan []byte, 2), closed: make(chan struct{})}, nil
}

func (r *relay) read(report func(event)) {
	for buf := make([]byte, 4<<10); ; {
		n, err := r.conn.Read(buf)
		r.mu.Lock()
		r.in, r.ended = buf[:n], err != nil
		r.mu.Unlock()
		report(event{in: true, end: err != nil, lost: err != nil && err != io.EOF})
		if err != nil {
			return
		}
		select {
		case <-r.hungry:
		case <-r.closed:
			return
		}
	}
}

func (r *relay) write(report func(event)) {
	for {
		select {
		case <-r.closed:
			return
		case p := <-r.pieces:
			if c, ok := r.conn.(interface{ CloseWrite() error }); ok && p == nil {
				_ = c.CloseWrite()
				return
			}
			_, err := r.conn.Write(p)
			r.failed.Store(err != nil)
			r.writing.Store(0)
			report(event{out: true, lost: err != nil})
		}
	}
}

func (r *relay) receive(b []byte) (int, syscall.Errno) {
	r.mu.Lock()
	defer r.mu.Unlock()
	n := copy(b, r.in)
	r.in = r.in[n:]
	switch {
	case n == 0 && !r.ended:
		return 0, syscall.EAGAIN
	case len(r.in) == 0 && !r.ended:
		r.hungry <- struct{}{}
	}
	return n, 0
}

func (r *relay) transmit(head, body []byte) (int, syscall.Errno) {
	switch {
	case r.failed.Load():
		return 0, syscall.EPIPE
	case r.writing.Load() > 0:
		return 0, 0
	}
	p := slices.Concat(head, body)
	r.writing.Store(int64(len(p)))
	r.pieces <- p
	return len(p), 0
}

func (r *relay) close() {
	close(r.closed)
	_ = r.conn.Close()
}

func (r *relay) discard()           {}
func (r *relay) closeWrite()        { r.pieces <- nil }
func (r *relay) queued() int64      { return r.writing.Load() }
func (r *relay) backlog() int       { return int(r.writing.Load()) }
func (r *relay) limitBacklog(n int) { limitBacklog(r.conn, n) }
func (r *relay) writable() bool     { return r.writing.Load() == 0 }
func (r *relay) room() int          { return 4 * maxRecord }

func (r *relay) release() (net.Conn, error)                        { return nil, errors.ErrUnsupported }
func (r *relay) transmitHead(head []byte) (int, syscall.Errno)     { return r.transmit(head, nil) }
func (r *relay) transmitFile(int, int64, int) (int, syscall.Errno) { return 0, syscall.ENOSYS }

// A pipe sends nothing here.
type pipe struct{}

func (pipe) open()                               {}
func (pipe) close()                              {}
func (pipe) transmit(socket, []byte) (int, bool) { return 0, true }
