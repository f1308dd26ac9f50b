package membership

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/transport/dns"
	"weir/internal/transport/hostaddr"
)

const (
	// nearby is the longest round trip to a zone that a new edge joins by itself. Edges of a zone fetch from each other, so a
	// far one would delay the viewers of all.
	nearby = 30 * time.Millisecond
	// A new edge measures against up to landmarksPerZone edges of each zone. It goes by the shortest of all round trips, since
	// a full uplink delays some.
	landmarksPerZone = 3
	roundTrips       = 8
	roundTripEvery   = 100 * time.Millisecond
	measureWithin    = 4 * time.Second
)

// landmarks are addresses of edges at which a TCP connection opens, by their zones. "" is the default zone.
type landmarks map[string][]string

func checkZone(zone string) error {
	if zone != "" && (!validName.MatchString(zone) || len(zone) > maxName) {
		return fmt.Errorf("%.80q cannot be the name of a zone (--zone): allowed are up to %d letters, digits, dots, _ and -", zone, maxName)
	}
	return nil
}

// landmarks returns this origin and some edges of each zone. An operator chooses the edges of a shield.
func (ad *admissions) landmarks() landmarks {
	self, own := ad.store.state.Load().Self, ad.origin.Config().Edge.Cluster
	all := landmarks{own.Zone: {self.at(self.Ports.Join)}}
	listed := ad.transport.current.Load().byEdge
	for _, e := range ad.edges() {
		address := e.Peers
		if o, isListed := listed[e.Name]; isListed {
			address = o.at(o.Ports.Join)
		}
		if e.Name != self.edge() && address != "" && len(all[e.Zone]) < landmarksPerZone {
			all[e.Zone] = append(all[e.Zone], address)
		}
	}
	if own.Shield != "" && own.Shield != own.Zone {
		delete(all, own.Shield)
	}
	return all
}

// measure returns the shortest round trip to each zone that has responded.
func (l landmarks) measure(ctx context.Context) map[string]time.Duration {
	ctx, cancel := context.WithTimeout(ctx, measureWithin)
	defer cancel()
	var mu sync.Mutex // guards shortest
	shortest := map[string]time.Duration{}
	var measuring sync.WaitGroup
	for zone, addresses := range l {
		for _, address := range addresses {
			measuring.Go(func() {
				took, reached := shortestRoundTrip(ctx, address)
				mu.Lock()
				defer mu.Unlock()
				if other, known := shortest[zone]; reached && (!known || took < other) {
					shortest[zone] = took
				}
			})
		}
	}
	measuring.Wait()
	return shortest
}

// shortestRoundTrip stops at the first one that is near enough.
func shortestRoundTrip(ctx context.Context, address string) (shortest time.Duration, reached bool) {
	for range roundTrips {
		took, err := hostaddr.RoundTrip(ctx, dns.Dialer(dialTimeout), address)
		if err != nil {
			break
		}
		if !reached || took < shortest {
			shortest, reached = took, true
		}
		if shortest <= nearby || !backoff.Sleep(ctx, roundTripEvery) {
			break
		}
	}
	return shortest, reached
}

// zoneFor returns the zone of a new edge: the default one if that is near, else the nearest, else a new one.
func zoneFor(self machine, distances map[string]time.Duration) string {
	if usual, known := distances[""]; known && usual <= nearby || len(distances) == 0 {
		return ""
	}
	nearest := slices.MinFunc(slices.Sorted(maps.Keys(distances)), func(a, b string) int { return cmp.Compare(distances[a], distances[b]) })
	if distances[nearest] <= nearby {
		return nearest
	}
	site := siteOf(self.Address)
	if _, isFar := distances[site]; isFar { // as in a VPN, where one network spans several sites
		return "site-" + self.Key[:6]
	}
	return site
}

// siteOf names a zone after the network of an address, so that machines which join there at once get the same one.
func siteOf(address string) string {
	if ip, err := netip.ParseAddr(address); err == nil {
		bits := 64
		if ip.Is4() {
			bits = 24
		}
		address = netip.PrefixFrom(ip, bits).Masked().String()
	}
	return fmt.Sprintf("site-%.3x", sha256.Sum256([]byte(address)))
}
