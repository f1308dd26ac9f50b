package cluster

import (
	"encoding/binary"
	"net"
)

// An Address is where viewers reach a node that has no [Options.Public].
type Address struct {
	Host        string // a name or an IP address, without brackets; "": there is none
	HTTP, HTTPS uint16 // its ports; 0: it has no such listener
	Named       bool   // the operator has chosen Host; otherwise it is an address of the machine
}

// addressHead is the bytes before the host in gossip: a flag for Named, and the two ports.
const addressHead = 5

// MaxHost is the length of the longest [Address.Host].
const MaxHost = maxPublic - addressHead

// SetAddress announces where viewers reach this node.
// An address with a malformed host counts as none.
func (c *Cluster) SetAddress(a Address) {
	if c.opts.Public != "" || !a.valid() {
		a = Address{}
	}
	if was := c.address.Load(); was == nil || *was != a {
		c.address.Store(&a)
		c.announceSoon()
	}
}

// SetAutoscaled announces whether this node may vanish, so that other edges send it only signed segments.
func (c *Cluster) SetAutoscaled(is bool) {
	if c.autoscaled.CompareAndSwap(!is, is) {
		c.announceSoon()
	}
}

// IsAutoscaled reports whether a member that is alive or lost has announced so.
func (c *Cluster) IsAutoscaled(name string) bool {
	if m := c.view.Load().member(name); m != nil {
		return m.autoscaled
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lost[name].autoscaled
}

func (a Address) valid() bool {
	return a.Host != "" && len(a.Host) <= MaxHost && checkPeerAddr(net.JoinHostPort(a.Host, "1")) == nil
}

func (a Address) append(b []byte) []byte {
	b = append(b, byte(btoi(a.Named)))
	b = binary.BigEndian.AppendUint16(b, a.HTTP)
	b = binary.BigEndian.AppendUint16(b, a.HTTPS)
	return append(b, a.Host...)
}

func parseAddress(b []byte) (a Address, ok bool) {
	if len(b) <= addressHead {
		return a, false
	}
	a.Named = b[0]&1 != 0
	a.HTTP = binary.BigEndian.Uint16(b[1:])
	a.HTTPS = binary.BigEndian.Uint16(b[3:])
	a.Host = string(b[addressHead:])
	return a, a.valid()
}
