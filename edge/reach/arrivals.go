package reach

import (
	"net/netip"
	"strings"
	"sync/atomic"
)

// Arrivals samples the viewers for whom an edge has looked for another, and who have come without a proxy.
// Its zero value is ready to use.
type Arrivals struct{ first atomic.Pointer[Way] }

func (a *Arrivals) note(w Way) {
	if a != nil && a.first.Load() == nil {
		a.first.Store(new(w))
	}
}

// Take returns a function that reports whether the first such viewer since the last call could have gone to a site.
// Guess is as in [Target].
func (a *Arrivals) Take() func(site string, guess netip.Addr) bool {
	w := a.first.Swap(nil)
	return func(site string, guess netip.Addr) bool {
		return w != nil && strings.HasPrefix(site, w.scheme+":") && (!guess.IsValid() || w.leadsTo(guess))
	}
}
