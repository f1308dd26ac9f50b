package cluster

import (
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"weir/bench/tier"
)

// A machine is a routing table: prefixes, and the address that packets to them leave from.
type machine []string

func (m machine) route(to netip.AddrPort) netip.Addr {
	for _, r := range m {
		prefix, from, _ := strings.Cut(r, " ")
		if netip.MustParsePrefix(prefix).Contains(to.Addr()) {
			if from == "" { // its own
				return to.Addr()
			}
			return netip.MustParseAddr(from)
		}
	}
	return netip.Addr{}
}

// placed is a node on a machine, of which gossip listens at bound.
func placed(t *testing.T, bound string, m machine, guess string, dns *names, change func(*Options)) *Cluster {
	t.Helper()
	o := Options{Resolver: dns, route: m.route, guess: func() netip.Addr { return netip.MustParseAddr(guess) }}
	if change != nil {
		change(&o)
	}
	c := newCluster(t, o)
	c.bound = netip.MustParseAddrPort(bound)
	return c
}

// An edge tells the others the address that packets to them leave from, whatever other
// addresses its machine has.
func TestAdvertisedAddressIsTheOneTowardsTheSeeds(t *testing.T) {
	server := machine{"127.0.0.0/8 127.0.0.1", "203.0.113.1/32", "172.17.0.1/32", "10.8.0.1/32", "2001:db8::1/128",
		"172.17.0.0/16 172.17.0.1", "10.8.0.0/24 10.8.0.1", "2001:db8::/32 2001:db8::1", "fe80::/10 fe80::1", "0.0.0.0/0 203.0.113.1"}
	dns := &names{hosts: map[string][]string{"e1": {"203.0.113.1", "2001:db8::1"}, "e2": {"203.0.113.2", "2001:db8::2"}, "e3": {"2001:db8::3"},
		"self": {"127.0.1.1"}, "vpn": {"10.8.0.7"}, "nat": {"198.51.100.7"}}}
	f := func(bound, join, want string, change ...func(*Options)) {
		t.Helper()
		c := placed(t, bound, server, "192.0.2.66", dns, func(o *Options) {
			o.Join = strings.Fields(join)
			for _, f := range change {
				f(o)
			}
		})
		seeds, _ := c.seeds(t.Context())
		if p := c.findAddress(t.Context(), seeds); p.at.String()+" "+p.why != want {
			t.Errorf("%s with %s: %v %s, want %s", bound, join, p.at, p.why, want)
		}
	}
	f("0.0.0.0:7946", "203.0.113.1:7946 203.0.113.2:7946", "203.0.113.1:7946 "+bySeeds)
	f("0.0.0.0:7946", "e1:7946 e2:7946", "203.0.113.1:7946 "+bySeeds)
	f("[::]:7946", "e1:7946 e2:7946 e3:7946", "[2001:db8::1]:7946 "+bySeeds) // one edge has nothing else
	f("0.0.0.0:7946", "vpn:7946", "10.8.0.1:7946 "+bySeeds)
	f("0.0.0.0:7946", "e1:7946 nowhere:7946", "203.0.113.1:7946 "+bySelf) // the others are not in DNS yet
	f("0.0.0.0:7946", "self:7946 nowhere:7946", "192.0.2.66:7946 "+byCards)
	f("0.0.0.0:7946", "127.0.0.1:7947", "192.0.2.66:7946 "+byCards)
	f("0.0.0.0:7946", "[fe80::2]:7946", "192.0.2.66:7946 "+byCards)
	f("0.0.0.0:7946", "", "192.0.2.66:7946 "+byCards)
	f("10.8.0.1:7946", "e2:7946", "10.8.0.1:7946 "+byBind)
	f("127.0.0.1:7946", "e2:7946", "127.0.0.1:7946 "+byBind)
	f("0.0.0.0:7946", "e2:7946", "198.51.100.7:17946 "+byAdvertise, func(o *Options) { o.Advertise = "nat:17946" })
	f("0.0.0.0:7946", "e2:7946", "203.0.113.1:7946 "+bySeeds, func(o *Options) { o.Advertise = "nowhere:17946" })
}

// Without a seed the members that have joined say how this node is reached.
func TestMembersSayWhereANodeIsThatHasNoSeeds(t *testing.T) {
	c := placed(t, "0.0.0.0:7946", machine{"10.9.0.1/32", "0.0.0.0/0 203.0.113.1"}, "10.9.0.1", nil, nil)
	first := c.findAddress(t.Context(), nil)
	if first.at.String() != "10.9.0.1:7946" || !first.guess {
		t.Fatalf("%+v", first)
	}
	c.advertised.Store(&first)
	c.markLost(&member{name: "b", gossip: "203.0.113.2:7946"})
	if p := c.findAddress(t.Context(), nil); p.at.String() != "203.0.113.1:7946" || p.guess || p.why != byMembers {
		t.Errorf("%+v", p)
	}
}

// DNS that fails, or gives its addresses in another order, moves nobody; nor does a
// machine that has no address for a moment.
func TestAPlaceIsKept(t *testing.T) {
	dns := &names{hosts: map[string][]string{"nat": {"198.51.100.7"}, "e2": {"10.8.0.2", "203.0.113.2"}}}
	m := machine{"10.8.0.0/24 10.8.0.1", "0.0.0.0/0 203.0.113.1"}
	f := func(advertise, then string, change func(c *Cluster)) {
		t.Helper()
		c := placed(t, "0.0.0.0:7946", m, "127.0.0.1", dns, func(o *Options) { o.Advertise, o.Join = advertise, []string{"e2:7946"} })
		for i := range 2 {
			seeds, _ := c.seeds(t.Context())
			p := c.findAddress(t.Context(), seeds)
			if i == 1 && p.at.String() != then {
				t.Errorf("%v, want %s", p.at, then)
			}
			c.advertised.Store(&p)
			change(c)
		}
	}
	f("nat:7946", "198.51.100.7:7946", func(*Cluster) { dns.set("nat", "198.51.100.8", "198.51.100.7") })
	f("nat:7946", "198.51.100.8:7946", func(*Cluster) { dns.set("nat") })
	f("", "10.8.0.1:7946", func(*Cluster) { dns.set("e2", "203.0.113.2", "10.8.0.2") })
	f("", "203.0.113.1:7946", func(c *Cluster) { c.opts.route = machine{}.route })
	f("", "203.0.113.1:7946", func(c *Cluster) { // but for that of docker0
		c.opts.route = machine{"172.17.0.1/32"}.route
		c.opts.guess = func() netip.Addr { return netip.MustParseAddr("172.17.0.1") }
	})
}

// A name that has another address whenever it is looked up, or a machine whose addresses come and go,
// costs the cluster a move now and then, and no more.
func TestANodeDoesNotMoveAllTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r moveBackoff
		moves := func(during time.Duration) (n int) {
			for end := time.Now().Add(during); time.Now().Before(end); time.Sleep(defaultRejoin) {
				if r.expired(defaultRejoin) {
					n++
				}
			}
			return n
		}
		if n := moves(10 * time.Second); n != 2 {
			t.Errorf("%d moves at first, want 2", n)
		}
		if n := moves(24 * time.Hour); n > 6*24+10 {
			t.Errorf("%d moves in a day", n)
		}
		time.Sleep(calmAfter)
		if n := moves(10 * time.Second); n != 2 {
			t.Errorf("%d moves after a calm hour, want 2", n)
		}
	})
}

// Others may speak of a node as it was before it moved: it is not another one of its name, which it
// would leave the cluster to, without a word when it stops.
func TestAFormerAddressIsNoTwin(t *testing.T) {
	c := newCluster(t, Options{Name: "b"})
	at := func(ip string, began int64) *memberlist.Node {
		m := c.meta()
		m.started = began
		return &memberlist.Node{Name: "b", Addr: net.ParseIP(ip), Port: 7946, Meta: m.append(nil)}
	}
	c.markAllLost(netip.MustParseAddrPort("203.0.113.1:7946"))
	f := func(other *memberlist.Node, want string) {
		t.Helper()
		delegate{c}.NotifyConflict(at("203.0.113.9", c.started), other)
		if got := c.Twin(); got != want {
			t.Errorf("taken by %q, want %q", got, want)
		}
	}
	f(at("203.0.113.1", c.started), "")
	f(at("203.0.113.1", c.started-1), "203.0.113.1:7946") // a container that has got the address since
}

// The address that an operator gives by name changes while a node runs: the others ask it
// at the new one within a moment, and it leaves in order from there. No name at all yet is no
// reason not to begin.
func TestANodeFollowsItsAdvertisedName(t *testing.T) {
	tier.Long(t)
	dns := &names{hosts: map[string][]string{}}
	start := func(name, bind, advertise string, join ...string) *Cluster {
		c := newCluster(t, Options{Name: name, Bind: bind, Advertise: advertise, Join: join, Secret: secret, Resolver: dns, RejoinEvery: 50 * time.Millisecond,
			route: machine{"127.0.0.0/8"}.route, guess: func() netip.Addr { return netip.MustParseAddr("127.0.0.1") }})
		go func() { _ = c.Run(t.Context()) }()
		<-c.Up()
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	a := start("a", "127.0.0.1:0", "")
	b := start("b", "0.0.0.0:0", "b.example", a.Addr())
	port := netip.MustParseAddrPort(b.Addr()).Port()
	is := func(ip, trouble string) {
		t.Helper()
		want := netip.AddrPortFrom(netip.MustParseAddr(ip), port).String()
		for end := time.Now().Add(2 * time.Minute); ; time.Sleep(5 * time.Millisecond) {
			seen := ""
			for _, m := range a.Members() {
				if m.Name == "b" && m.State == Alive {
					seen = m.Gossip + " " + m.Peer
				}
			}
			addr, _ := b.Advertised()
			if seen == want+" "+ip+":8091" && addr == want && a.Alive() == 2 && b.Alive() == 2 && strings.HasPrefix(b.Unreachable(), trouble) && (trouble != "") == (b.Unreachable() != "") {
				return
			}
			if time.Now().After(end) {
				t.Fatalf("a sees b at %q, b says %s, want %s; %s", seen, addr, want, b.Unreachable())
			}
		}
	}
	is("127.0.0.1", "cannot resolve cluster.advertise")
	dns.set("b.example", "127.0.0.2")
	is("127.0.0.2", "")
	dns.set("b.example", "127.0.0.3")
	is("127.0.0.3", "")
	if err := b.Leave(time.Minute); err != nil {
		t.Error(err)
	}
	for end := time.Now().Add(2 * time.Minute); a.Alive() != 1; time.Sleep(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("it does not leave from there")
		}
	}
}
