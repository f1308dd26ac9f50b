package wire

import (
	"hash/fnv"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// nearWithin is the round trip below which Linux sends larger bursts than the rate calls for. They have 64 KiB without
// any delay, and half as much for each 512 µs (tcp_tso_rtt_log in the kernel's ip-sysctl).
const nearWithin = 2 * time.Millisecond

// A congestionChooser takes near clients off BBR, where that is the machine's default. A shaper drops their bursts whole,
// and BBR does not slow down for that, so single viewers starve for seconds on an uplink that has room. The zero value
// is ready to use.
type congestionChooser struct {
	// near has the hashes of networks that have been near. A handshake that waits behind a segment seems far.
	near [1024]atomic.Uint64
}

// choose sets the congestion control of a connection that has just been accepted.
func (c *congestionChooser) choose(conn net.Conn) {
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return
	}
	remote, ok := tcp.RemoteAddr().(*net.TCPAddr)
	if ok && !remote.IP.IsLoopback() {
		control(tcp, func(fd int) { c.chooseFor(fd, remote.AddrPort().Addr()) })
	}
}

// chooseFor leaves a socket as it is if the kernel refuses, as it does where the operator has locked the choice for a route.
func (c *congestionChooser) chooseFor(fd int, client netip.Addr) {
	name, err := unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION)
	if err != nil || !strings.HasPrefix(name, "bbr") {
		return
	}
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil || !c.isNear(client, time.Duration(info.Rtt)*time.Microsecond) {
		return
	}
	if unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "cubic") != nil {
		_ = unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno") // it needs no privilege
	}
}

// isNear reports whether a client, or an earlier one of its network, has had a short round trip. One of 0 is not known.
func (c *congestionChooser) isNear(client netip.Addr, roundTrip time.Duration) bool {
	network := hashOfNetwork(client)
	slot := &c.near[network%uint64(len(c.near))]
	if roundTrip > 0 && roundTrip < nearWithin {
		slot.Store(network)
		return true
	}
	return slot.Load() == network
}

// hashOfNetwork returns the hash of an address's /24, or of its /48 in IPv6.
func hashOfNetwork(a netip.Addr) uint64 {
	address := a.As16()
	prefix := address[:6]
	if a.Unmap().Is4() {
		prefix = address[:15]
	}
	h := fnv.New64a()
	_, _ = h.Write(prefix)
	return h.Sum64()
}
