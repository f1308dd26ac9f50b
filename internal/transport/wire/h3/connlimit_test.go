package h3

import (
	"net"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"weir/bench/tier"
)

// oneEach is a Gate with room for one connection.
type oneEach struct{ open atomic.Int32 }

func (g *oneEach) Enter(netip.Addr) bool { return g.open.CompareAndSwap(0, 1) }
func (g *oneEach) Leave(netip.Addr)      { g.open.Add(-1) }

func TestConnectionsAreBounded(t *testing.T) {
	t.Parallel()
	for why, o := range map[outcome]Options{full: {Limits: Limits{Connections: 1}}, address: {Gate: new(oneEach)}} {
		s := start(t, o)
		first := s.dial(nil)
		if first.status("/") != 200 || s.serves() {
			t.Fatalf("outcome %d: only the first connection should be served", why)
		}
		if testutil.ToFloat64(s.metrics.outcomes[why]) == 0 || first.status("/") != 200 {
			t.Errorf("outcome %d: the refusal was not counted, or cost the first connection", why)
		}
		closeWith(first.qc, http3.ErrCodeNoError)
		reaches(t, "the place to be free", s.metrics.open, 0)
		if !s.serves() {
			t.Errorf("outcome %d: the place was not given again", why)
		}
	}
}

// deaf is a socket that receives a number of Retry packets and nothing else. With none it is as one whose
// address is forged.
type deaf struct {
	net.PacketConn
	hears int
}

func (d *deaf) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		n, from, err := d.PacketConn.ReadFrom(p)
		if retry := n > 0 && p[0]&0xf0 == 0xf0; err != nil || retry && d.hears > 0 {
			d.hears--
			return n, from, err
		}
	}
}

// beginHandshake begins one that never ends. Its client answers as many Retry packets as given.
func (r *running) beginHandshake(retries int) {
	server, _ := net.ResolveUDPAddr("udp", r.addr)
	socket, done := &deaf{udp(r.t), retries}, make(chan struct{})
	go func() {
		defer close(done)
		_, _ = quic.Dial(r.t.Context(), socket, server, clientConfig(), &quic.Config{HandshakeIdleTimeout: soon})
	}()
	r.t.Cleanup(func() { <-done })
}

// Packets with forged addresses neither fill the server nor lock out the viewer whose address they bear.
func TestUnprovenAddressesTakeNoPlace(t *testing.T) {
	t.Parallel()
	gate := new(oneEach)
	s := start(t, Options{Gate: gate, Limits: Limits{Handshakes: 32, Connections: 1, HeaderTimeout: 2 * soon}})
	for range 8 {
		s.beginHandshake(0)
	}
	eventually(t, "Retry packets", func() bool { return testutil.ToFloat64(s.metrics.retries) >= 6 })
	if n, open := s.connLimiter.shaking.Load(), gate.open.Load(); n != 2 || open != 0 {
		t.Errorf("%d handshakes are under way, want 2; %d count against their address, want 0", n, open)
	}
	if !s.serves() {
		t.Error("a client that proves its address is not served")
	}
}

// Clients that begin a handshake and stop are bounded in number and in time.
func TestHandshakesAreBounded(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := start(t, Options{Limits: Limits{Handshakes: 2, HeaderTimeout: 8 * time.Second}})
	for n := range int64(2) {
		s.beginHandshake(1)
		eventually(t, "a handshake to begin", func() bool { return s.connLimiter.shaking.Load() > n })
	}
	if s.serves() || testutil.ToFloat64(s.metrics.outcomes[crowded]) == 0 {
		t.Error("a third handshake was not refused as crowded")
	}
	eventually(t, "the handshakes to time out", func() bool { return testutil.ToFloat64(s.metrics.outcomes[failed]) >= 2 })
	eventually(t, "a client to be served", s.serves)
}
