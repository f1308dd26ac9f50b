package limit

import (
	"hash/maphash"
	"net/netip"
	"time"
)

// Wrong guesses that are checked. Each address is slowed by its own guesses alone, so that no attack from elsewhere locks
// a customer out. Where a name is under attack, each address has fewer guesses at it.
var (
	guessesOfAddress = Rate{PerSecond: 1, Burst: 60}
	guessesAtName    = Rate{PerSecond: 0.1, Burst: 10} // of one address
	attackOnName     = Rate{PerSecond: 0.1, Burst: 20} // of all addresses
)

const (
	attackCost = 5 // how many guesses a wrong one counts for under attack
	knownFor   = 7 * 24 * time.Hour
)

// A Guess is an attempt to log in with a password, or with a secret that needs no name.
type Guess struct {
	Client               netip.Addr
	Player, Name, Secret string
}

// Guesses slows those who guess secrets, in 12 MiB. It is safe for concurrent use.
type Guesses struct {
	clients      *Clients
	counts       *table
	right, wrong *Seen
}

// NewGuesses returns Guesses that give the exempt addresses of clients no limit over all names. Clients may be nil.
func NewGuesses(clients *Clients, now time.Time) *Guesses {
	return &Guesses{clients, newTable(tracked, now), NewSeen(tracked, knownFor, now), NewSeen(tracked, time.Hour, now)}
}

func (g *Guesses) key(client netip.Addr, a, b, c string) uint64 {
	return max(maphash.Comparable(g.counts.seed, struct {
		client  [16]byte
		a, b, c string
	}{Of(client).As16(), a, b, c}), 1)
}

// device identifies who has logged in before, and with which secret.
func (g *Guesses) device(x Guess) Sighting {
	return Sighting(g.key(x.Client, x.Player, x.Name, x.Secret))
}

func (g *Guesses) attempt(x Guess) Sighting { return Sighting(g.key(x.Client, "", x.Name, x.Secret)) }

// Wait returns 0 if a guess may be checked, or else how long its client has to wait. A device that repeats what was right
// never waits, although a neighbour may be guessing from its address.
func (g *Guesses) Wait(x Guess, now time.Time) time.Duration {
	wait := g.counts.wait(g.key(x.Client, "", "", ""), guessesOfAddress, now)
	if x.Name != "" {
		wait = max(wait, g.counts.wait(g.key(x.Client, "", x.Name, ""), guessesAtName, now))
	}
	if wait > 0 && (g.right.Has(g.device(x), now) || g.wrong.Has(g.attempt(x), now)) {
		return 0
	}
	return wait
}

// Right notes a guess that was right.
func (g *Guesses) Right(x Guess, now time.Time) { g.right.Mark(g.device(x), now) }

// Wrong counts a guess that was wrong. A repetition is free: a television may retry an old password for ever.
func (g *Guesses) Wrong(x Guess, now time.Time) {
	repeated := g.wrong.Has(g.attempt(x), now)
	g.wrong.Mark(g.attempt(x), now)
	if repeated {
		return
	}
	if g.clients == nil || !g.clients.shared(x.Client) {
		g.counts.take(g.key(x.Client, "", "", ""), guessesOfAddress, now)
	}
	if x.Name == "" {
		return
	}
	cost := 1
	if g.counts.take(g.key(netip.Addr{}, "all", x.Name, ""), attackOnName, now) > 0 {
		cost = attackCost
	}
	// The room beyond the burst lets the last guess count in full.
	for range cost {
		g.counts.take(g.key(x.Client, "", x.Name, ""), Rate{guessesAtName.PerSecond, guessesAtName.Burst + attackCost}, now)
	}
}

// shared reports whether many viewers come from an address.
func (c *Clients) shared(a netip.Addr) bool {
	r := c.rules.Load()
	return holds(r.Exempt, a) || holds(r.Proxies, a)
}

// wait returns what take would, and counts nothing.
func (t *table) wait(who uint64, rate Rate, now time.Time) time.Duration {
	full := t.find(who)
	if full == nil {
		return 0
	}
	return time.Duration(max(full.Load()-t.at(now)-int64(float64(rate.Burst-1)*float64(time.Second)/rate.PerSecond), 0))
}
