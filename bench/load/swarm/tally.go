package swarm

import (
	"maps"
	"math"
	"slices"
	"time"

	"weir/bench"
)

// A Tally is what some viewers saw in some time. Tallies add up, percentiles included.
type Tally struct {
	bench.Report
	Startups map[int]int64 `json:",omitempty"` // bucket i counts start-up times of up to growth^i µs
}

// growth is the ratio between two buckets, and so the most by which a percentile is too high.
const growth = 1.01

// take returns what stats has seen since the last time.
func take(stats *bench.Stats) Tally {
	report, startups := stats.Take()
	t := Tally{report, map[int]int64{}}
	for _, d := range startups {
		t.Startups[bucketOf(d)]++
		t.Startup[2] = max(t.Startup[2], d)
	}
	return t
}

func (t *Tally) add(o Tally) {
	t.Requests += o.Requests
	t.Bytes += o.Bytes
	t.Playing += o.Playing
	t.Started += o.Started
	t.Stalls += o.Stalls
	t.Silences += o.Silences
	t.Stalled += o.Stalled
	t.Moves += o.Moves
	t.Switches += o.Switches
	t.Seconds += o.Seconds
	t.Bits += o.Bits
	t.Stood, t.Waited, t.Startup[2] = max(t.Stood, o.Stood), max(t.Waited, o.Waited), max(t.Startup[2], o.Startup[2])
	for what, n := range o.Failures {
		t.Failures = count(t.Failures, what, n)
	}
	for what, n := range o.Broken {
		t.Broken = count(t.Broken, what, n)
	}
	if len(o.Startups) == 0 {
		return
	}
	if t.Startups == nil {
		t.Startups = map[int]int64{}
	}
	for bucket, n := range o.Startups {
		t.Startups[bucket] += n
	}
	t.Startup = spreadOf(t.Startups, t.Started, t.Startup[2])
}

func bucketOf(d time.Duration) int {
	return int(math.Ceil(math.Log(float64(max(1, d.Microseconds()))) / math.Log(growth)))
}

// spreadOf returns the median, the 99th percentile and the worst of n times.
func spreadOf(buckets map[int]int64, n int64, worst time.Duration) [3]time.Duration {
	spread, below := [3]time.Duration{2: worst}, int64(0)
	for _, bucket := range slices.Sorted(maps.Keys(buckets)) {
		for i, rank := range []int64{n / 2, n * 99 / 100} {
			if below <= rank {
				spread[i] = min(worst, time.Duration(math.Pow(growth, float64(bucket))*1e3))
			}
		}
		below += buckets[bucket]
	}
	return spread
}

// bitrate returns the mean bit rate of the variants that were played.
func (t Tally) bitrate() float64 {
	if t.Seconds == 0 {
		return 0
	}
	return t.Bits / t.Seconds
}

func addTo[K comparable](m map[K]Tally, key K, t Tally) {
	sum := m[key]
	sum.add(t)
	m[key] = sum
}

// maxReasons bounds how many reasons of one kind are distinguished.
const maxReasons = 20

func count(m map[string]int64, why string, n int64) map[string]int64 {
	if m == nil {
		m = map[string]int64{}
	}
	if _, known := m[why]; !known && len(m) >= maxReasons {
		why = "other reasons"
	}
	m[why] += n
	return m
}

func sum(m map[string]int64) (n int64) {
	for _, v := range m {
		n += v
	}
	return n
}
