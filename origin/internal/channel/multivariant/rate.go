package multivariant

import "math"

// Players choose variants by FRAME-RATE, which tells them what their decoder has to do. One segment can
// mislead: a camera may send its first frames in a burst, with time stamps close together.
const (
	plausibleRate     = 120 // frames a second; a first segment with more needs others to confirm it
	rateConfirmations = 3   // segments in a row that must agree before another rate is stated
)

// A RateCandidate is a frame rate that the newest segments have instead of the one stated.
type RateCandidate struct {
	rate  float64
	times int // segments in a row
}

// Update takes the frame rate of the next segment, and returns the FRAME-RATE to state from now on
// instead of stated. A rate of 0 is not known.
func (c *RateCandidate) Update(stated, rate float64) float64 {
	near := func(a, b float64) bool { return math.Abs(a-b) <= b/100 }
	switch {
	case rate <= 0:
		return stated
	case stated > 0 && near(rate, stated):
		*c = RateCandidate{}
		return stated
	case stated == 0 && rate <= plausibleRate:
		*c = RateCandidate{}
		return rate
	case c.times == 0 || !near(rate, c.rate):
		*c = RateCandidate{rate: rate}
	}
	c.times++
	if c.times < rateConfirmations {
		return stated
	}
	*c = RateCandidate{}
	return rate
}
