package cluster

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	skewWarned   = 2 * time.Second // difference of clocks from which on a warning is logged; requests are refused at 30 s
	skewFine     = time.Second     // difference below which the warning is over
	clockVersion = 1
)

// A skew is how far a member's clock is ahead of this node's, measured with its last answer to a
// probe.
type skew struct {
	by     time.Duration // negative: it is behind
	within time.Duration // error of by: the way there or back may account for all of it
	warned bool
}

// AckPayload implements [memberlist.PingDelegate]: the answer to a probe carries the time, as 1
// byte version, 1, and 8 bytes nanoseconds since 1970.
func (d delegate) AckPayload() []byte {
	return binary.BigEndian.AppendUint64([]byte{clockVersion}, uint64(d.c.opts.now().UnixNano()))
}

// NotifyPingComplete implements [memberlist.PingDelegate]. Each member is probed
// about once in as many seconds as there are members.
func (d delegate) NotifyPingComplete(n *memberlist.Node, rtt time.Duration, payload []byte) {
	d.c.updateDistance(n.Name, rtt)
	if len(payload) != 9 || payload[0] != clockVersion {
		return
	}
	there := time.Unix(0, int64(binary.BigEndian.Uint64(payload[1:])))
	d.c.updateClock(n.Name, skew{by: there.Sub(d.c.opts.now().Add(-rtt / 2)), within: rtt / 2})
}

// updateClock notes the clock of a member.
func (c *Cluster) updateClock(name string, s skew) {
	c.mu.Lock()
	if c.members[name] == nil {
		c.mu.Unlock()
		return // it has gone in the meantime
	}
	// What the network may account for is not taken for a wrong clock.
	old, off := c.skews[name], s.by.Abs()-s.within
	s.warned = off >= skewWarned || old.warned && off >= skewFine
	c.skews[name] = s
	c.mu.Unlock()
	switch {
	case s.warned && !old.warned:
		c.log.Warn("clocks of edges differ: at 30 s they refuse each other's requests, check NTP on both",
			"edge", name, "clock_ahead", s.by.Round(time.Millisecond), "precision", s.within)
	case old.warned && !s.warned:
		c.log.Info("clocks of edges agree again", "edge", name)
	}
}

// ClockSkew returns the largest difference between the clock of a member and this node's, in either
// direction.
func (c *Cluster) ClockSkew() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	var most time.Duration
	for _, s := range c.skews {
		most = max(most, s.by.Abs())
	}
	return most
}

// ahead returns how many seconds each member's clock is ahead of this node's.
func (c *Cluster) ahead() map[string]float64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	out := make(map[string]float64, len(c.skews))
	for name, s := range c.skews {
		out[name] = math.Round(s.by.Seconds()*1000) / 1000
	}
	return out
}
