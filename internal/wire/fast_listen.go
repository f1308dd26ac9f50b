package wire

import (
	"context"
	"errors"
	"net"
	"net/netip"

	"weir/internal/wire/adapter"
	"weir/internal/wire/eventloop"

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
		c, err := l.f.room.accept(l.Listener)
		if err != nil {
			return nil, err
		}
		if why := l.f.admit(c); why != admitted {
			l.f.room.turnAway(c, why)
			continue
		}
		return c, nil
	}
}

// admit counts a connection in, or says why it may not come in.
func (f *Fast) admit(c net.Conn) refusal {
	a := adapter.AddrPort(c.RemoteAddr()).Addr()
	if why := f.enter(a); why != admitted {
		return why
	}
	f.mu.Lock()
	f.conns[c] = a
	f.mu.Unlock()
	return admitted
}

// accept gives connections to the loops until ln is closed.
func (f *Fast) accept(ln net.Listener) error {
	for {
		c, err := f.room.accept(ln)
		if errors.Is(err, net.ErrClosed) {
			return nil
		} else if err != nil {
			return err
		}
		remote := adapter.AddrPort(c.RemoteAddr())
		if why := f.enter(remote.Addr()); why != admitted {
			f.room.turnAway(c, why)
			continue
		}
		f.adopt(eventloop.Conn{Socket: c, Remote: remote, Young: true})
	}
}

// adopt gives a new connection to the loops, or turns it away for want of files.
func (f *Fast) adopt(c eventloop.Conn) {
	err := f.loops.Adopt(c)
	if err == nil {
		return
	}
	f.leave(c.Remote.Addr())
	if errors.Is(err, eventloop.ErrScarce) {
		f.room.turnAway(c.Socket, tooFewFiles)
		return
	}
	if !errors.Is(err, net.ErrClosed) { // else its handshake gave way at the last moment
		f.room.lost(err)
	}
	_ = c.Socket.Close()
}

// enter reports whether there is room for a connection of an address. Each that is admitted
// leaves once.
func (f *Fast) enter(a netip.Addr) refusal {
	switch {
	case f.open.Load() >= int64(f.room.most):
		return tooMany
	case f.gate != nil && !f.gate.Enter(a):
		return tooManyOfOne
	}
	f.open.Add(1)
	return admitted
}

func (f *Fast) leave(a netip.Addr) {
	f.open.Add(-1)
	if f.gate != nil && a.IsValid() {
		f.gate.Leave(a)
	}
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
}

func newIdleListener() (l idleListener) {
	l.closed, l.close = context.WithCancel(context.Background())
	return l
}

// Accept implements [net.Listener].
func (l idleListener) Accept() (net.Conn, error) {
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
