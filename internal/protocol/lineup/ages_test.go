package lineup

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestShortenedPeriodsOpenNothing(t *testing.T) {
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		var all Periods
		for range r.IntN(30) {
			start := r.Int64N(100)
			all = append(all, Period{start, start + 1 + r.Int64N(8), 6 * (1 + r.IntN(3))})
		}
		most := 1 + r.IntN(40)
		short := slices.Clone(all).Shortened(most)
		if len(short) > most {
			t.Errorf("seed %d: %d periods, want at most %d", seed, len(short), most)
		}
		for at := range int64(110) {
			was, is := all.During(at, at+1), short.During(at, at+1)
			if is < was || is != was && len(all) <= most {
				t.Fatalf("seed %d: the age at %d was %d, and is %d", seed, at, was, is)
			}
		}
	}
}
