// Package reach finds out at which URLs a viewer can reach the other edges of a cluster.
//
// It promises that a URL is offered only after the edge that it belongs to has responded there with a valid certificate,
// that no viewer leaves HTTPS, and that no viewer is sent around a proxy or into a network that they are not in.
package reach

import (
	"cmp"
	"context"
	"net/netip"
	"strings"

	"weir/edge/steering"
)

// A Table is what an edge knew of itself and the others a moment ago. It never changes.
type Table struct {
	Self     steering.Edge
	Others   []Target // those that have been reached; none: the edge does not redirect
	Zones    *steering.Zones
	Verdicts steering.Verdicts
	Entrance Entrance
	Secrets  Secrets
	Rush     *Rush
	Arrivals *Arrivals // nil: all other edges have been reached
}

// A Target is an edge that viewers can be sent to.
type Target struct {
	steering.Edge
	Sites []string   // such as "https://edge2.example.com"
	Guess netip.Addr // their host, if the edge has chosen that itself; zero: the operator has
	Given netip.Addr // their host, if the operator has given an address
	Pulse *Pulse     // nil: it is not autoscaled
}

// ZoneOf returns the zone from which a viewer should play.
func (t *Table) ZoneOf(client netip.Addr) string { return cmp.Or(t.Zones.Of(client), t.Self.Zone) }

// Now returns this edge, with the load that the viewers who have just started are about to cause.
func (t *Table) Now() steering.Edge {
	self := t.Self
	self.Used = steering.Announced(self.Used+t.Rush.percent(), false)
	return self
}

// For returns the edges that a viewer can reach, each with its site as the Host. It may wait a moment for DNS.
// Only as a last resort does the viewer change to HTTPS or to IPv4, since a few cannot follow.
func (t *Table) For(ctx context.Context, a Arrival, lastResort bool) []steering.Edge {
	way := t.Entrance.wayOf(ctx, a)
	if way.proxied {
		return nil
	}
	t.Arrivals.note(way)
	way.orIPv4 = lastResort && !a.Bound
	edges := make([]steering.Edge, 0, len(t.Others))
	for i := range t.Others {
		to := &t.Others[i]
		if site := way.SiteOf(to, lastResort); site != "" {
			edges = append(edges, to.Edge)
			edges[len(edges)-1].Host = site
		}
	}
	return edges
}

// AwaitWay returns where a viewer can go. It may wait a moment for DNS.
func (t *Table) AwaitWay(ctx context.Context, a Arrival) Way { return t.Entrance.wayOf(ctx, a) }

// WayOf is AwaitWay that does not block. Until DNS has told where the viewer's host name leads, that counts as another machine's.
func (t *Table) WayOf(a Arrival) Way {
	impatient, cancel := context.WithCancel(context.Background())
	cancel()
	return t.AwaitWay(impatient, a)
}

// SiteOf returns the site at which the viewer reaches an edge; "": they do not. With orHTTPS they may change to that.
func (w *Way) SiteOf(to *Target, orHTTPS bool) string {
	if w.proxied || to.Given.IsValid() && !w.hasVersionOf(to.Given) || to.Guess.IsValid() && !w.leadsTo(to.Guess) {
		return ""
	}
	site := to.site(w.scheme)
	if site == "" && orHTTPS {
		return to.site("https")
	}
	return site
}

func (t *Target) site(scheme string) string {
	for _, site := range t.Sites {
		if has, _, _ := strings.Cut(site, ":"); has == scheme {
			return site
		}
	}
	return ""
}
