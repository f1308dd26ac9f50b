package crowd

import (
	"fmt"
	"math/bits"
	"time"
)

// times counts how long answers took, in microseconds: exactly below 64, and to one part in 64
// above.
type times []int64

// A range of times that doubles has so many buckets.
const places = 64

func (t *times) add(d time.Duration) {
	us := uint64(max(d.Microseconds(), 0))
	shift := max(bits.Len64(us)-7, 0)
	i := shift*places + int(us>>shift)
	if i >= len(*t) {
		*t = append(*t, make(times, i+1-len(*t))...)
	}
	(*t)[i]++
}

// addSteady adds the time of a request that is made at a steady rate, and those of the requests that
// were due while it was outstanding. Without them a stall of any length would count as one slow request
// among many quick ones.
func (t *times) addSteady(d, every time.Duration) {
	t.add(d)
	for d -= every; d > 0; d -= every {
		t.add(d)
	}
}

func (t *times) merge(o times) {
	if len(o) > len(*t) {
		*t = append(*t, make(times, len(o)-len(*t))...)
	}
	for i, n := range o {
		(*t)[i] += n
	}
}

func (t times) count() (n int64) {
	for _, c := range t {
		n += c
	}
	return n
}

// at returns the time within which a part of all answers came, as 0.99.
func (t times) at(part float64) time.Duration {
	left := min(int64(part*float64(t.count())), t.count()-1)
	for i, n := range t {
		left -= n
		if left < 0 {
			shift := max(i/places-1, 0)
			return time.Duration(i-shift*places) << shift * time.Microsecond
		}
	}
	return 0
}

// A Spread is the median, the 99th percentile and the longest of some times.
type Spread struct {
	Count int64         `json:"count"`
	P50   time.Duration `json:"p50_ns"`
	P99   time.Duration `json:"p99_ns"`
	Max   time.Duration `json:"max_ns"`
}

func (t times) spread() Spread { return Spread{t.count(), t.at(0.5), t.at(0.99), t.at(1)} }

// String returns the three times as text.
func (s Spread) String() string {
	return fmt.Sprintf("p50 %s, p99 %s, max %s", round(s.P50), round(s.P99), round(s.Max))
}
