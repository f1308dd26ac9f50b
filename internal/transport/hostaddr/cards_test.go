package hostaddr

import (
	"net/netip"
	"slices"
	"testing"
)

// What nothing says is guessed: never the bridge of Docker where there is anything else.
func TestTheLikeliestCardIsGuessed(t *testing.T) {
	f := func(want string, cards ...netAddr) {
		t.Helper()
		for range 2 {
			if got := choose(cards); got.String() != want {
				t.Errorf("%v: %v, want %s", cards, got, want)
			}
			slices.Reverse(cards)
		}
	}
	at := netip.MustParseAddr
	lo, docker := netAddr{addr: at("127.0.0.1")}, netAddr{addr: at("172.17.0.1"), bridge: true}
	public, private := netAddr{addr: at("203.0.113.1"), defaultRoute: true}, netAddr{addr: at("10.0.0.2")}
	f("203.0.113.1", lo, docker, public)
	f("10.0.0.2", lo, docker, public, private)
	f("192.168.1.5", lo, docker, private, netAddr{addr: at("192.168.1.5"), defaultRoute: true, bridge: true}) // a host of virtual machines
	f("203.0.113.1", public, netAddr{addr: at("2001:db8::1"), defaultRoute: true}, netAddr{addr: at("fe80::1"), defaultRoute: true})
	f("2001:db8::1", lo, docker, netAddr{addr: at("2001:db8::1"), defaultRoute: true})
	f("172.17.0.1", lo, docker)
	f("127.0.0.1", lo)
	f("127.0.0.1")
}

// This machine's own routes, none of which needs a network.
func TestRoutesOfThisMachine(t *testing.T) {
	if got := RouteTo(netip.MustParseAddrPort("127.0.0.1:7946")); got.String() != "127.0.0.1" {
		t.Errorf("to itself by %v", got)
	}
	if got := Guess(); !got.IsValid() || got.IsUnspecified() {
		t.Errorf("guessed %v", got)
	}
}
