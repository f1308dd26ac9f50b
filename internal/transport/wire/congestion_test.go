package wire

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestAClientIsNearIfItsNetworkHasBeen(t *testing.T) {
	var c congestionChooser
	f := func(client string, roundTrip time.Duration, want bool) {
		t.Helper()
		if got := c.isNear(netip.MustParseAddr(client), roundTrip); got != want {
			t.Errorf("%s at %v is near: %v", client, roundTrip, got)
		}
	}
	const short, queued = 300 * time.Microsecond, 50 * time.Millisecond
	f("192.0.2.1", 0, false)
	f("192.0.2.1", queued, false)
	f("192.0.2.1", short, true)
	f("::ffff:192.0.2.9", queued, true)
	f("198.51.100.1", queued, false)
	f("2001:db8:1::1", short, true)
	f("2001:db8:1:2::1", queued, true)
	f("2001:db8:2::1", queued, false)
}

func TestOnlyBBRIsReplacedAndNotOnLoopback(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	conn, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	var c congestionChooser
	client := netip.MustParseAddr("192.0.2.1")
	c.isNear(client, time.Microsecond) // a busy machine may delay the handshake
	f := func(before string, choose func(fd int), kept bool) {
		t.Helper()
		control(conn, func(fd int) {
			if err := unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, before); err != nil {
				t.Logf("this kernel does not offer %s: %v", before, err)
				return
			}
			choose(fd)
			after, err := unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION)
			if err != nil || (after == before) != kept {
				t.Errorf("%s has become %s: %v", before, after, err)
			}
		})
	}
	asNear := func(fd int) { c.chooseFor(fd, client) }
	f("reno", asNear, true)
	f("bbr", asNear, false)
	f("bbr", func(int) { c.choose(conn) }, true)
}
