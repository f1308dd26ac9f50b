package transmux

import (
	"math"
	"slices"
)

// A drift finds out whether a track's clock runs at another rate than a reference, from how far the track lags behind
// that as it arrives. The lag of a healthy track wanders too, with the buffers of a multiplexer, and steps when the
// network changes. So only a lag that has grown along a straight line counts. All times are in ticks.
type drift struct {
	open       bool // a window is
	began, end int64
	lags       []int64 // in it; their median counts, since losses and bursts make some of them wild
	spread     int64   // of those in the last window
	jumped     bool    // the timestamps have since then

	line            // through the windows, without the steps
	recent  line    // likewise through the last minutes, for a clock that goes wrong later
	stepped float64 // by how much the lag has stepped at jumps
	based   bool    // the base is final

	found bool    // the clock is wrong
	base  float64 // lag at the start
	lag   float64 // since the start, smoothed, in the middle of the last window
}

const (
	driftWindow   = 2 * second
	minWindows    = 8
	recentWindows = 150
	maxLags       = 512 // in a window

	// minDrift is the least lag that is corrected. Audio is placed to the nearest frame, which adds up to 13 ms for AAC.
	minDrift = second / 40
)

// observe records the lag at a time. It returns true when a window has ended.
func (d *drift) observe(now, lag int64) (ended bool) {
	if !d.open {
		d.open, d.began, d.end = true, now, now+driftWindow
	}
	if n := len(d.lags); now >= d.end || n == 0 {
		ended = n > 0
		if ended {
			slices.Sort(d.lags)
			d.spread = 2 * (d.lags[n*3/4] - d.lags[n/4])
			d.add(float64(d.end-driftWindow/2-d.began), float64(d.lags[n/2]))
		}
		d.lag += d.slope() * float64(now-d.end) // the windows do not always adjoin
		d.end, d.lags = now+driftWindow, d.lags[:0]
	}
	if len(d.lags) < maxLags {
		d.lags = append(d.lags, lag)
	}
	return ended
}

// jump says that the timestamps have jumped. The source may have restarted, or another has taken its place.
func (d *drift) jump() { d.jumped, d.lags = d.n > 0, d.lags[:0] }

// add takes the lag of a window.
func (d *drift) add(x, y float64) {
	d.lag += d.slope() * driftWindow
	if step := y - d.base - d.lag; d.jumped && (math.Abs(step) > second/10 || d.found && math.Abs(step) > minDrift) {
		d.stepped += step
		if d.found { // a wrong clock starts anew with its source
			d.lag += step
		} else {
			d.base += step
		}
	}
	d.jumped = false
	d.line.add(x, y-d.stepped)
	d.recent.add(x, y-d.stepped)
	if d.recent.n == recentWindows {
		if !d.isStraight() && d.recent.isStraight() && math.Abs(d.recent.slope())*recentWindows*driftWindow > minDrift {
			d.line = d.recent
		}
		d.recent, d.based = line{}, true
	}
	if d.found { // a real clock changes its rate with the temperature; one window may be wild
		limit := second/10 + math.Abs(d.slope())*driftWindow
		d.lag += max(-limit, min(limit, y-d.base-d.lag)) / 8
		return
	}
	if !d.based {
		d.base = d.at(0) + d.stepped
	}
	d.lag = d.at(x) + d.stepped - d.base
}

// judge decides whether the clock is wrong, given that the lag is large enough to matter. It reports whether that is news.
func (d *drift) judge(matters bool) (news bool) {
	was := d.found
	d.found = matters && d.isStraight() || was && d.straightness() > 0.5
	return d.found && !was
}

// correction returns what has to be added to the track's times at a time within the open window.
func (d *drift) correction(now int64) int64 {
	if !d.found {
		return 0
	}
	return int64(d.lag + d.slope()*float64(now-d.end+driftWindow*3/2))
}

// A line is the one through some points, by least squares.
type line struct{ n, meanX, meanY, xx, xy, yy float64 }

func (l *line) add(x, y float64) {
	l.n++
	dx, dy := x-l.meanX, y-l.meanY
	l.meanX, l.meanY = l.meanX+dx/l.n, l.meanY+dy/l.n
	l.xx, l.xy, l.yy = l.xx+dx*(x-l.meanX), l.xy+dx*(y-l.meanY), l.yy+dy*(y-l.meanY)
}

func (l *line) slope() float64 {
	if l.xx == 0 {
		return 0
	}
	return l.xy / l.xx
}

func (l *line) at(x float64) float64 { return l.meanY + l.slope()*(x-l.meanX) }

// straightness returns how much of the points' variance the line explains. A single step reaches 0.75.
func (l *line) straightness() float64 {
	if l.n < minWindows || l.yy == 0 {
		return 0
	}
	return l.xy * l.xy / (l.xx * l.yy)
}

// isStraight demands more of a few points, which may line up by chance.
func (l *line) isStraight() bool { return l.straightness() > max(0.9, 1-l.n/400) }
