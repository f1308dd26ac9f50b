package cluster

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// names is a DNS that changes: A records by name, and SRV records.
type names struct {
	mu    sync.Mutex // guards all below
	hosts map[string][]string
	srv   map[string][]*net.SRV
	asked int
}

func (d *names) LookupNetIP(ctx context.Context, _, host string) (ips []netip.Addr, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.asked++
	if host == "silent.example" {
		d.mu.Unlock()
		<-ctx.Done()
		d.mu.Lock()
		return nil, ctx.Err()
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	for _, s := range d.hosts[host] {
		ips = append(ips, netip.MustParseAddr(s))
	}
	if ips == nil {
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	return ips, nil
}

func (d *names) LookupSRV(_ context.Context, service, proto, name string) (string, []*net.SRV, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if service != "" || proto != "" || d.srv[name] == nil {
		return "", nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
	}
	return name, d.srv[name], nil
}

func (d *names) set(host string, ips ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hosts[host] = ips
}

// In Kubernetes the name of a headless service has the addresses of the pods
// there are: none when the first one starts, and other ones after each pod that
// is replaced. Edges find each other all the same, and one of them that comes
// back elsewhere is found at its new address.
func TestNamesAreLookedUpAtEachAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.end()
		dns := &names{hosts: map[string][]string{}, srv: map[string][]*net.SRV{}}
		headless := func(o *Options) {
			o.Join, o.Resolver = []string{"silent.example:1", "weir.default.svc:7946"}, dns
		}
		w.start("a", headless)
		w.start("b", headless)
		time.Sleep(20 * time.Second)
		w.within(0, all(1, "a", "b"))
		dns.set("weir.default.svc", "10.0.0.1", "10.0.0.2", "::ffff:10.0.0.77")
		w.within(10*time.Second, all(2, "a", "b"))

		// All pods are replaced while the new one waits; nobody it knew is left.
		w.nodes["a"].kill()
		w.nodes["b"].kill()
		dns.set("weir.default.svc", "10.0.0.3")
		w.start("c", headless)
		time.Sleep(8 * time.Second)
		dns.set("weir.default.svc", "10.0.0.3", "10.0.0.4")
		w.start("d", headless)
		w.within(10*time.Second, all(2, "c", "d"))
	})
}

// A name of SRV records brings hosts and ports; what does not resolve among
// them, and what says that there is no service, keeps nobody from the others.
func TestSeedsBySRV(t *testing.T) {
	dns := &names{
		hosts: map[string][]string{"e1.example.": {"10.0.0.1", "2001:db8::1"}, "e2.example.": {"10.0.0.2"}, ".": {"10.66.0.1"}},
		srv: map[string][]*net.SRV{"_gossip._tcp.edges.example": {
			{Target: "e1.example.", Port: 7946}, {Target: "gone.example.", Port: 7946}, {Target: "e2.example.", Port: 17946}, {Target: ".", Port: 1}}},
	}
	for i := range 200 {
		dns.srv["_many._tcp.example"] = append(dns.srv["_many._tcp.example"], &net.SRV{Target: "10.1.0.1", Port: uint16(1 + i)})
	}
	f := func(want string, join ...string) {
		t.Helper()
		c := newCluster(t, Options{Join: join, Resolver: dns})
		found, err := c.seeds(t.Context())
		targets := c.targets(found)
		slices.Sort(targets)
		if got := strings.Join(targets, " "); got != want || err == nil {
			t.Errorf("%v: %s, %v; want %s and an error", join, got, err, want)
		}
	}
	const srv = "10.0.0.1:7946 10.0.0.2:17946 [2001:db8::1]:7946"
	f(srv, "_gossip._tcp.edges.example")
	f("", "_none._tcp.edges.example")
	f("10.0.0.1:7946 10.0.0.2:17946 10.9.9.9:1 [2001:db8::1]:7946", "_none._tcp.edges.example", "10.9.9.9:1", "_gossip._tcp.edges.example")
	o := Options{Resolver: dns}
	if at, err := o.lookUp(t.Context(), "_many._tcp.example", 1); len(at) != maxRecords || err != nil {
		t.Errorf("%d addresses of a name of 200 records, %v", len(at), err)
	}
}

// However many names the resolver does not answer for, a round is over in two
// seconds, and the other seeds are tried.
func TestNamesDoNotDelayARound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dns := &names{hosts: map[string][]string{"good.example": {"10.0.0.8"}}}
		c := newCluster(t, Options{Resolver: dns, Join: []string{"silent.example:1", "silent.example:2", "silent.example:3", "10.0.0.9:1", "good.example:1"}})
		start := time.Now()
		found, err := c.seeds(t.Context())
		targets := c.targets(found)
		if took := time.Since(start); took > lookupTime || len(targets) != 2 || err == nil {
			t.Errorf("%v, %v after %v", targets, err, took)
		}
	})
}
