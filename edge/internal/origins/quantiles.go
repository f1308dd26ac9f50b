package origins

import (
	"math"
	"time"

	"weir/cache"
)

// quantiles estimates quantiles of recent durations. It is a histogram with exponential buckets, from 1
// ms to a minute, each a fifth wider than the one before. Entries lose half of their weight every
// headHalfLife. The zero value is empty.
type quantiles struct {
	counts [64]float64
	total  float64
	epoch  time.Time // when a new entry has weight 1
}

const (
	headHalfLife = 5 * time.Minute
	// headEnough is the total weight from which on there is an estimate.
	headEnough = 20
)

// Playlists and media have different response times, and are measured separately.
const headKinds = 2

func headKind(c cache.Class) int {
	if c == cache.Playlist {
		return 0
	}
	return 1
}

// add records a duration.
func (q *quantiles) add(d time.Duration, now time.Time) {
	w := q.weight(now)
	if w > 1<<30 { // after some hours of half lives: rescale
		for i := range q.counts {
			q.counts[i] /= w
		}
		q.total /= w
		q.epoch, w = now, 1
	}
	if q.epoch.IsZero() {
		q.epoch, w = now, 1
	}
	q.counts[bucketOf(d)] += w
	q.total += w
}

// weight returns the weight of a new entry at now. Instead of lowering the weight of old entries, new
// ones get more.
func (q *quantiles) weight(now time.Time) float64 {
	if q.epoch.IsZero() {
		return 1
	}
	return math.Exp2(float64(now.Sub(q.epoch)) / float64(headHalfLife))
}

// at returns an upper bound for the quantile p of the durations. False: there are too few recent ones.
func (q *quantiles) at(p float64, now time.Time) (time.Duration, bool) {
	if q.total/q.weight(now) < headEnough {
		return 0, false
	}
	above := (1 - p) * q.total
	for i := len(q.counts) - 1; i > 0; i-- {
		above -= q.counts[i]
		if above < 0 {
			return endOf(i), true
		}
	}
	return endOf(0), true
}

func bucketOf(d time.Duration) int {
	if d <= time.Millisecond {
		return 0
	}
	i := int(math.Ceil(4 * math.Log2(float64(d)/float64(time.Millisecond))))
	return min(max(i, 0), len(quantiles{}.counts)-1)
}

func endOf(i int) time.Duration {
	return time.Duration(math.Exp2(float64(i)/4) * float64(time.Millisecond))
}
