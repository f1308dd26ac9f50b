package hosts

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// Where two edges are that are configured as docs/reference/by-hand.md says: nothing in the config tells how
// others reach them, and what their machines have beside that address is the same on both.
func TestEdgesAdvertiseWhereOthersReachThem(test *testing.T) {
	t := story(test)
	needHosts(t)
	const docker = "link add docker0 type bridge, addr add 172.17.0.1/16 dev docker0, link set docker0 up"
	f := func(name, net, more, join, want string) {
		t.Run(name, func(test *testing.T) {
			t := recorder{test}
			t.Parallel()
			p := newPair(t, net, more)
			p.start(0, join)
			p.start(1, strings.ReplaceAll(join, "none", "$1"))
			p.meets(want)
		})
	}
	f("public", "11.0.#.$/24", "", "$1 $2", "$1 $2")
	f("docker", "11.0.#.$/24", docker, "$1 $2", "$1 $2")
	// Until the second one joins, the first takes the network of its storage for the one to use.
	f("storage", "11.0.#.$/24", "link add san0 type veth peer name san1, link set san1 up, addr add 10.9.0.1/24 dev san0, link set san0 up", "none", "$1 $2")
	f("IPv6 alone", "2001:db8:#::$/64", "", "$1 $2", "$1 $2")
	f("both, and seeds of IPv6", "2001:db8:#::$/64", "addr add 11.0.#.$/24 dev eth0", "$1 $2", "$1 $2")
}

// A machine gets another address while its edge runs, as by DHCP: the others find it there.
func TestAnEdgeThatMovesIsFollowed(test *testing.T) {
	t := story(test)
	needHosts(t)
	p := newPair(t, "11.0.#.$/24", "")
	p.start(0, "$1")
	p.start(1, "$1")
	p.meets("$1 $2")
	host := p.nodes[1].host
	if err := ip("-n "+host+" addr del "+p.own("11.0.#.2/24 dev eth0"), "-n "+host+" addr add "+p.own("11.0.#.9/24 dev eth0")); err != nil {
		t.Fatal(err)
	}
	p.meets("$1 11.0.#.9")
}

// A pair is two machines of one network, $1 and $2.
type pair struct {
	*world
	net   string // of both, with $ for the number
	nodes [2]*node
}

// newPair gives both the address in net and, by lines for ip, more.
func newPair(t testing.TB, net, more string) *pair {
	t.Helper()
	p := &pair{world: &world{TB: t, dir: t.TempDir(), nth: int(worlds.Add(1))}}
	p.net = p.own(net)
	p.file("cluster.key", secret+"\n")
	for i := range p.nodes {
		n := p.node(fmt.Sprint("e", i+1), 11+i)
		p.nodes[i] = n
		lines := []string{"addr flush dev eth0 scope global", "addr add " + p.net + " dev eth0 nodad"}
		if more != "" {
			lines = append(lines, strings.Split(p.own(more), ", ")...)
		}
		if !strings.Contains(p.net, ":") {
			lines[1] = "addr add " + p.net + " dev eth0"
		}
		for _, line := range lines {
			if err := ip("-n " + n.host + " " + strings.ReplaceAll(line, "$", fmt.Sprint(i+1))); err != nil {
				t.Fatal(err)
			}
		}
	}
	return p
}

// own puts the number of this world in for #: all worlds are on one wire.
func (p *pair) own(text string) string { return strings.ReplaceAll(text, "#", fmt.Sprint(p.nth)) }

// at puts addresses in for $1 and $2.
func (p *pair) at(text string) (addrs []string) {
	for _, f := range strings.Fields(p.own(text)) {
		if n, ok := strings.CutPrefix(f, "$"); ok {
			addr, _, _ := strings.Cut(p.net, "/")
			f = strings.ReplaceAll(addr, "$", n)
		}
		addrs = append(addrs, f)
	}
	return addrs
}

// start starts an edge with the seeds named; "none": it has none.
func (p *pair) start(i int, join string) {
	p.Helper()
	n := p.nodes[i]
	p.file("trust.yaml", "fetch: {trust_network: true}\n") // the hosts' network has public addresses
	n.args = []string{"edge", "--config", filepath.Join(p.dir, "trust.yaml"), "--public", "--origin", "http://127.0.0.1:1", "--cluster-key", filepath.Join(p.dir, "cluster.key"), "--name", n.name}
	for _, addr := range p.at(join) {
		if addr != "none" {
			n.args = append(n.args, "--join", joinPort(addr))
		}
	}
	n.start()
}

func joinPort(addr string) string {
	if strings.Contains(addr, ":") {
		addr = "[" + addr + "]"
	}
	return addr + ":7946"
}

// meets waits until both edges find nothing wrong, and each other where they are wanted.
func (p *pair) meets(want string) {
	p.Helper()
	var at []string
	for _, addr := range p.at(want) {
		at = append(at, joinPort(addr))
	}
	for _, n := range p.nodes {
		took := eventually(p, n.name+" has met the other", func() error {
			out, err := onHost(n.host, binary, "cluster", "status", "--check", "--json").Output()
			var c struct {
				Members []struct{ Gossip, Peer string }
			}
			if json.Unmarshal(out, &c) != nil || err != nil {
				return fmt.Errorf("%w: %s", err, out)
			}
			var got []string
			for _, m := range c.Members {
				got = append(got, m.Gossip)
				if m.Peer != strings.TrimSuffix(m.Gossip, "7946")+"8091" {
					return fmt.Errorf("peers are asked at %s", m.Peer)
				}
			}
			if !slices.Equal(got, at) {
				return fmt.Errorf("%v, want %v", got, at)
			}
			return nil
		})
		p.Logf("%s after %v", n.name, took.Round(10*time.Millisecond))
	}
}
