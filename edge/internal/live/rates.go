package live

import (
	"cmp"
	"strconv"
	"strings"
	"sync"

	"weir/edge/internal/request"
	"weir/internal/transport/web"
)

// maxRatedTitles bounds how many titles have their rates remembered.
const maxRatedTitles = 16_384

// Rates are the bits a second that a viewer of a title's best variant takes, with its audio. 0 is not known.
type Rates struct {
	Measured int64 // by the origin of a live channel, a moment ago
	Declared int64 // as a peak, which may be far above that
}

// Expected returns what a viewer who starts now will take.
func (r Rates) Expected() int64 { return cmp.Or(r.Measured, r.Declared) }

// A rateTable has the rates of titles, by the directories of their multivariant playlists, MPDs and offers.
type rateTable struct {
	mu    sync.RWMutex // guards byDir
	byDir map[string]Rates
}

// Rates returns those of the title that a viewer starts by a path.
func (a *Playlists) Rates(path string) Rates {
	if a == nil {
		return Rates{}
	}
	a.rates.mu.RLock()
	defer a.rates.mu.RUnlock()
	return a.rates.byDir[dirOf(request.WithoutSpan(path))]
}

// RecordRates remembers those of r that are known.
func (a *Playlists) RecordRates(path string, r Rates) {
	if a == nil || r == (Rates{}) {
		return
	}
	dir, t := dirOf(request.WithoutSpan(path)), &a.rates
	t.mu.Lock()
	defer t.mu.Unlock()
	old, isKnown := t.byDir[dir]
	if t.byDir == nil || !isKnown && len(t.byDir) >= maxRatedTitles { // titles that have viewers return within a minute
		t.byDir = map[string]Rates{}
	}
	t.byDir[strings.Clone(dir)] = Rates{cmp.Or(r.Measured, old.Measured), cmp.Or(r.Declared, old.Declared)}
}

// recordMeasuredRate reads the rate that an origin states in its response for a key.
func (a *Playlists) recordMeasuredRate(key string, resp *web.Response) {
	text := resp.Get(web.RateField)
	if text == "" {
		return
	}
	if rate, err := strconv.ParseUint(text, 10, 32); err == nil { // else the declared rate holds
		path, _, _ := strings.Cut(key, request.KeySeparator)
		a.RecordRates(path, Rates{Measured: int64(rate)})
	}
}
