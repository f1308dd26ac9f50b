package trace

import (
	"slices"

	"weir/internal/protocol/watermark"
)

// Gains and costs are logarithms of how much likelier a mark makes what was seen. They take a pattern's correlation to
// have five times the variance of the others while it is there.
const (
	gainPerSquare = 0.4 // of a correlation in standard deviations
	segmentCost   = 0.8
	unevenCost    = 1.5 // of a segment that is longer or shorter than the others
	jumpCost      = 14  // of a segment that does not follow from the one before: a start, a cut or a restart
	found         = 25  // the gain above which a division is taken for a mark, and not for the best of many tries
)

// A segment is a run of frames with one pattern.
type segment struct {
	from, to int
	pattern  watermark.Pattern
}

// A division parts frames into segments. Frames without a mark are in none.
type division struct {
	segments []segment
	length   int // of the usual segment
	gain     float32
	// order sums up, for each two segments of which one follows from the other, the lesser of their gains times their
	// frames. The gain alone would favour pieces of segments: their frames have much the same noise, so each piece
	// gains nearly as much as the whole.
	order float32
}

// beats reports whether d shows a mark, and better than another division.
func (d division) beats(other division) bool { return d.gain > found && d.order > other.order }

func (d division) frames() (n int) {
	for _, s := range d.segments {
		n += s.to - s.from
	}
	return n
}

// divide returns the likeliest division of the frames with these spectra, into segments of half a second to ten.
func divide(frames []spectrum) division {
	sums := make([]spectrum, len(frames)+1)
	for t := range frames {
		for p, v := range &frames[t] {
			sums[t+1][p] = sums[t][p] + v
		}
	}
	var best division
	for _, length := range []int{5, 8, 10, 12, 15, 18, 20, 22, 25, 30, 35, 40, 45, 50, 60, 70, 80, 90, 100} {
		if d := divideBy(sums, length); d.beats(best) {
			best = d
		}
	}
	return best
}

// An ending is the best way for a segment with some pattern to end at some frame.
type ending struct {
	gain    float32
	length  uint8
	follows bool // the segment before it has the pattern before
}

// divideBy is [divide] for segments of about one length, by Viterbi's algorithm. sums[t] is that of the spectra before
// frame t. The first and the last segment may reach beyond the frames.
func divideBy(sums []spectrum, length int) division {
	const least = 3 // frames of a segment
	const never = -1e9
	frames, slack := len(sums)-1, max(1, length/12)
	endings := make([][watermark.Patterns]ending, frames+length+1)
	type record struct { // the best ending so far
		gain    float32
		at      int
		pattern watermark.Pattern
	}
	records := make([]record, len(endings))
	for t := least; t < len(endings); t++ {
		for p := range endings[t] {
			endings[t][p].gain = never
		}
		records[t] = records[t-1]
		for l := length - slack; l <= length+slack; l++ {
			from, to := max(t-l, 0), min(t, frames)
			if to-from < least {
				continue
			}
			var sum spectrum
			for p := range sum {
				sum[p] = sums[to][p] - sums[from][p]
			}
			scale, cost := gainPerSquare/power(&sum), float32(segmentCost)
			if l != length {
				cost += unevenCost
			}
			jumped := records[from].gain - jumpCost
			for p, v := range &sum {
				e := ending{jumped, uint8(l), false}
				if last := &records[from]; last.at > 0 && int(last.pattern) == p {
					e.gain = never // it would cut a segment in two
				}
				if before := &endings[from][uint8(p-1)]; before.length > 0 && before.gain > e.gain {
					e.gain, e.follows = before.gain, true
				}
				e.gain += scale*v*v - cost
				if e.gain > endings[t][p].gain {
					endings[t][p] = e
				}
				if e.gain > records[t].gain {
					records[t] = record{e.gain, t, watermark.Pattern(p)}
				}
			}
		}
	}

	last := records[len(records)-1]
	d := division{length: length, gain: last.gain}
	var next float32 // the worth of the segment that follows from this one
	for t, p := last.at, last.pattern; t > 0; {
		e := endings[t][p]
		s := segment{max(t-int(e.length), 0), min(t, frames), p}
		d.segments = append(d.segments, s)
		before := record{endings[s.from][p-1].gain, s.from, p - 1}
		if !e.follows {
			before = records[s.from]
			before.gain -= jumpCost
		}
		worth := max(e.gain-before.gain, 0) * float32(s.to-s.from)
		d.order += min(worth, next)
		t, p, next = before.at, before.pattern, 0
		if e.follows {
			next = worth
		}
	}
	slices.Reverse(d.segments)
	return d
}
