package reach

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var ip = netip.MustParseAddr

func lookUp(_ context.Context, host string) ([]netip.Addr, error) {
	address, ok := map[string]string{"tv.example": "192.0.2.1", "lan.example": "10.0.0.1", "balanced.example": "192.0.2.99"}[host]
	if !ok {
		return nil, errors.New("no such host")
	}
	return []netip.Addr{ip(address)}, nil
}

func TestViewersAreSentOnlyWhereTheyCanGo(t *testing.T) {
	table := &Table{
		Entrance: Entrance{Public: "https://e1.example", Guess: ip("10.0.0.1"), Ports: []string{"80", "443"}, Names: NewNames(lookUp),
			Addresses: []netip.Addr{ip("10.0.0.1"), ip("192.168.0.1"), ip("192.0.2.1")}},
		Others: []Target{
			{Sites: []string{"http://10.0.0.2"}, Guess: ip("10.0.0.2")},
			{Sites: []string{"https://192.0.2.3", "http://192.0.2.3"}, Guess: ip("192.0.2.3")},
			{Sites: []string{"https://e4.example"}},
		}}
	f := func(want string, a Arrival, orTLS bool) {
		t.Helper()
		var got []string
		for _, e := range table.For(t.Context(), a, orTLS) {
			got = append(got, e.Host)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	far, near := ip("203.0.113.7"), ip("10.0.0.7")
	f("http://192.0.2.3", Arrival{Site: "http://tv.example", Client: far}, false)
	f("http://192.0.2.3 https://e4.example", Arrival{Site: "http://tv.example", Client: far}, true)
	f("https://192.0.2.3 https://e4.example", Arrival{Site: "https://lan.example", Client: near, TLS: true}, true)
	f("http://10.0.0.2 http://192.0.2.3", Arrival{Site: "http://lan.example", Client: near}, false)
	f("http://192.0.2.3", Arrival{Site: "http://10.0.0.1", Client: far}, false)
	f("http://192.0.2.3", Arrival{Site: "http://192.168.0.1", Client: ip("192.168.0.7")}, false)
	f("http://192.0.2.3", Arrival{Site: "http://forged.example", Client: far}, false)
	f("", Arrival{Site: "http://tv.example", Client: ip("2001:db8::7")}, false)

	// Something stands in front.
	f("", Arrival{Site: "http://balanced.example", Client: far}, false)
	f("", Arrival{Site: "http://192.0.2.99", Client: far}, false)
	f("", Arrival{Site: "http://tv.example:8000", Client: far}, false)
	f("", Arrival{Site: "http://tv.example", Client: ip("127.0.0.1")}, false)
	f("", Arrival{Site: "http://tv.example", Client: far, Forwarded: true}, true)
	f("", Arrival{Site: "https://tv.example", Client: far}, true)
	f("", Arrival{Site: "http://tv.example/tv", Client: far}, true)
	f("https://e4.example", Arrival{Site: "https://e1.example", Client: far, Forwarded: true}, false)
	f("", Arrival{Site: "http://127.0.0.1", Client: near}, false)

	// That address is a balancer's or this machine's NAT, which only its own host tells.
	outside := Arrival{Site: "https://balanced.example", Client: far, TLS: true}
	f("https://e4.example", outside, false)
	table.Entrance.Host = "tv.example"
	f("", outside, false)
	table.Entrance.Host = "192.0.2.99"
	f("https://192.0.2.3 https://e4.example", outside, false)
}

func TestForgedHostsCostFewLookupsAndDisplaceNoRealName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lookups := 0
		names := NewNames(func(ctx context.Context, host string) ([]netip.Addr, error) {
			lookups++
			if lookups > 1 {
				return nil, errors.New("DNS is down")
			}
			return lookUp(ctx, host)
		})
		isOwn := func(a netip.Addr) bool { return a == ip("192.0.2.1") }
		names.resolve(t.Context(), "tv.example", isOwn)
		time.Sleep(2 * nameLasts)
		for i := range 1000 {
			names.resolve(t.Context(), fmt.Sprint(i, ".example"), isOwn)
		}
		if got, _ := names.resolve(t.Context(), "TV.example", isOwn); len(got) != 1 || lookups != maxNames+1 {
			t.Errorf("%v after %d lookups", got, lookups)
		}
	})
}

func TestAProbeNeedsTheEdgeItselfAndAValidCertificate(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, proof("former", "e2", "127.0.0.1", r.URL.RawQuery))
	}))
	defer server.Close()
	own, secrets := x509.NewCertPool(), Secrets{"new", "former"}
	p := Prober{Secrets: func() Secrets { return secrets }, Own: func() *x509.CertPool { return own },
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
		}}}
	f := func(want string, c EdgeSite) {
		t.Helper()
		if _, err := p.Probe(t.Context(), c); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	f("unknown authority", EdgeSite{"e2", server.URL})
	own.AddCert(server.Certificate())
	f("<nil>", EdgeSite{"e2", server.URL})
	f("not e2.example", EdgeSite{"e2", "https://e2.example"})
	f("another server", EdgeSite{"e3", server.URL})
	secrets = Secrets{"of another service"}
	f("another server", EdgeSite{"e2", server.URL})
}

func TestTheCheckerFollowsAnEdgeThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var state atomic.Value
		c := NewChecker(func(ctx context.Context, _ EdgeSite) (bool, error) {
			switch state.Load() {
			case "closed":
				return false, errors.New("refused")
			case "silent":
				<-ctx.Done()
			}
			return false, ctx.Err()
		}, slog.New(slog.DiscardHandler))
		defer c.Wait()
		f := func(is string, d time.Duration, usable, slow bool) {
			t.Helper()
			state.Store(is)
			for range d / (time.Second / 4) {
				c.Round(t.Context(), []EdgeSite{{}}, Redirecting)
				time.Sleep(time.Second / 4)
			}
			if r := c.Of(EdgeSite{}); (r.Err == nil) != usable || usable && r.Slow != slow {
				t.Errorf("%s for %v: %+v", is, d, r)
			}
		}
		f("silent", 5*time.Second, false, false)
		f("well", 4*time.Second, true, false)
		f("closed", time.Second, false, false)
		f("well", time.Second, true, false)
		f("silent", 2*time.Second, true, true)
		f("silent", 20*time.Second, true, true)
		f("silent", 15*time.Second, false, false)
	})
}

func TestAnIdleEdgeOfALargeClusterProbesLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var probes atomic.Int64
		c := NewChecker(func(context.Context, EdgeSite) (bool, error) {
			probes.Add(1)
			return false, nil
		}, slog.New(slog.DiscardHandler))
		sites := make([]EdgeSite, 320)
		for i := range sites {
			sites[i].Edge = fmt.Sprint(i)
		}
		for range 4 * 60 {
			c.Round(t.Context(), sites, Resting)
			time.Sleep(time.Second / 4)
		}
		if n := probes.Load(); n != 320+50/5 { // all within the first 10 s, and then one every 5 s
			t.Errorf("%d probes in a minute", n)
		}
		probes.Store(0)
		for range 4 * 10 {
			c.Round(t.Context(), sites, Steering)
			time.Sleep(time.Second / 4)
		}
		if n := probes.Load(); n != 4*10 {
			t.Errorf("%d probes in 10 s of content steering", n)
		}
	})
}

// A firewall closes the port of one edge for good, and later that of another.
func TestASiteThatFailsLeavesTheOthersTheirTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c := NewChecker(func(_ context.Context, c EdgeSite) (bool, error) {
			if c.Edge == "first" || time.Since(began) > time.Minute {
				return false, net.ErrClosed
			}
			return false, nil
		}, slog.New(slog.DiscardHandler))
		sites := []EdgeSite{{Edge: "first"}, {Edge: "second"}}
		for range 4 * 80 {
			c.Round(t.Context(), sites, Resting)
			time.Sleep(time.Second / 4)
		}
		if c.Of(sites[1]).Err == nil {
			t.Error("the second edge still counts as reached")
		}
	})
}

func TestAMachineFindsItsHost(t *testing.T) {
	all := []netip.Addr{ip("127.0.0.1"), ip("10.0.0.2"), ip("100.64.0.2"), ip("2001:db8::2"), ip("192.0.2.2")}
	for want, got := range map[string]any{
		"192.0.2.2":                   Guess(ip("::"), ip("10.0.0.2"), all),
		"10.0.0.2":                    Guess(ip("0.0.0.0"), ip("10.0.0.2"), all[:4]),
		"100.64.0.2":                  Guess(ip("100.64.0.2"), ip("10.0.0.2"), all),
		"my-edge-2.192-0-2-2.example": Expand("{name}.{address}.example", "My_Edge.2", ip("192.0.2.2")),
		"https://[2001:db8::443]":     Site("https", "2001:db8::443", 443),
		"http://e2.example:8080":      Site("http", "e2.example", 8080),
	} {
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}
