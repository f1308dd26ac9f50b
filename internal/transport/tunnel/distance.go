package tunnel

import (
	"net"
	"time"
)

// farFrom is the round trip from which a machine is far.
const farFrom = 20 * time.Millisecond

// socketInfo is what the kernel has measured of a connection so far.
type socketInfo struct {
	roundTrip  time.Duration // the shortest
	received   int64         // bytes
	outOfOrder uint32        // packets that have arrived behind a missing one
}

// A site is a machine at one address.
type site struct{ key, host string }

// maxSites bounds the near sites that an endpoint remembers.
const maxSites = 1 << 14

// fitToDistance has a new connection to a far machine use BBR. CUBIC, which is Linux's default, takes each lost packet for
// congestion, and starts slowly again after each pause. Over 200 ms with 0.1 % loss it carries less than one channel.
//
// A machine that has been near stays so, since a handshake that waits in a full uplink seems far.
func (e *Endpoint) fitToDistance(c *Conn) {
	info, ok := infoOf(c.tcp)
	if !ok || c.service == Unnamed {
		return
	}
	host, _, _ := net.SplitHostPort(c.tcp.RemoteAddr().String())
	at := site{c.key, host}
	e.mu.Lock()
	if len(e.near) >= maxSites {
		clear(e.near)
	}
	if info.roundTrip < farFrom {
		e.near[at] = true
	}
	c.isFar = !e.near[at]
	e.mu.Unlock()
	if c.isFar {
		useBBR(c.tcp)
	}
}

// A Sample is what one connection that this machine has opened has received since the last one.
type Sample struct {
	Service   Service
	RoundTrip time.Duration // 0: the other machine is near, and nothing is measured
	Received  int64         // bytes
	Lost      bool          // a packet was missing
}

// Sample returns one for each connection that this machine has opened. Calls do not overlap.
func (e *Endpoint) Sample() (all []Sample) {
	var far []*Conn
	e.mu.Lock()
	for c := range e.open {
		switch {
		case !c.isClient:
		case c.isFar:
			far = append(far, c)
		default:
			all = append(all, Sample{Service: c.service})
		}
	}
	e.mu.Unlock()
	for _, c := range far {
		now, ok := infoOf(c.tcp)
		if !ok {
			continue
		}
		all = append(all, Sample{Service: c.service, RoundTrip: now.roundTrip, Received: now.received - c.sampled.received,
			Lost: now.outOfOrder != c.sampled.outOfOrder})
		c.sampled = now
	}
	return all
}
