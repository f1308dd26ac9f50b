package h3

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/quic-go/quic-go"

	"weir/internal/base/faultlog"
	"weir/internal/transport/wire/adapter"
)

// A connLimiter bounds handshakes and connections. The source address of a first packet may be forged, so a
// connection takes its slot, and counts against its address, only once that address is proven: by a
// token or by the end of the handshake (RFC 9000 section 8.1).
type connLimiter struct {
	gate    Gate // nil: all pass
	limits  func() *Limits
	log     *slog.Logger
	metrics *metrics

	shaking atomic.Int64 // handshakes under way
	open    atomic.Int64 // connections that have a slot
	warned  [outcomes]faultlog.Log
}

// A connUsage records which of the connLimiter's limits one connection counts against.
type connUsage struct {
	remote netip.AddrPort // of its first packet

	mu      sync.Mutex // guards what follows
	shaking bool
	placed  bool
}

// connUsageKey finds the connUsage in a connection's context: quic-go offers no other way.
type connUsageKey struct{}

var errRefused = errors.New("no room for the connection")

// mustValidate implements [quic.Transport.VerifySourceAddress]. Under load a client without a token is
// sent a Retry, which costs it a round trip and the server no state (RFC 9000 section 8.1.2).
func (cl *connLimiter) mustValidate(net.Addr) bool {
	busy := cl.shaking.Load() >= int64(max(cl.limits().Handshakes/16, 1))
	if busy {
		cl.metrics.retries.Inc()
	}
	return busy
}

// beginHandshake implements [quic.Transport.ConnContext]: it is called before any cryptography is spent on a
// connection, for one at a time. ctx ends with the connection, also if its handshake fails.
func (cl *connLimiter) beginHandshake(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	v := &connUsage{remote: addrPort(client.RemoteAddr)}
	switch l := cl.limits(); {
	case cl.shaking.Load() >= int64(l.Handshakes):
		cl.refuse(v, crowded)
		return nil, errRefused
	case cl.open.Load() >= int64(l.Connections):
		cl.refuse(v, full)
		return nil, errRefused
	case client.AddrVerified && !cl.takeSlot(v):
		return nil, errRefused
	}
	v.shaking = true
	cl.shaking.Add(1)
	context.AfterFunc(ctx, func() { cl.leave(v) })
	return context.WithValue(ctx, connUsageKey{}, v), nil
}

// admit is called when the handshake of the connection with the context ctx is complete. It reports whether the
// limits on connections allow this one.
func (cl *connLimiter) admit(ctx context.Context) bool {
	v := ctx.Value(connUsageKey{}).(*connUsage)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.shaking { // it has left already
		return false
	}
	v.shaking = false
	cl.shaking.Add(-1)
	if !v.placed && !cl.takeSlot(v) {
		return false
	}
	cl.metrics.outcomes[served].Inc()
	return true
}

// takeSlot counts v against the limits of the listener and of its address. If either is reached it counts the refusal
// and reports false.
func (cl *connLimiter) takeSlot(v *connUsage) bool {
	why := full
	open := cl.open.Add(1)
	if open <= int64(cl.limits().Connections) {
		v.placed = cl.gate == nil || cl.gate.Enter(v.remote.Addr())
		if v.placed {
			cl.metrics.open.Inc()
			return true
		}
		why = address
	}
	cl.open.Add(-1)
	cl.refuse(v, why)
	return false
}

// leave gives back what a connection that has ended held.
func (cl *connLimiter) leave(v *connUsage) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.shaking {
		v.shaking = false
		cl.shaking.Add(-1)
		cl.metrics.outcomes[failed].Inc()
	}
	if v.placed {
		if cl.gate != nil {
			cl.gate.Leave(v.remote.Addr())
		}
		cl.open.Add(-1)
		cl.metrics.open.Dec()
	}
}

func (cl *connLimiter) refuse(v *connUsage, why outcome) {
	cl.metrics.outcomes[why].Inc()
	ok, suppressed := cl.warned[why].Allow("refused", adapter.WarnEvery)
	switch remote := v.remote.String(); {
	case !ok:
	case why == address:
		cl.log.Info("connection refused: too many connections from its address", "remote", remote, "suppressed", suppressed)
	case why == full:
		cl.log.Warn("connection refused: the listener has its maximum of connections (limits.connections)", "limit", cl.limits().Connections, "remote", remote, "suppressed", suppressed)
	default:
		cl.log.Warn("connection refused: too many handshakes of HTTP/3 at once; browsers use TCP meanwhile", "limit", cl.limits().Handshakes, "remote", remote, "suppressed", suppressed)
	}
}

// addrPort returns the address of a UDP peer, with IPv4 addresses unmapped.
func addrPort(a net.Addr) netip.AddrPort {
	u, _ := a.(*net.UDPAddr)
	ap := u.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
