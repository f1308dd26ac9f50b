package transmux

import "math"

// A drift finds out whether a track's clock runs at another rate than a reference, from how far the track lags behind
// that as it arrives. The lag of a healthy track wanders too, with the buffers of a multiplexer, and steps when the
// network changes. So only a lag that has grown along a straight line counts. All times are in ticks.
type drift struct {
	open       bool // a window is
	began, end int64
	least      int64 // lag in it: that of the frame with the least delay

	// The line through the windows so far, by least squares.
	n, meanX, meanY, xx, xy, yy float64

	found bool    // the clock is wrong
	base  float64 // lag at the start
	lag   float64 // since the start, smoothed
}

const (
	driftWindow = 2 * second
	minWindows  = 8
)

// observe records the lag at a time. It returns true when a window has ended.
func (d *drift) observe(now, lag int64) (ended bool) {
	switch {
	case !d.open:
		d.open, d.began, d.end, d.least = true, now, now+driftWindow, lag
	case now < d.end:
		d.least = min(d.least, lag)
	default:
		d.add(float64(d.end-d.began), float64(d.least), float64(now+driftWindow-d.end))
		d.end, d.least, ended = now+driftWindow, lag, true
	}
	return ended
}

func (d *drift) add(x, y, passed float64) {
	d.n++
	dx, dy := x-d.meanX, y-d.meanY
	d.meanX, d.meanY = d.meanX+dx/d.n, d.meanY+dy/d.n
	d.xx, d.xy, d.yy = d.xx+dx*(x-d.meanX), d.xy+dx*(y-d.meanY), d.yy+dy*(y-d.meanY)
	if !d.found {
		d.base, d.lag = d.meanY-d.slope()*d.meanX, d.slope()*x
		return
	}
	// A real clock changes its rate with the temperature, so the lag follows the windows; slowly, since one may be wild.
	d.lag += d.slope() * passed
	limit := second/10 + math.Abs(d.slope())*passed
	d.lag += max(-limit, min(limit, y-d.base-d.lag)) / 8
}

// slope returns by how much of the time the lag grows.
func (d *drift) slope() float64 {
	if d.xx == 0 {
		return 0
	}
	return d.xy / d.xx
}

// straightness returns how much of the lag's variance the line explains. A single step reaches 0.75.
func (d *drift) straightness() float64 {
	if d.n < minWindows || d.yy == 0 {
		return 0
	}
	return d.xy * d.xy / (d.xx * d.yy)
}

// judge decides whether the clock is wrong, given that the lag is large enough to matter. It reports whether that is news.
func (d *drift) judge(matters bool) (news bool) {
	was := d.found
	d.found = matters && d.straightness() > 0.9 || was && d.straightness() > 0.5
	return d.found && !was
}

// correction returns what has to be added to the track's times at a time within the open window.
func (d *drift) correction(now int64) int64 {
	if !d.found {
		return 0
	}
	return int64(d.lag + d.slope()*float64(now-d.end+driftWindow))
}
