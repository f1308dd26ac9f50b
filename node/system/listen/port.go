package listen

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"
)

// A Tunnel brings the connections of joined machines to one service.
type Tunnel interface {
	Listen() net.Listener
	// NeedsPlain reports whether any node needs the service's own port. The channel is closed when that may have changed.
	NeedsPlain() (needed bool, changed <-chan struct{})
}

// A Port serves other nodes: joined machines through a tunnel, and the rest on a socket that is open only while any
// of them needs it. Each has a server of its own.
type Port struct {
	o      Options
	tunnel Tunnel    // nil: the socket is always open
	inner  *Listener // of tunnel
	failed chan error
	done   chan struct{} // closed by Shutdown

	mu        sync.Mutex // guards what follows, and is held while the socket opens
	plain     *Listener  // nil: the socket is closed
	newServer NewServer  // nil: there is none yet
	serving   bool
	closed    bool
	running   sync.WaitGroup
}

// A NewServer makes a server for the socket of a [Port], or else for its tunnel.
type NewServer func(plain bool) (Server, error)

const (
	// closeWithin is how long requests in flight may take when a socket is no longer needed.
	closeWithin = 2 * time.Second
	// reopenEvery is how often a Port tries to open a socket that has become necessary.
	reopenEvery = time.Second
)

// OpenPort opens the socket if it is needed. Without o.Address there is only the tunnel, which may be nil otherwise.
func OpenPort(o Options, t Tunnel) (p *Port, err error) {
	p = &Port{o: o, tunnel: t, failed: make(chan error, 1), done: make(chan struct{})}
	if t != nil {
		p.inner = newListener(o)
		p.inner.tunnel = t
	}
	if needed, _ := p.needsPlain(); needed {
		p.plain, err = Open(o)
	}
	return p, err
}

func (p *Port) needsPlain() (needed bool, changed <-chan struct{}) {
	if p.tunnel == nil || p.o.Address == "" || p.o.Closed {
		return p.tunnel == nil && !p.o.Closed, nil
	}
	return p.tunnel.NeedsPlain()
}

// Addr returns the address of the socket, also while that is closed.
func (p *Port) Addr() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.plain != nil:
		return p.plain.Addr()
	case strings.HasPrefix(p.o.Address, ":"):
		return "[::]" + p.o.Address
	}
	return p.o.Address
}

// listeners returns those that are open. The caller holds p.mu.
func (p *Port) listeners() (all []*Listener) {
	for _, l := range []*Listener{p.plain, p.inner} {
		if l != nil {
			all = append(all, l)
		}
	}
	return all
}

// Prepare makes servers ready to take the place of the current ones. Either commit or discard must be called.
func (p *Port) Prepare(newServer NewServer) (commit, discard func(), _ error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all []*Replacement
	discard = func() {
		for _, r := range all {
			r.Discard()
		}
	}
	for _, l := range p.listeners() {
		r, err := prepare(l, newServer)
		if err != nil {
			discard()
			return nil, nil, err
		}
		all = append(all, r)
	}
	commit = func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.newServer = newServer
		for _, r := range all {
			r.Commit()
		}
	}
	return commit, discard, nil
}

func prepare(l *Listener, newServer NewServer) (*Replacement, error) {
	s, err := newServer(l.socket != nil)
	if err != nil {
		return nil, err
	}
	return l.Prepare(s)
}

// Replace puts new servers in the place of the current ones, if there are any.
func (p *Port) Replace(newServer NewServer) error {
	commit, _, err := p.Prepare(newServer)
	if err == nil {
		commit()
	}
	return err
}

// Serve accepts connections until Shutdown is called, and returns nil then, or until a server ends by itself.
func (p *Port) Serve() error {
	p.start()
	var failure error
	for {
		needed, changed := p.needsPlain()
		var retry <-chan time.Time
		err := p.setPlain(needed)
		if err != nil {
			retry = time.After(reopenEvery)
		}
		if err != nil && failure == nil {
			p.inner.log.Warn("a node that has no tunnel cannot reach this one, retrying", "listener", p.o.Key, "error", err)
		}
		failure = err
		select {
		case <-changed:
		case <-retry:
		case err := <-p.failed:
			return err
		case <-p.done:
			return nil
		}
	}
}

func (p *Port) start() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.serving {
		return
	}
	p.serving = true
	for _, l := range p.listeners() {
		p.run(l)
	}
}

// run has a listener serve. The caller holds p.mu.
func (p *Port) run(l *Listener) {
	p.running.Go(func() {
		if err := l.Serve(); err != nil {
			select {
			case p.failed <- err:
			default:
			}
		}
	})
}

// setPlain opens or closes the socket.
func (p *Port) setPlain(open bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.closed, open == (p.plain != nil):
		return nil
	case open:
		return p.openPlain()
	}
	former := p.plain
	p.plain = nil
	p.running.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), closeWithin)
		defer cancel()
		_ = former.Shutdown(ctx) // a machine repeats through the tunnel what was cut off
		former.log.Info("a port is closed, since all machines use the tunnel", "listener", p.o.Key, "address", p.o.Address)
	})
	return nil
}

// openPlain opens the socket, and serves it. The caller holds p.mu.
func (p *Port) openPlain() error {
	if p.newServer == nil {
		return fmt.Errorf("%s has no server yet", p.o.Key)
	}
	l, err := Open(p.o)
	if err != nil {
		return err
	}
	r, err := prepare(l, p.newServer)
	if err != nil {
		return errors.Join(err, l.Shutdown(context.Background()))
	}
	r.Commit()
	p.plain = l
	p.run(l)
	l.log.Info("a port is open for nodes that have no tunnel", "listener", p.o.Key, "address", p.o.Address)
	return nil
}

// Shutdown stops accepting, and waits for requests in flight until ctx is done. A second call does nothing.
func (p *Port) Shutdown(ctx context.Context) error {
	p.mu.Lock()
	closed, all := p.closed, p.listeners()
	p.closed = true
	p.mu.Unlock()
	if closed {
		return nil
	}
	failures := make([]error, len(all))
	var stopping sync.WaitGroup
	for i, l := range all {
		stopping.Go(func() { failures[i] = l.Shutdown(ctx) })
	}
	stopping.Wait()
	p.running.Wait()
	close(p.done)
	return errors.Join(failures...)
}
