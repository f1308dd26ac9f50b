package uplink

import (
	"io/fs"
	"net/netip"
	"testing"
	"testing/fstest"
	"time"
)

func TestOnlyRealCardsHaveASpeed(t *testing.T) {
	sys := fstest.MapFS{"bond/lower_a": {}, "bond/lower_b": {}, "bond/bonding/mode": {Data: []byte("active-backup")}, "vlan/lower_bond": {}}
	for _, name := range []string{"a", "b", "guest", "veth", "bond"} {
		sys[name+"/speed"] = &fstest.MapFile{Data: []byte("1000\n")}
	}
	for name, driver := range map[string]string{"a": "igb", "b": "igb", "guest": "e1000"} {
		sys[name+"/device/driver"] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("../" + driver)}
	}
	l := links{sys: sys}
	for name, want := range map[string]int64{"a": 125e6, "guest": 0, "veth": 0, "bond": 125e6, "vlan": 125e6} {
		if got := l.cardSpeed(name, nil, maxDepth); got != want {
			t.Errorf("%s has %d, want %d", name, got, want)
		}
	}
}

// Viewers are behind one router, so an edge whose bond chooses a card by MAC addresses is full at that card's speed.
func TestABondCountsTheCardsThatViewersFill(t *testing.T) {
	f := func(mode, policy, dynamic string, cards int64) {
		t.Helper()
		sys := fstest.MapFS{"bond/lower_a": {}, "bond/lower_b": {}}
		for name, text := range map[string]string{"a/speed": "1000", "b/speed": "1000", "bond/speed": "2000",
			"bond/bonding/mode": mode, "bond/bonding/xmit_hash_policy": policy, "bond/bonding/tlb_dynamic_lb": dynamic} {
			sys[name] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		for _, name := range []string{"a", "b"} {
			sys[name+"/device/driver"] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("../igb")}
		}
		l := links{sys: sys}
		if got := l.cardSpeed("bond", nil, maxDepth); got != cards*125e6 {
			t.Errorf("%s with %s has %d, want %d cards", mode, policy, got, cards)
		}
	}
	f("802.3ad 4", "layer2 0", "1", 1)
	f("802.3ad 4", "vlan+srcmac 5", "1", 1)
	f("802.3ad 4", "layer2+3 2", "1", 2)
	f("802.3ad 4", "layer3+4 1", "1", 2)
	f("balance-xor 2", "layer2 0", "1", 1)
	f("balance-xor 2", "encap3+4 4", "1", 2)
	f("broadcast 3", "layer3+4 1", "1", 1)
	f("balance-rr 0", "layer2 0", "1", 2)
	f("balance-alb 6", "layer2 0", "1", 2)
	f("balance-alb 6", "layer2 0", "0", 1)
	f("balance-tlb 5", "layer2 0", "1", 1)
}

func TestTheUplinkIsTheViewersInterfaceAndMayLie(t *testing.T) {
	public := netip.MustParseAddr("192.0.2.1")
	l := links{byName: map[string]*link{"wan": {card: 100}, "lan": {card: 9000}}, byAddress: map[netip.Addr]string{public: "wan"}}
	var second, sent int64
	f := func(local netip.Addr, rate, want int64) {
		t.Helper()
		for range 20 {
			second++
			sent += rate
			l.count(time.Unix(second, 0), map[string]int64{"wan": sent, "lan": 5000 * second, "lo": 1e9 * second}, local)
		}
		if got := l.speed(); got != want {
			t.Errorf("a speed of %d, want %d", got, want)
		}
	}
	f(netip.Addr{}, 0, 9000)
	f(public, 100, 100)
	f(public, 200, 0)
	f(public, 10, 0)
}
