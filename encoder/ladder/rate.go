package ladder

import (
	"math"
	"slices"
	"time"
)

// A stretch of evenly spaced frames counts as a part of the video from this length on.
const (
	leastPart       = 500 * time.Millisecond
	leastPartFrames = 6
)

// maxPartRate is the rate above which frames were only stamped as they came in a burst.
const maxPartRate = 125

// maxRaised is the highest rate to which a video is raised.
const maxRaised = 60

// A glitch of the timestamps looks like a brief part. So parts count only in a row, or if they are clearly faster than
// the video and add up to a share of it.
const (
	partsInARow   = 3
	clearlyFaster = 1.15
	leastShare    = 1000 // one in so many seconds
)

// A RateMeter finds the frame rate of the fastest part of a video. Jitter, bursts and rare glitches of timestamps do
// not count.
type RateMeter struct {
	stretch stretch
	latest  [partsInARow]float64         // rates of the last parts
	fastest float64                      // the highest rate that so many in a row have reached
	needing [maxRaised + 1]time.Duration // how long the parts last that need each rate
	length  time.Duration                // of all frames
}

// A stretch is frames that last about equally long.
type stretch struct {
	frames                    int
	length, shortest, longest time.Duration
}

// Add takes the next frames, which together last so long.
func (m *RateMeter) Add(frames int, length time.Duration) {
	each := length / time.Duration(max(1, frames))
	m.length += max(0, length)
	s := &m.stretch
	if s.frames == 0 || max(s.longest, each)*3 > min(s.shortest, each)*4 {
		*s = stretch{shortest: each, longest: each}
	}
	s.frames += frames
	s.length += length
	s.shortest, s.longest = min(s.shortest, each), max(s.longest, each)
	if s.length < leastPart || s.frames < leastPartFrames {
		return
	}
	jitter := s.longest - s.shortest
	if rate := float64(s.frames) / (s.length + jitter).Seconds(); rate <= maxPartRate {
		copy(m.latest[1:], m.latest[:])
		m.latest[0] = rate
		m.fastest = max(m.fastest, slices.Min(m.latest[:]))
		m.needing[wholeRate(rate)] += s.length
	}
	*s = stretch{}
}

// wholeRate returns the whole number of frames a second that a measured rate needs.
func wholeRate(rate float64) int { return min(maxRaised, int(math.Ceil(rate*0.995))) }

// Raise returns rate, or a higher one of at most 60 if that would drop frames of the fastest part.
func (m *RateMeter) Raise(rate float64) float64 {
	needed := float64(wholeRate(m.fastest))
	margin := 1.1 // a clock may wander
	if slices.Contains([]float64{24, 25, 30, 50, 60}, needed) && m.fastest > needed*0.99 {
		margin = 1.005
	}
	if min(m.fastest, needed) > rate*margin {
		rate = needed
	}
	var faster time.Duration
	for n := maxRaised; float64(n) > max(rate*clearlyFaster, rate+1); n-- {
		faster += m.needing[n]
		if faster > m.length/leastShare {
			return float64(n)
		}
	}
	return rate
}

// Hundredths returns the filter behind which timestamps count hundredths of a frame at that rate.
func Hundredths(rate string) string { return "settb=1/(100*" + rate + ")" }

// Spread returns the filters that go before an fps of that rate where timestamps may be uneven. Frames that lie halfway
// between two of its ticks would be rounded up and down in turns, and a third of them dropped. These filters delay a
// frame by up to 15 % of a tick to keep it a whole tick from the one before.
func Spread(rate string) string {
	return Hundredths(rate) + ",setpts='if(isnan(PREV_OUTPTS),PTS,clip(PREV_OUTPTS+100,PTS,PTS+15))'"
}
