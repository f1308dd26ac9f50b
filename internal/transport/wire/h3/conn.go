package h3

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"weir/internal/transport/wire/adapter"
)

const (
	// A client may abandon this many requests in resetWindow, and as many more as it may have at once.
	// A player abandons a few when it seeks.
	maxResets   = 1000
	resetWindow = 10 * time.Second

	// linger is how long a draining connection must have sent nothing before it is closed. Closing a QUIC
	// connection discards what the client has not read yet, so the client gets time to do it first.
	linger = time.Second

	// youth is how long after its handshake a connection may send its first request to a server that drains.
	// Clients do not always retry that request.
	youth = 2 * time.Second
)

// A conn is one connection and its exchanges.
type conn struct {
	s       *Server
	qc      *quic.Conn
	limits  *Limits // when it began
	ctx     context.Context
	abandon context.CancelCauseFunc
	young   context.Context // done at the first request, after youth, or with the connection
	mature  context.CancelFunc

	mu        sync.Mutex // guards what follows
	active    int        // exchanges
	idleSince time.Time
	timer     *time.Timer // calls expire
	sent      uint64      // packets, when expire last looked
	over      bool        // it is closed, or about to be
	resets    int
	window    time.Time // when resets began to be counted
}

func newConn(s *Server, qc *quic.Conn) *conn {
	c := &conn{s: s, qc: qc, limits: &s.settings.Load().Limits, idleSince: time.Now()}
	c.ctx, c.abandon = context.WithCancelCause(qc.Context())
	c.young, c.mature = context.WithTimeout(c.ctx, cmp.Or(s.o.youth, youth))
	return c
}

// serve returns when the connection has ended and its handlers have returned.
func (c *conn) serve() {
	defer c.mature()
	if c.qc.ConnectionState().TLS.DidResume {
		c.s.metrics.resumed.Inc()
	}
	// Each connection has a server of its own, since that is what holds the limits and sends GOAWAY. Its
	// IdleTimeout is not used: that timer keeps a closed connection in memory until it fires.
	server := &http3.Server{
		Handler: c, MaxHeaderBytes: c.limits.MaxHeader, ReadHeaderTimeout: c.limits.HeaderTimeout,
		ConnContext: func(context.Context, *quic.Conn) context.Context { return c.ctx },
	}
	c.mu.Lock()
	c.timer = time.AfterFunc(c.limits.IdleTimeout, c.expire)
	c.mu.Unlock()
	defer context.AfterFunc(c.s.draining, func() {
		<-c.young.Done()
		c.mu.Lock()
		if !c.over {
			c.timer.Reset(linger) // also time for requests that were sent before the GOAWAY arrived to be rejected
		}
		c.mu.Unlock()
		_ = server.Shutdown(context.Background()) // returns when the connection has ended
	})()
	defer context.AfterFunc(c.s.cut, func() {
		c.abandon(adapter.ErrShutdown)
		c.close(http3.ErrCodeNoError)
	})()
	_ = server.ServeQUICConn(c.qc)
	c.close(http3.ErrCodeNoError)
}

// close ends the connection, and reports whether this call was the first.
func (c *conn) close(code http3.ErrCode) (first bool) {
	c.mu.Lock()
	first, c.over = !c.over, true
	c.timer.Stop()
	c.mu.Unlock()
	closeWith(c.qc, code)
	return first
}

// expire closes the connection if it has been idle for long enough. quic-go does not tell whether the end
// of a response was acknowledged, so a draining connection also stays while packets still go out.
func (c *conn) expire() {
	sent := c.qc.ConnectionStats().PacketsSent
	c.mu.Lock()
	idle := time.Since(c.idleSince)
	left := c.patience() - idle
	if c.s.draining.Err() != nil && sent != c.sent && idle < c.limits.WriteStall {
		left = linger
	}
	c.sent = sent
	keep := c.over || c.active > 0 || left > 0
	if !c.over && c.active == 0 && left > 0 {
		c.timer.Reset(left)
	}
	c.mu.Unlock()
	if !keep {
		c.close(http3.ErrCodeNoError)
	}
}

// patience returns how long the connection may be idle.
func (c *conn) patience() time.Duration {
	if c.s.draining.Err() != nil {
		return linger
	}
	return c.limits.IdleTimeout
}

// ServeHTTP implements [http.Handler]. A stream that its client has reset counts against Limits.Streams
// until the exchange has ended it too, so resets do not pile up handlers.
func (c *conn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	c.active++
	c.mu.Unlock()
	c.mature()
	if abandoned := serveExchange(c, w, r); !c.end(abandoned) {
		c.punish()
	}
}

// end notes the end of an exchange. It reports false if the client abandons too many requests.
func (c *conn) end(abandoned bool) bool {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.active--
	if c.active == 0 && !c.over {
		c.idleSince = now
		c.timer.Reset(c.patience())
	}
	if !abandoned {
		return true
	}
	if now.Sub(c.window) > resetWindow {
		c.window, c.resets = now, 0
	}
	c.resets++
	return c.resets <= maxResets+c.limits.Streams
}

// punish ends the connection of a client that abandons too many requests (RFC 9114 section 10.5).
func (c *conn) punish() {
	if !c.close(http3.ErrCodeExcessiveLoad) {
		return
	}
	c.s.metrics.abuse.Inc()
	if ok, suppressed := c.s.faults.Allow("abuse", adapter.WarnEvery); ok {
		c.s.o.Log.Warn("connection of HTTP/3 ended: its client abandons too many requests", "remote", addrPort(c.qc.RemoteAddr()).String(), "suppressed", suppressed)
	}
}
