package cluster

import (
	"net"
	"testing"
	"testing/synctest"

	"weir/edge/cluster/internal/gossiplog"
)

// late is a Transport that accepted a stream just before it was shut down: as the one
// of sockets does, it waits until somebody takes that.
type late struct {
	Transport
	streams chan net.Conn
}

func (l *late) StreamCh() <-chan net.Conn { return l.streams }

func (l *late) Shutdown() error {
	near, far := net.Pipe()
	defer near.Close()
	l.streams <- far
	return nil
}

// Whoever connects to gossip at the moment in which a node stops does not keep it from
// that.
func TestAStreamThatComesLateHoldsNoShutdownUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuard(&late{streams: make(chan net.Conn)}, func(gossiplog.Refusal, string) {})
		synctest.Wait()
		if err := g.Shutdown(); err != nil {
			t.Error(err)
		}
		if n := g.open.Load(); n != 0 {
			t.Errorf("%d streams are open", n)
		}
	})
}
