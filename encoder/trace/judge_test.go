package trace

import (
	"encoding/binary"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/protocol/watermark"
)

// spelled returns the evidence of segments of two seconds, from a pattern on.
func spelled(first watermark.Pattern, segments int, soft func(watermark.Pattern) float64) Evidence {
	var e Evidence
	for n := range segments {
		p := first + watermark.Pattern(n)
		e.Add(Reading{time.Duration(2*n) * time.Second, 2 * time.Second, p, soft(p)})
	}
	return e
}

func sign(code watermark.Code, p watermark.Pattern) float64 { return 1 - 2*float64(code.Variant(p)) }

func clearly(v watermark.Viewer) func(watermark.Pattern) float64 {
	return func(p watermark.Pattern) float64 { return 9 * sign(codeOf(v), p) }
}

func named(v Verdict) (viewers []watermark.Viewer) {
	for _, s := range v.Suspects {
		viewers = append(viewers, s.Viewer)
	}
	return viewers
}

func TestAVerdictSaysWhoOrWhyNot(t *testing.T) {
	averaged := func(p watermark.Pattern) float64 { return clearly(pirate)(p) + clearly(subscriber(5))(p) }
	for name, c := range map[string]struct {
		evidence Evidence
		look     int
		outcome  Outcome
		named    []watermark.Viewer
		more     time.Duration
	}{
		"nothing":             {Evidence{}, 0, NoMark, nil, 0},
		"one bit too few":     {spelled(250, 29, clearly(pirate)), 0, TooLittle, nil, 10 * time.Second},
		"just enough":         {spelled(250, 30, clearly(pirate)), 0, Named, []watermark.Viewer{pirate}, 0},
		"not at a later look": {spelled(250, 30, clearly(pirate)), 3, TooLittle, nil, 20 * time.Second},
		"ten seconds":         {spelled(0, 5, clearly(pirate)), 0, TooLittle, nil, time.Minute},
		"a stranger":          {spelled(0, 300, clearly(subscriber(-1))), 0, NoMatch, nil, 0},
		"two averaged":        {spelled(0, 100, averaged), 0, Named, []watermark.Viewer{subscriber(5), pirate}, 0},
	} {
		v := Judge(c.evidence, []watermark.CodeKey{key.Codes}, subscribers(1000), c.look)
		if v.Outcome != c.outcome || !slices.Equal(named(v), c.named) || v.More != c.more {
			t.Errorf("%s: %s, %v, %v more; want %s, %v, %v", name, v.Outcome, named(v), v.More, c.outcome, c.named, c.more)
		}
	}
}

func TestASuspectIsNamedOnceWithTheSegmentsThatAgree(t *testing.T) {
	e := spelled(0, 60, clearly(pirate))
	e.Add(Reading{Pattern: 60, Soft: -clearly(pirate)(60)})
	v := Judge(e, []watermark.CodeKey{key.Codes}, slices.Values([]watermark.Viewer{pirate, subscriber(1), pirate}), 0)
	if len(v.Suspects) != 1 || !slices.Equal(v.Suspects[0].Agreeing, e.Readings[:60]) {
		t.Errorf("%+v", v)
	}
}

// The operator is told a chance of error, and acts on it.
func TestTheBoundIsNeverBelowTheShareOfAllCodes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	const length = 14
	for range 5 {
		var weights [watermark.Patterns]float64
		for p := range length {
			weights[p] = 3 * random.NormFloat64()
		}
		scores := make([]float64, 1<<length)
		for code := range scores {
			for p := range length {
				scores[code] += weights[p] * float64(1-2*(code>>p&1))
			}
		}
		slices.Sort(scores)
		for rank := 1; rank <= len(scores); rank *= 2 {
			share, bound := float64(rank)/float64(len(scores)), math.Exp(logTail(&weights, scores[len(scores)-rank]))
			if bound < share*(1-1e-9) || bound > 20*share {
				t.Errorf("%g of the codes score as high, and the bound is %g", share, bound)
			}
		}
	}
}

// Whatever a capture holds, nobody loses an account for another's restream.
func TestNoInnocentIsNamedInTenThousandTrials(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	const trials, accounts = 10_000, 1_000_000
	crowd := newCrowd(accounts)
	kinds := []string{"unmarked", "weak", "a tenth flipped", "two by segments", "two averaged"}
	type tally struct {
		kind     string
		segments int
	}
	tried, caught := map[tally]int{}, map[tally]int{}
	for trial := range trials {
		random := rand.New(rand.NewPCG(uint64(trial), 0))
		kind, segments := kinds[trial%len(kinds)], 60
		first := watermark.Pattern(64*random.IntN(4) + random.IntN(5))
		if trial%100 < 10 {
			segments = watermark.Patterns
		}
		guilty := []watermark.Viewer{subscriber(random.IntN(accounts)), subscriber(random.IntN(accounts))}
		codes := []watermark.Code{codeOf(guilty[0]), codeOf(guilty[1])}
		switch kind {
		case "unmarked":
			guilty = nil
		case "weak", "a tenth flipped":
			guilty = guilty[:1]
		}
		e := spelled(first, segments, func(p watermark.Pattern) float64 {
			soft := random.NormFloat64()
			switch kind {
			case "weak":
				soft += 2 * sign(codes[0], p)
			case "a tenth flipped":
				soft += 8 * sign(codes[0], p) * math.Copysign(1, random.Float64()-0.1)
			case "two by segments":
				soft += 8 * sign(codes[random.IntN(2)], p)
			case "two averaged":
				soft += 4*sign(codes[0], p) + 4*sign(codes[1], p)
			}
			return soft
		})
		suspects := named(e.verdict(crowd.best(&e), accounts, 0))
		for _, v := range suspects {
			if !slices.Contains(guilty, v) {
				t.Errorf("trial %d, %s: %v is innocent", trial, kind, v)
			}
		}
		tried[tally{kind, segments}]++
		caught[tally{kind, segments}] += min(len(suspects), 1)
	}
	for _, kind := range kinds {
		short, long := tally{kind, 60}, tally{kind, watermark.Patterns}
		t.Logf("%s: named in %d of %d trials of 60 segments, and %d of %d of 256", kind, caught[short], tried[short], caught[long], tried[long])
		if kind != "unmarked" && caught[long] < tried[long]/2 {
			t.Errorf("%s: a whole code seldom names anybody", kind)
		}
	}
}

// A crowd has each quarter of the subscribers' codes.
type crowd [4][]uint64

func newCrowd(accounts int) (c crowd) {
	codes := key.Codes
	for v := range subscribers(accounts) {
		code := codes.Code(v)
		for i := range c {
			c[i] = append(c[i], binary.LittleEndian.Uint64(code[8*i:]))
		}
	}
	return c
}

// best ranks the crowd as [Judge] does, but fast: it leaves out who has too many heavy weights against them to be named.
func (c crowd) best(e *Evidence) []match {
	var heavy, signs [4]uint64
	var sizes []float64
	var top float64
	for p, w := range e.Weights {
		top += math.Abs(w)
		if math.Abs(w) > 1 {
			heavy[p/64] |= 1 << (p % 64)
			signs[p/64] |= math.Float64bits(w) >> 63 << (p % 64)
			sizes = append(sizes, math.Abs(w))
		}
	}
	slices.Sort(sizes)
	most, _ := slices.BinarySearchFunc(runningSums(sizes), Threshold, func(lost, threshold float64) int {
		return int(math.Copysign(1, logTries(len(c[0]), 0)+logTail(&e.Weights, top-2*lost)-math.Log(threshold)))
	})
	against := make([]uint16, 4096)
	ranking, codes := newRanking(&e.Weights), key.Codes
	for from := 0; from < len(c[0]); from += len(against) {
		against = against[:min(len(against), len(c[0])-from)]
		clear(against)
		for i := range c {
			if mask, want := heavy[i], signs[i]; mask != 0 {
				for n, word := range c[i][from:][:len(against)] {
					against[n] += uint16(bits.OnesCount64((word ^ want) & mask))
				}
			}
		}
		for n, count := range against {
			if int(count) <= most {
				ranking.add(match{viewer: subscriber(from + n), code: codes.Code(subscriber(from + n))})
			}
		}
	}
	return ranking.best
}

func runningSums(values []float64) (sums []float64) {
	var sum float64
	for _, v := range values {
		sum += v
		sums = append(sums, sum)
	}
	return sums
}
