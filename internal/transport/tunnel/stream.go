package tunnel

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"

	"weir/internal/transport/rawsocket"
)

// A Stream is an encrypted connection. It hands the kernel up to batchSize bytes at a time, where crypto/tls would make a
// system call for each record of 16 KiB.
type Stream struct {
	net.Conn // TLS
	TLS      *tls.Conn
	socket   *batcher
}

const batchSize = 128 << 10

// StallAfter is how long the other end may take no data.
const StallAfter = 15 * time.Second

// NewStream returns one end of a connection before its handshake. end is [tls.Client] or [tls.Server].
func NewStream(socket net.Conn, end func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config) *Stream {
	b := &batcher{Conn: rawsocket.Wrap(socket)}
	t := end(b, config)
	return &Stream{Conn: t, TLS: t, socket: b}
}

var errWriteStalled = fmt.Errorf("the other machine took no data for %v", StallAfter)

// Write implements [net.Conn].
func (c *Stream) Write(p []byte) (n int, err error) {
	for n < len(p) && err == nil {
		piece := p[n:min(n+batchSize, len(p))]
		if err = c.socket.batch(func() error { _, err := c.TLS.Write(piece); return err }); err == nil {
			n += len(piece)
		}
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return n, errWriteStalled // not a timeout, after which a server would write again: a record is cut
	}
	return n, err
}

// SetWriteDeadline implements [net.Conn]. It does nothing: TLS cannot go on after a write has timed out, so each one
// has StallAfter.
func (c *Stream) SetWriteDeadline(time.Time) error { return nil }

// CloseWrite lets a server close in two steps, so that its response is not lost in a reset.
func (c *Stream) CloseWrite() error { return c.TLS.CloseWrite() }

// Close implements [net.Conn]. It sends no alert, which could block: HTTP/1.1 delimits its messages itself.
func (c *Stream) Close() error { return c.socket.Close() }

// A batcher is a socket that can gather writes.
type batcher struct {
	net.Conn

	mu       sync.Mutex // guards gathered: a reader of TLS may write alerts
	gathered *[]byte    // nil: writes go out at once
}

var batches = sync.Pool{New: func() any { return new(make([]byte, 0, batchSize+batchSize/64)) }}

// batch sends what write writes in one piece. Calls do not overlap.
func (b *batcher) batch(write func() error) error {
	buf := batches.Get().(*[]byte)
	defer batches.Put(buf)
	*buf = (*buf)[:0]
	b.gather(buf)
	err := write()
	b.gather(nil)
	if err == nil {
		err = b.Conn.SetWriteDeadline(time.Now().Add(StallAfter))
	}
	if err == nil {
		_, err = b.Conn.Write(*buf)
	}
	return err
}

func (b *batcher) gather(into *[]byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.gathered = into
}

// Write implements [net.Conn].
func (b *batcher) Write(p []byte) (int, error) {
	b.mu.Lock()
	if b.gathered == nil {
		b.mu.Unlock()
		return b.Conn.Write(p)
	}
	defer b.mu.Unlock()
	*b.gathered = append(*b.gathered, p...)
	return len(p), nil
}
