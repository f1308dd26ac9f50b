package limit

import (
	"hash/maphash"
	"time"
)

// Keyed limits the rate of each of any number of keys, in a fixed amount of memory. It is safe for concurrent use.
type Keyed struct {
	rate  Rate
	rates rates
}

// NewKeyed returns a Keyed, which allocates its memory at the first request.
func NewKeyed(rate Rate) *Keyed { return &Keyed{rate, rates{size: tracked}} }

// Take counts a request. It returns 0, or the time until the next one is allowed.
func (k *Keyed) Take(key string, now time.Time) time.Duration {
	t := k.rates.of(now)
	return t.take(max(maphash.String(t.seed, key), 1), k.rate, now)
}
