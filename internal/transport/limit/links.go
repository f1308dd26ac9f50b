package limit

import (
	"net/netip"
	"time"
)

// wrongLinks is how many different wrong links an address may send before it is told to back off. A right link is never
// refused: with 64 bits it is safe at any rate of requests that an edge can serve.
var wrongLinks = Rate{PerSecond: 1, Burst: 60}

func (g *Guesses) links(client netip.Addr) uint64 { return g.key(wrongLinksKey, Guess{Client: client}) }

// WrongLink counts a link that was wrong, and returns 0 or how long its client should back off. A repetition is free: an
// app may request a former link for ever.
func (g *Guesses) WrongLink(client netip.Addr, link string, now time.Time) time.Duration {
	if g.clients.IsShared(client) {
		return 0
	}
	seen := Sighting(g.key(linkKey, Guess{Client: client, Secret: link}))
	if !g.wrong.Has(seen, now) {
		if wait := g.counts.take(g.links(client), wrongLinks, now); wait > 0 {
			return wait
		}
	}
	g.wrong.Mark(seen, now)
	return 0
}
