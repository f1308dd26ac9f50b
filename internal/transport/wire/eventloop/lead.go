package eventloop

import "time"

// A lead is how many bytes may be on their way to the client of an HTTP/2 connection before they are on
// its line. What is more urgent than them comes behind them: so on a slow line they are few.
type lead struct {
	now int

	last time.Time     // when the kernel had taken what was sent last
	free int           // bytes that the kernel takes at once after a pause, however slow the line is
	sent int           // others since the lead was judged
	took time.Duration // for these, without the pauses in which there was nothing to send
	full bool          // the kernel had enough meanwhile: the line is what they waited for
}

const (
	mostLead  = 128 << 10 // on a fast line
	leastLead = 16 << 10  // a frame

	// leadTime is how long a lead may take to leave, unless it is the least one.
	leadTime = 12 * time.Millisecond
)

// leadFor returns the lead for a line that takes rate bytes a second.
func leadFor(rate float64) int { return int(min(mostLead, max(leastLead, rate*leadTime.Seconds()))) }

func (l *lead) slow() bool { return l.now < mostLead }

// unsent is how much the kernel may have beside what is on the line, so that the line is never idle.
func (l *lead) unsent() int { return 2 * l.now }

// learn is told of n bytes that the kernel took from start to end, and whether it had enough then. It
// returns whether the lead has changed.
func (l *lead) learn(n int, start, end time.Time, full bool) (changed bool) {
	if pause := start.Sub(l.last); pause < leadTime/2 {
		l.took += pause
	} else {
		l.free = l.unsent()
	}
	free := min(n, l.free)
	l.free -= free
	l.sent += n - free
	l.last = end
	l.took += end.Sub(start)
	l.full = l.full || full
	if l.took < 4*leadTime && l.sent < 4*mostLead { // the kernel takes little for a while, and then much
		return false
	}
	now := leadFor(float64(l.sent) / (l.took + 1).Seconds())
	if was := l.now; l.full && 2*now <= was || now >= 2*was || now == mostLead { // no line is always equally fast
		l.now = now
		changed = now != was
	}
	l.sent, l.took, l.full = 0, 0, false
	return changed
}
