package proxied

import (
	"net"
	"sync"
	"time"
)

// A Reader reads the headers of a listener's new connections, each in a goroutine, so that a silent one holds up no
// other. The zero Reader is ready.
type Reader struct {
	running sync.WaitGroup

	mu      sync.Mutex
	waiting map[*net.TCPConn]struct{} // guarded by mu
}

// Go reads the header of c for timeout at most. Then it calls next with the connection, whose remote address is now
// the client's, or with c itself and an error.
func (r *Reader) Go(c *net.TCPConn, timeout time.Duration, next func(net.Conn, error)) {
	_ = c.SetReadDeadline(time.Now().Add(timeout)) // if c is broken, reading says so
	r.mu.Lock()
	if r.waiting == nil {
		r.waiting = make(map[*net.TCPConn]struct{})
	}
	r.waiting[c] = struct{}{}
	r.mu.Unlock()
	r.running.Go(func() {
		client, err := readHeader(c)
		r.mu.Lock()
		delete(r.waiting, c)
		r.mu.Unlock()
		_ = c.SetReadDeadline(time.Time{})
		if err != nil || !client.IsValid() {
			next(c, err)
			return
		}
		next(&conn{c, net.TCPAddrFromAddrPort(client)}, nil)
	})
}

// Finish gives the headers that are still missing so much more time, and waits until all calls of next have returned.
// The caller has stopped calling Go.
func (r *Reader) Finish(patience time.Duration) {
	r.mu.Lock()
	for c := range r.waiting {
		_ = c.SetReadDeadline(time.Now().Add(patience))
	}
	r.mu.Unlock()
	r.running.Wait()
}

// A conn is a balancer's connection for a client. It keeps all methods of the socket, which writev needs.
type conn struct {
	*net.TCPConn
	client net.Addr
}

// RemoteAddr implements [net.Conn].
func (c *conn) RemoteAddr() net.Addr { return c.client }
