package sources

import (
	"net"
	"net/netip"
	"testing"
)

// A router gives a tuner in the LAN a public IPv6 address beside its private one. Its list has to go on playing.
func TestAHostOfTheOwnIPv6NetworkIsNotOutside(t *testing.T) {
	var networks []net.Addr
	for _, text := range []string{"2a00:1:2:3::5/64", "81.2.3.4/24"} {
		ip, network, err := net.ParseCIDR(text)
		if err != nil {
			t.Fatal(err)
		}
		networks = append(networks, &net.IPNet{IP: ip, Mask: network.Mask})
	}
	f := func(address string, want bool) {
		t.Helper()
		if got := isOutsideOf(networks, netip.MustParseAddr(address)); got != want {
			t.Errorf("%s is outside: %t", address, got)
		}
	}
	f("2a00:1:2:3::9", false)
	f("192.168.178.9", false)
	f("2a00:1:2:4::9", true)
	f("81.2.3.9", true)
}
