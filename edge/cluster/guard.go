package cluster

import (
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"

	"weir/edge/cluster/internal/gossiplog"
)

// Limits for connections of which it is not known yet whether the other end has the cluster's
// secret. Memberlist gives each stream streamTimeout, but accepts any number, with 20 MB each.
const (
	maxStream  = 4 << 20 // bytes read of one stream; the state of a thousand members is less than a tenth
	maxStreams = 128     // concurrent streams; fifty nodes that start at once need as many
)

// A guard limits what comes in through a Transport.
type guard struct {
	Transport
	refuse  func(why gossiplog.Refusal, line string)
	streams chan net.Conn
	open    atomic.Int32
	stop    chan struct{} // closed when streams are not accepted any more
	over    chan struct{} // closed when no more can arrive
	once    sync.Once
	pump    sync.WaitGroup
}

func newGuard(t Transport, refuse func(gossiplog.Refusal, string)) *guard {
	g := &guard{Transport: t, refuse: refuse, streams: make(chan net.Conn), stop: make(chan struct{}), over: make(chan struct{})}
	g.pump.Go(g.admit)
	return g
}

// admit forwards streams up to the limit, and closes those that arrive during a shutdown: the
// Transport may wait until somebody takes them.
func (g *guard) admit() {
	for {
		select {
		case <-g.over:
			return
		case conn := <-g.Transport.StreamCh():
			if g.open.Load() >= maxStreams {
				g.refuse(gossiplog.TooLarge, fmt.Sprintf("more than %d streams at a time from=%s", maxStreams, conn.RemoteAddr()))
				_ = conn.Close()
				continue
			}
			g.open.Add(1)
			s := &stream{Conn: conn, guard: g, left: maxStream}
			select {
			case g.streams <- s:
			case <-g.stop:
				_ = s.Close()
			}
		}
	}
}

// StreamCh implements [Transport].
func (g *guard) StreamCh() <-chan net.Conn { return g.streams }

// Shutdown implements [Transport].
func (g *guard) Shutdown() (err error) {
	g.once.Do(func() {
		close(g.stop)
		err = g.Transport.Shutdown()
		close(g.over)
	})
	g.pump.Wait()
	return err
}

// discard shuts down a Transport that no memberlist has used. The Transport may wait until its packets are taken.
func (g *guard) discard() {
	go func() {
		for {
			select {
			case <-g.PacketCh():
			case <-g.over:
				return
			}
		}
	}()
	_ = g.Shutdown() // nothing was sent that could be lost
}

// A stream is a connection that another machine has opened.
type stream struct {
	net.Conn
	guard *guard
	left  int // bytes that may still be read
	once  sync.Once
}

// Read implements [net.Conn].
func (s *stream) Read(p []byte) (int, error) {
	if s.left == 0 {
		return 0, fmt.Errorf("stream larger than %d bytes: %w", maxStream, io.ErrUnexpectedEOF)
	}
	n, err := s.Conn.Read(p[:min(len(p), s.left)])
	s.left -= n
	return n, err
}

// Close implements [net.Conn].
func (s *stream) Close() error {
	s.once.Do(func() { s.guard.open.Add(-1) })
	return s.Conn.Close()
}
