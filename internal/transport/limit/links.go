package limit

import (
	"net/netip"
	"time"
)

// wrongLinks is how many different wrong links of one address are checked. They have a bucket of their own, so that typos
// refuse no link. That helps no guesser: a wrong link rules no password out, and a wrong password no link.
var wrongLinks = Rate{PerSecond: 1, Burst: 60}

func (g *Guesses) links(client netip.Addr) uint64 { return g.key(wrongLinksKey, Guess{Client: client}) }

func (g *Guesses) link(client netip.Addr, link string) Sighting {
	return Sighting(g.key(linkKey, Guess{Client: client, Secret: link}))
}

// repeatsLink reports whether an address has had a link checked before.
func (g *Guesses) repeatsLink(link Sighting, now time.Time) bool {
	return g.right.Has(link, now) || g.wrong.Has(link, now)
}

// WaitForLink is [Guesses.Wait] for a link. One that the address has used before never waits.
func (g *Guesses) WaitForLink(client netip.Addr, link string, now time.Time) time.Duration {
	wait := g.counts.wait(g.links(client), wrongLinks, now)
	if wait > 0 && g.repeatsLink(g.link(client, link), now) {
		return 0
	}
	return wait
}

// RightLink notes a link that was right.
func (g *Guesses) RightLink(client netip.Addr, link string, now time.Time) {
	g.right.Mark(g.link(client, link), now)
}

// WrongLink counts a link that was wrong. A repetition is free: an app may request a former link for ever.
func (g *Guesses) WrongLink(client netip.Addr, link string, now time.Time) {
	seen := g.link(client, link)
	repeated := g.repeatsLink(seen, now)
	g.wrong.Mark(seen, now)
	if !repeated && !g.clients.IsShared(client) {
		g.counts.take(g.links(client), wrongLinks.plus(overdraft), now)
	}
}
