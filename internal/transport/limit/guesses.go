package limit

import (
	"hash/maphash"
	"net/netip"
	"time"
)

// Wrong passwords that are checked. Each address is slowed by its own guesses alone, so that no attack from elsewhere locks
// a customer out. Where a name is under attack, each address has fewer guesses at it.
var (
	guessesOfAddress = Rate{PerSecond: 1, Burst: 60}
	guessesAtName    = Rate{PerSecond: 0.1, Burst: 10} // of one address
	attackOnName     = Rate{PerSecond: 0.1, Burst: 20} // of all addresses

	// reserve keeps a slowed address open to the neighbours of a guesser. Only wrong passwords of real accounts use it up.
	reserve = Rate{PerSecond: 0.1, Burst: 500}

	// asKnownDevice limits the wrong guesses that are refused under the address and the player of a device that has logged in.
	// Its right password passes meanwhile, so each refusal rules one out.
	asKnownDevice = Rate{PerSecond: 1, Burst: 1000}
)

const (
	// forCorrections is how many of an address's guesses only a device gets that has just been wrong. A correction gives
	// guesses back, so it must not wait behind the attempts that need them.
	forCorrections = 3
	// overdraft is the room beyond a burst, in which guesses count that have passed [Guesses.Wait] at the same moment.
	overdraft  = 16
	attackCost = 5 // how many guesses a wrong one counts for under attack
	knownFor   = 7 * 24 * time.Hour
)

// A Guess is an attempt to log in with a password.
type Guess struct {
	Client               netip.Addr
	Player, Name, Secret string
}

// Guesses slows those who guess passwords and links, in 15 MiB. It is safe for concurrent use.
//
// A caller checks a guess only if Wait or HasReserve allows it, and then reports it as Right or Wrong. Logins earn no guesses.
type Guesses struct {
	clients      *Clients
	counts       *table
	right, wrong *Seen
	typos        typos
}

// NewGuesses returns Guesses that give the exempt addresses of clients no limit over all names. Clients may be nil.
func NewGuesses(clients *Clients, now time.Time) *Guesses {
	return &Guesses{clients: clients, counts: newTable(tracked, now),
		right: NewSeen(tracked, knownFor, now), wrong: NewSeen(tracked, time.Hour, now)}
}

// A keyKind keeps the keys apart that share a table.
type keyKind uint8

const (
	addressKey keyKind = iota
	reserveKey
	nameKey
	attackKey
	typistKey
	passwordKey
	linkKey
	wrongLinksKey
)

func (g *Guesses) key(kind keyKind, x Guess) uint64 {
	return max(maphash.Comparable(g.counts.seed, struct {
		kind                 keyKind
		client               [16]byte
		player, name, secret string
	}{kind, Of(x.Client).As16(), x.Player, x.Name, x.Secret}), 1)
}

func (g *Guesses) address(x Guess) uint64 { return g.key(addressKey, Guess{Client: x.Client}) }
func (g *Guesses) reserve(x Guess) uint64 { return g.key(reserveKey, Guess{Client: x.Client}) }
func (g *Guesses) name(x Guess) uint64    { return g.key(nameKey, Guess{Client: x.Client, Name: x.Name}) }

// device identifies who has logged in before, and with which secret.
func (g *Guesses) device(x Guess) Sighting { return Sighting(g.key(passwordKey, x)) }

// typist identifies a device that tries a name, whatever the secret.
func (g *Guesses) typist(x Guess) Sighting {
	x.Secret = ""
	return Sighting(g.key(typistKey, x))
}

func (g *Guesses) attempt(x Guess) Sighting {
	x.Player = ""
	return Sighting(g.key(passwordKey, x))
}

// repeats reports whether the address has had this guess checked before, so that it learns nothing new.
func (g *Guesses) repeats(x Guess, now time.Time) bool {
	return g.right.Has(g.device(x), now) || g.wrong.Has(g.attempt(x), now)
}

// corrects reports whether the device of a guess has lately been wrong at that name.
func (g *Guesses) corrects(x Guess, now time.Time) bool { return g.wrong.Has(g.typist(x), now) }

// Wait returns 0 if a guess may be checked, or else how long its client has to wait. A device that repeats what was right
// does not wait for a neighbour who guesses, unless that one poses as this very device.
func (g *Guesses) Wait(x Guess, now time.Time) time.Duration {
	wait := g.counts.wait(g.address(x), guessesOfAddress.plus(-forCorrections), now)
	if wait > 0 && g.corrects(x, now) {
		wait = g.counts.wait(g.address(x), guessesOfAddress, now)
	}
	wait = max(wait, g.counts.wait(g.name(x), guessesAtName, now))
	if wait > 0 && (g.wrong.Has(g.attempt(x), now) || g.passesAsKnown(x, now)) {
		return 0
	}
	return wait
}

// passesAsKnown reports whether a slowed guess may be checked because it has worked on its device. It counts the others of
// such a device.
func (g *Guesses) passesAsKnown(x Guess, now time.Time) bool {
	typist := g.typist(x)
	if g.right.Has(g.device(x), now) {
		return g.counts.wait(uint64(typist), asKnownDevice, now) == 0
	}
	if g.right.Has(typist, now) {
		g.counts.take(uint64(typist), asKnownDevice, now)
	}
	return false
}

// HasReserve reports whether a guess may be checked although [Guesses.Wait] slows its address. If it is wrong, the caller
// also calls [Guesses.UseReserve] if the name is that of an account.
func (g *Guesses) HasReserve(x Guess, now time.Time) bool {
	return g.counts.wait(g.name(x), guessesAtName, now) == 0 && g.counts.wait(g.reserve(x), reserve, now) == 0
}

// Backoff returns for how long an address should pause after a wrong guess; 0: it is told that the guess was wrong.
func (g *Guesses) Backoff(x Guess, now time.Time) time.Duration {
	return g.counts.wait(g.address(x), guessesOfAddress.plus(overdraft), now)
}

// UseReserve counts a wrong guess against the reserve of its address.
func (g *Guesses) UseReserve(x Guess, now time.Time) {
	g.counts.take(g.reserve(x), reserve.plus(overdraft), now)
}

// Right notes a guess that was right. The wrong ones of that device at that name were typos then.
func (g *Guesses) Right(x Guess, now time.Time) {
	g.forgive(x, now)
	g.right.Mark(g.device(x), now)
	g.right.Mark(g.typist(x), now)
}

// Wrong counts a guess that was wrong. A repetition is free: a television may retry an old password for ever.
func (g *Guesses) Wrong(x Guess, now time.Time) {
	repeated := g.repeats(x, now)
	g.wrong.Mark(g.attempt(x), now)
	if repeated {
		return
	}
	g.wrong.Mark(g.typist(x), now)
	if !g.clients.IsShared(x.Client) {
		g.charge(x, now)
	}
	cost := 1
	if g.counts.take(g.key(attackKey, Guess{Name: x.Name}), attackOnName, now) > 0 {
		cost = attackCost
	}
	// The room beyond the burst lets the last guess count in full.
	for range cost {
		g.counts.take(g.name(x), guessesAtName.plus(attackCost), now)
	}
}

// IsShared reports whether the rules say that many viewers come from an address. Clients may be nil.
func (c *Clients) IsShared(a netip.Addr) bool {
	if c == nil {
		return false
	}
	r := c.rules.Load()
	return holds(r.Exempt, a) || holds(r.Proxies, a)
}
