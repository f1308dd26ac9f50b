package members

import (
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cluster"
	"weir/edge/reach"
)

type oneFrontend cluster.Frontend

func (oneFrontend) SetAutoscaled(bool)         {}
func (oneFrontend) SetUsed(uint8)              {}
func (oneFrontend) SetAddress(cluster.Address) {}

func (d oneFrontend) AppendFrontends(to []cluster.Frontend) []cluster.Frontend {
	return append(to, cluster.Frontend(d))
}

func TestAnUnreachedEdgeWarnsOnlyIfItIsNeeded(t *testing.T) {
	self, client := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("203.0.113.7")
	fault := errors.New("refused")
	f := func(want int, d oneFrontend, closed string, own Own, viewer reach.Arrival) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			own.Entrance = reach.Entrance{Guess: self, Addresses: []netip.Addr{self}, Ports: []string{"443"}}
			opens := time.Now().Add(outageGrace + 10*time.Second)
			table := NewSteeringTable(SteeringOptions{Cluster: d, Own: func() Own { return own }, Log: slog.New(slog.DiscardHandler),
				Probe: func(_ context.Context, target reach.EdgeSite) (bool, error) {
					if strings.HasPrefix(target.Site, closed) && time.Now().Before(opens) {
						return false, fault
					}
					return false, nil
				}})
			after := func(wait time.Duration, want int) {
				for range wait / time.Second {
					table.update(t.Context())
					table.Redirects().For(t.Context(), viewer, false)
					time.Sleep(time.Second)
				}
				if got := table.Warnings(); len(got) != want {
					t.Errorf("%+v, %+v: got %q, want %d", d, viewer, got, want)
				}
			}
			after(outageGrace, 0)
			after(10*time.Second, want)
			after(5*time.Second, 0)
		})
	}
	const all = "http"
	direct := reach.Arrival{Site: "https://192.0.2.1", Client: client, TLS: true}
	balanced := reach.Arrival{Site: "https://192.0.2.99", Client: client, TLS: true}
	proxied := reach.Arrival{Site: "https://192.0.2.1", Client: client, Forwarded: true}
	idle, busy := Own{}, Own{Load: 0.8}

	named := oneFrontend{Address: cluster.Address{Host: "e2.example", HTTP: 80, HTTPS: 443, Named: true}}
	f(1, named, "https:", idle, reach.Arrival{})
	f(0, named, "http:", busy, direct)
	f(0, named, all, Own{Off: "a balancer"}, direct)
	f(0, oneFrontend{Address: named.Address, Closed: true}, all, busy, direct)

	joined := oneFrontend{Address: cluster.Address{Host: "192.0.2.2", HTTP: 80, HTTPS: 443}}
	f(1, joined, all, idle, direct)
	f(0, joined, all, busy, balanced)
	f(0, joined, all, busy, proxied)
	f(0, oneFrontend{Address: cluster.Address{Host: "10.0.0.2", HTTPS: 443}}, all, busy, direct)

	// These have worked without redirects until an upgrade.
	f(0, joined, "https:", idle, direct)
	f(1, joined, "https:", busy, direct)
	f(0, oneFrontend{Public: "https://e2.example"}, all, idle, direct)
	f(1, oneFrontend{Public: "https://e2.example"}, all, busy, direct)
	fault = x509.HostnameError{Certificate: new(x509.Certificate), Host: "192.0.2.2"}
	onlyHTTPS := oneFrontend{Address: cluster.Address{Host: "192.0.2.2", HTTPS: 443}}
	f(0, onlyHTTPS, all, idle, direct)
	f(1, onlyHTTPS, all, busy, direct)
}

// weir doctor must not count on an edge whose firewall keeps viewers out.
func TestAnEdgeIsCutOffIfNoSiteResponds(t *testing.T) {
	f := func(want bool, own Own, closed string, fault error) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			frontend := oneFrontend{Name: "e2", Address: cluster.Address{Host: "192.0.2.2", HTTP: 80, HTTPS: 443}}
			table := NewSteeringTable(SteeringOptions{Cluster: frontend, Own: func() Own { return own }, Log: slog.New(slog.DiscardHandler),
				Probe: func(_ context.Context, target reach.EdgeSite) (bool, error) {
					if strings.HasPrefix(target.Site, closed) {
						return false, fault
					}
					return false, nil
				}})
			for range 10 {
				table.update(t.Context())
				time.Sleep(time.Second)
			}
			if got := table.Intake("e2"); got.CutOff != want {
				t.Errorf("%s fails by %v: %+v", closed, fault, got)
			}
		})
	}
	refused := errors.New("refused")
	f(true, Own{}, "http", refused)
	f(false, Own{}, "http:", refused)
	f(false, Own{Off: "a balancer"}, "http", refused)
	f(false, Own{}, "http", x509.HostnameError{Certificate: new(x509.Certificate), Host: "192.0.2.2"})
}
