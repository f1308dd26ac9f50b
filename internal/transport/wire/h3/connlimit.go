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
func (d *connLimiter) mustValidate(net.Addr) bool {
	busy := d.shaking.Load() >= int64(max(d.limits().Handshakes/16, 1))
	if busy {
		d.metrics.retries.Inc()
	}
	return busy
}

// beginHandshake implements [quic.Transport.ConnContext]: it is called before any cryptography is spent on a
// connection, for one at a time. ctx ends with the connection, also if its handshake fails.
func (d *connLimiter) beginHandshake(ctx context.Context, client *quic.ClientInfo) (context.Context, error) {
	v := &connUsage{remote: addrPort(client.RemoteAddr)}
	switch l := d.limits(); {
	case d.shaking.Load() >= int64(l.Handshakes):
		d.refuse(v, crowded)
		return nil, errRefused
	case d.open.Load() >= int64(l.Connections):
		d.refuse(v, full)
		return nil, errRefused
	case client.AddrVerified && !d.takeSlot(v):
		return nil, errRefused
	}
	v.shaking = true
	d.shaking.Add(1)
	context.AfterFunc(ctx, func() { d.leave(v) })
	return context.WithValue(ctx, connUsageKey{}, v), nil
}

// admit is called when the handshake of the connection with the context ctx is complete. It reports whether the
// limits on connections allow this one.
func (d *connLimiter) admit(ctx context.Context) bool {
	v := ctx.Value(connUsageKey{}).(*connUsage)
	v.mu.Lock()
	defer v.mu.Unlock()
	if !v.shaking { // it has left already
		return false
	}
	v.shaking = false
	d.shaking.Add(-1)
	if !v.placed && !d.takeSlot(v) {
		return false
	}
	d.metrics.outcomes[served].Inc()
	return true
}

// takeSlot counts v against the limits of the listener and of its address. If either is reached it counts the refusal
// and reports false.
func (d *connLimiter) takeSlot(v *connUsage) bool {
	why := full
	open := d.open.Add(1)
	if open <= int64(d.limits().Connections) {
		v.placed = d.gate == nil || d.gate.Enter(v.remote.Addr())
		if v.placed {
			d.metrics.open.Inc()
			return true
		}
		why = address
	}
	d.open.Add(-1)
	d.refuse(v, why)
	return false
}

// leave gives back what a connection that has ended held.
func (d *connLimiter) leave(v *connUsage) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.shaking {
		v.shaking = false
		d.shaking.Add(-1)
		d.metrics.outcomes[failed].Inc()
	}
	if v.placed {
		if d.gate != nil {
			d.gate.Leave(v.remote.Addr())
		}
		d.open.Add(-1)
		d.metrics.open.Dec()
	}
}

func (d *connLimiter) refuse(v *connUsage, why outcome) {
	d.metrics.outcomes[why].Inc()
	ok, suppressed := d.warned[why].Allow("refused", adapter.WarnEvery)
	switch remote := v.remote.String(); {
	case !ok:
	case why == address:
		d.log.Info("connection refused: too many connections from its address", "remote", remote, "suppressed", suppressed)
	case why == full:
		d.log.Warn("connection refused: the listener has its maximum of connections (limits.connections)", "limit", d.limits().Connections, "remote", remote, "suppressed", suppressed)
	default:
		d.log.Warn("connection refused: too many handshakes of HTTP/3 at once; browsers use TCP meanwhile", "limit", d.limits().Handshakes, "remote", remote, "suppressed", suppressed)
	}
}

// addrPort returns the address of a UDP peer, with IPv4 addresses unmapped.
func addrPort(a net.Addr) netip.AddrPort {
	u, _ := a.(*net.UDPAddr)
	ap := u.AddrPort()
	return netip.AddrPortFrom(ap.Addr().Unmap(), ap.Port())
}
