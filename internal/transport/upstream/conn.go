package upstream

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
)

// A conn is a connection as net/http sees it: a socket, or TLS over one.
type conn struct {
	net.Conn
	socket *socket

	holdsHeader atomic.Bool // the next request's header waits for its body: see [Options.BodiesReady]
	header      []byte      // that waits; only net/http's writer uses it

	requested atomic.Bool // a request was sent
	greeted   atomic.Bool // data came before the first request
}

// Read implements [net.Conn].
func (c *conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.requested.Load() {
		c.greeted.Store(true)
	}
	return n, err
}

// Write implements [net.Conn]. The first one of a request waits until the connection is idle.
func (c *conn) Write(p []byte) (int, error) {
	holds := c.holdsHeader.Swap(false)
	if holds && isHeader(p) {
		c.header = append(c.header[:0], p...)
		return len(p), nil
	}
	if err := c.socket.startRequest(); err != nil {
		if c.greeted.Load() { // net/http has closed the connection for that, not the upstream
			err = errUnsolicited
		}
		return 0, err
	}
	c.requested.Store(true)
	if len(c.header) == 0 {
		return c.Conn.Write(p)
	}
	header := c.takeHeader()
	n, err := c.Conn.Write(append(header, p...))
	return max(0, n-len(header)), err
}

// isHeader reports whether p is the header of a request, and nothing more.
func isHeader(p []byte) bool {
	_, body, whole := bytes.Cut(p, []byte("\r\n\r\n"))
	return whole && len(body) == 0 && len(p) < drainSize
}

func (c *conn) takeHeader() (header []byte) {
	header, c.header = c.header, c.header[:0]
	return header
}

// ReadFrom implements [io.ReaderFrom], by which net/http sends a request's body. Without it each body would cost a new
// buffer, and a write for each 32 KiB.
func (c *conn) ReadFrom(r io.Reader) (sent int64, err error) {
	buf := drainBuffers.Get().(*[drainSize]byte)
	defer drainBuffers.Put(buf)
	for at := copy(buf[:], c.takeHeader()); err == nil; at = 0 {
		var n int
		n, err = r.Read(buf[at:])
		if at+n > 0 {
			if _, err := c.Write(buf[:at+n]); err != nil {
				return sent, err
			}
		}
		sent += int64(n)
	}
	if err == io.EOF {
		return sent, nil
	}
	return sent, err
}

// Close implements [net.Conn].
func (c *conn) Close() error {
	c.socket.markClosed()
	return c.Conn.Close()
}
