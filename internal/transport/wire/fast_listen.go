package wire

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"

	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/eventloop"
	"weir/internal/transport/wire/proxied"

	"github.com/valyala/fasthttp"
)

// A Gate bounds how many connections an address has. It is asked by several
// listeners at once, and outlives them.
type Gate interface {
	Enter(netip.Addr) bool // counts a connection, or refuses it
	Leave(netip.Addr)      // once for each that was counted
}

// A fastListener turns away connections for which there is no room. Those that
// it lets through are bare: behind a wrapper writev and sendfile fall apart.
type fastListener struct {
	net.Listener
	f *Fast
}

// Accept implements [net.Listener].
func (l fastListener) Accept() (net.Conn, error) {
	for {
		c, err := l.f.limiter.accept(l.Listener)
		if err != nil {
			return nil, err
		}
		if !l.f.reserve() {
			l.f.limiter.turnAway(c, tooMany)
		} else if !l.f.awaitHeader(c, l.handOver) && l.f.admit(c) {
			return c, nil
		}
	}
}

// handOver has fasthttp serve a connection that Accept has not returned.
func (l fastListener) handOver(c net.Conn, remote netip.AddrPort) {
	l.f.handOver(eventloop.Conn{Socket: c, Remote: remote, Young: true, Trips: maxTrips})
}

// admit is enter for a connection that fasthttp accepts.
func (f *Fast) admit(c net.Conn) bool {
	remote, ok := f.enter(c)
	if ok {
		f.mu.Lock()
		f.conns[c] = remote.Addr()
		f.mu.Unlock()
	}
	return ok
}

// accept gives connections to the loops until ln is closed.
func (f *Fast) accept(ln net.Listener) error {
	err := f.acceptAll(ln, func() {}, func(c net.Conn, remote netip.AddrPort) {
		f.adopt(eventloop.Conn{Socket: c, Remote: remote, Young: true})
	})
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}

// A serveFunc takes over a connection that has been counted in.
type serveFunc func(c net.Conn, remote netip.AddrPort)

// acceptAll has each connection served for which there is room, until ln is closed or fails for good. It calls
// pause before it accepts one.
func (f *Fast) acceptAll(ln net.Listener, pause func(), serve serveFunc) error {
	defer f.headers.Finish(lastHeaders)
	for {
		pause()
		c, err := f.limiter.accept(ln)
		if err != nil {
			return err
		}
		switch {
		case !f.reserve():
			f.limiter.turnAway(c, tooMany)
		case !f.awaitHeader(c, serve):
			f.serveReserved(c, serve)
		}
	}
}

// serveReserved has a connection served for which a place is reserved, unless its address has too many.
func (f *Fast) serveReserved(c net.Conn, serve serveFunc) {
	if remote, ok := f.enter(c); ok {
		serve(c, remote)
	}
}

// lastHeaders is for how long a listener that stops waits for headers of the PROXY protocol.
const lastHeaders = time.Second

// awaitHeader reports whether c, for which a place is reserved, is from a balancer. If so it takes c over, and has it
// served as the client's once the header has come.
func (f *Fast) awaitHeader(c net.Conn, serve serveFunc) bool {
	socket, ok := c.(*net.TCPConn)
	if !ok || f.balancer == nil || !f.balancer(adapter.AddrPort(c.RemoteAddr()).Addr()) {
		return false
	}
	f.headers.Go(socket, f.server.ReadTimeout, func(c net.Conn, err error) {
		if errors.Is(err, proxied.ErrNoHeader) { // else it has sent nothing, like many a health check
			f.limiter.logWrongProtocol(noProxyHeader, c.RemoteAddr(), "error", err)
		}
		if err != nil {
			_ = c.Close()
			f.open.Add(-1)
			return
		}
		f.serveReserved(c, serve)
	})
	return true
}

// adopt gives a new connection to the loops, or turns it away for want of files.
func (f *Fast) adopt(c eventloop.Conn) {
	err := f.loops.Adopt(c)
	if err == nil {
		return
	}
	f.leave(c.Remote.Addr())
	if errors.Is(err, eventloop.ErrScarce) {
		f.limiter.turnAway(c.Socket, tooFewFiles)
		return
	}
	if !errors.Is(err, net.ErrClosed) { // else its handshake gave way at the last moment
		f.limiter.lost(err)
	}
	_ = c.Socket.Close()
}

// reserve takes a place for a new connection, if the listener has one.
func (f *Fast) reserve() bool {
	open := f.open.Add(1)
	if open > int64(f.limiter.most) {
		f.open.Add(-1)
		return false
	}
	return true
}

// enter counts a connection with a reserved place against its address, or frees the place and turns the connection
// away. Each that has entered leaves once.
func (f *Fast) enter(c net.Conn) (remote netip.AddrPort, ok bool) {
	remote = adapter.AddrPort(c.RemoteAddr())
	if f.gate != nil && !f.gate.Enter(remote.Addr()) {
		f.open.Add(-1)
		f.limiter.turnAway(c, tooManyOfOne)
		return remote, false
	}
	f.limiter.shown.Inc()
	return remote, true
}

func (f *Fast) leave(a netip.Addr) {
	if f.gate != nil && a.IsValid() {
		f.gate.Leave(a)
	}
	f.open.Add(-1)
	f.limiter.shown.Dec()
}

// track keeps the set of open connections.
func (f *Fast) track(c net.Conn, s fasthttp.ConnState) {
	switch s {
	case fasthttp.StateIdle:
		if h, ok := c.(*handedOver); ok {
			h.answered = true
		}
	case fasthttp.StateClosed:
		f.mu.Lock()
		a, open := f.conns[c]
		delete(f.conns, c)
		f.mu.Unlock()
		if open {
			f.leave(a)
		}
	}
}

// An idleListener has no connections.
type idleListener struct {
	closed context.Context
	close  context.CancelFunc
	served chan struct{} // closed by Accept, which fasthttp calls once
}

func newIdleListener() (l idleListener) {
	l.closed, l.close = context.WithCancel(context.Background())
	l.served = make(chan struct{})
	return l
}

// Accept implements [net.Listener].
func (l idleListener) Accept() (net.Conn, error) {
	close(l.served)
	<-l.closed.Done()
	return nil, net.ErrClosed
}

// Close implements [net.Listener].
func (l idleListener) Close() error {
	l.close()
	return nil
}

// Addr implements [net.Listener].
func (idleListener) Addr() net.Addr { return &net.TCPAddr{} }
