package limit

import (
	"slices"
	"sync"
	"time"
)

// maxTypoLists is for how many addresses typos can be forgiven at a time. Each takes about a kilobyte at most.
const maxTypoLists = 2048

// typos remembers whose wrong guesses an address still owes.
//
// The address's bucket is a queue, of which time pays off the oldest guess first. Forgiving takes a guess out of that queue,
// and so returns nothing that time has returned already. The guesses that remain therefore keep the rate by themselves,
// and the owner of an account cannot save typos up. Losing a list only means that its guesses stay counted.
type typos struct {
	mu      sync.Mutex            // guards typists, and is held while an address's bucket is changed
	typists map[uint64][]Sighting // by address, for the newest guesses in its queue, the oldest first
}

// unpaid returns the typists of the guesses that an address still owes in full.
func (t *typos) unpaid(address uint64, owed time.Duration) []Sighting {
	all := t.typists[address]
	return all[max(len(all)-int(owed/guessesOfAddress.interval()), 0):]
}

// keep replaces the list of an address.
func (t *typos) keep(address uint64, typists []Sighting) {
	delete(t.typists, address)
	if len(typists) == 0 {
		return
	}
	if t.typists == nil {
		t.typists = map[uint64][]Sighting{}
	}
	if len(t.typists) >= maxTypoLists {
		for some := range t.typists {
			delete(t.typists, some)
			break
		}
	}
	t.typists[address] = typists
}

// charge counts a wrong guess against its address.
func (g *Guesses) charge(x Guess, now time.Time) {
	address, typist := g.address(x), g.typist(x)
	g.typos.mu.Lock()
	defer g.typos.mu.Unlock()
	owed := g.counts.owed(address, now)
	if g.counts.take(address, guessesOfAddress.plus(overdraft), now) > 0 {
		return
	}
	if owed == 0 { // time starts to pay it off at once, so a lone typo needs no list
		g.typos.keep(address, nil)
		return
	}
	g.typos.keep(address, append(g.typos.unpaid(address, owed), typist))
}

// forgive takes back what the address of a right guess still owes for the wrong ones of that device at that name.
func (g *Guesses) forgive(x Guess, now time.Time) {
	address := g.address(x)
	if g.counts.owed(address, now) == 0 {
		return
	}
	typist := g.typist(x)
	g.typos.mu.Lock()
	defer g.typos.mu.Unlock()
	unpaid := g.typos.unpaid(address, g.counts.owed(address, now))
	rest := slices.DeleteFunc(unpaid, func(s Sighting) bool { return s == typist })
	g.typos.keep(address, rest)
	g.counts.refund(address, time.Duration(len(unpaid)-len(rest))*guessesOfAddress.interval())
}
