package trace

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"time"

	"weir/internal/protocol/watermark"
)

// Threshold is the chance of error below which a viewer is named.
const Threshold = 1e-6

// An Outcome says whether somebody is named, or why not.
type Outcome string

// The outcomes.
const (
	Named     Outcome = "named"
	NoMark    Outcome = "no_mark"    // no segment has a mark of this key
	TooLittle Outcome = "too_little" // a longer capture may name somebody
	NoMatch   Outcome = "no_match"   // the mark is clear and fits no candidate: it is somebody else's, or mixed of several
)

// A Verdict is what the evidence says about the candidates.
type Verdict struct {
	Outcome    Outcome
	Suspects   []Suspect // who is named, the surest first
	Candidates int       // how many were compared
	// More is about how much more video is needed, with TooLittle. With NoMatch it is how much may yet part two
	// accounts that are mixed, or 0.
	More time.Duration
}

// A Suspect is a viewer whose code the capture spells.
type Suspect struct {
	Viewer watermark.Viewer
	Key    int // which of the keys gives the viewer that code
	// Chance bounds the probability that any innocent candidate ever fits as well.
	Chance float64
	// Agreeing are those of the evidence's readings that have the viewer's variant.
	Agreeing []Reading
}

// maxSuspects bounds a verdict. More accounts than that, mixed, leave too little of each code.
const maxSuspects = 8

// Judge compares the evidence with the code that each candidate has by each of some keys.
//
// look counts the verdicts on this capture, from 1: whoever asks again and again gives chance more tries, and Chance
// allows for all of them. It is 0 for the only verdict on a capture.
func Judge(e Evidence, keys []watermark.CodeKey, candidates iter.Seq[watermark.Viewer], look int) Verdict {
	if e.Segments == 0 {
		return Verdict{Outcome: NoMark}
	}
	ranking, count := newRanking(&e.Weights), 0
	for v := range candidates {
		for i := range keys {
			ranking.add(match{viewer: v, key: i, code: keys[i].Code(v)})
		}
		count++
	}
	verdict := e.verdict(ranking.best, count*len(keys), look)
	verdict.Candidates = count
	return verdict
}

// verdict names those of the best candidates whom chance does not explain.
func (e *Evidence) verdict(best []match, candidates, look int) Verdict {
	verdict := Verdict{Candidates: candidates}
	tries := logTries(candidates, look)
	for _, m := range best {
		chance := math.Exp(tries + logTail(&e.Weights, m.score))
		if chance >= Threshold {
			break
		}
		agreeing := slices.DeleteFunc(slices.Clone(e.Readings), func(r Reading) bool {
			return (r.Soft > 0) != (m.code.Variant(r.Pattern) == watermark.A)
		})
		verdict.Suspects = append(verdict.Suspects, Suspect{m.viewer, m.key, chance, agreeing})
	}
	verdict.Outcome = Named
	if verdict.Suspects == nil {
		verdict.Outcome, verdict.More = e.shortfall(tries - math.Log(Threshold))
	}
	return verdict
}

// logTries returns the logarithm of what one candidate's chance is multiplied by. Look n gets the share 1/(n(n+1)) of the
// threshold, and those shares add up to 1.
func logTries(candidates, look int) float64 {
	n := float64(look)
	return math.Log(float64(max(candidates, 1)) * max(n*(n+1), 1))
}

// A ranking keeps the candidates with the highest scores. A score is the sum of the weights with the signs of a code.
type ranking struct {
	scores [len(watermark.Code{})][256]float64 // for each value of each byte of a code
	best   []match
}

type match struct {
	viewer watermark.Viewer
	key    int
	code   watermark.Code
	score  float64
}

func newRanking(weights *[watermark.Patterns]float64) *ranking {
	r := new(ranking)
	for p, w := range weights {
		for value := range 256 {
			r.scores[p/8][value] += w * float64(1-2*(value>>(p%8)&1))
		}
	}
	return r
}

func (r *ranking) add(m match) {
	for i, value := range m.code {
		m.score += r.scores[i][value]
	}
	if len(r.best) == maxSuspects && m.score <= r.best[maxSuspects-1].score || slices.Contains(r.best, m) {
		return
	}
	r.best = append(r.best, m)
	slices.SortStableFunc(r.best, func(a, b match) int { return cmp.Compare(b.score, a.score) })
	r.best = r.best[:min(len(r.best), maxSuspects)]
}

// logTail returns the logarithm of Chernoff's bound on the chance that the weights, with signs by fair coins, add up to
// score or more. Any slope gives a true bound, so the search only makes it tight.
func logTail(weights *[watermark.Patterns]float64, score float64) float64 {
	low, high := 0.0, 64.0
	for range 40 {
		slope, mean := (low+high)/2, 0.0
		for _, w := range weights {
			mean += w * math.Tanh(slope*w)
		}
		if mean < score {
			low = slope
		} else {
			high = slope
		}
	}
	bound := -low * score
	for _, w := range weights {
		bound += logCosh(low * w)
	}
	return bound
}

func logCosh(x float64) float64 {
	x = math.Abs(x)
	return x + math.Log1p(math.Exp(-2*x)) - math.Ln2
}

// shortfall says why nobody is named, when that takes so many nats of evidence, and how much more video may do.
func (e *Evidence) shortfall(needed float64) (Outcome, time.Duration) {
	var have float64 // what the code that the capture spells would reach
	for _, w := range e.Weights {
		odds := min(w*w, 30)
		wrong := 1 / (1 + math.Exp(odds))
		have += math.Ln2 - wrong*odds + math.Log1p(-wrong)
	}
	segment := e.Marked / time.Duration(e.Segments)
	if have > 1.25*needed {
		return NoMatch, segment * time.Duration(max(watermark.Patterns-e.Segments, 0))
	}
	perSegment := max(have/float64(e.Segments), 0.05)
	segments := max((1.1*needed-have)/perSegment, 2)
	const step = 10 * time.Second
	return TooLittle, (time.Duration(segments*float64(segment)) + step - 1).Truncate(step)
}
