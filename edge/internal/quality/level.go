package quality

import (
	"time"

	"weir/internal/protocol/threshold"
)

// groups is into how many groups viewers are divided. Quality falls for all at once, and returns for a few at a time.
const groups = 10

const (
	// A step down shows in full after a segment and the window of the mean. In a hurry there is no time for that.
	lowerEvery, hurryEvery = 6 * time.Second, 3 * time.Second
	// A surge is a rise of the share by surgeRise within surgeWindow. Many players keep the quality with which they start,
	// so it cannot wait for threshold.QualityLower. It is taken to last for surgeFor, since a step down hides that viewers still arrive.
	surgeRise, surgeWindow, surgeFor = 0.12, 8 * time.Second, 15 * time.Second
	// surgeSteps bounds what a surge alone takes, since viewers who reconnect after a restart look like one.
	surgeSteps = 2
	// fullFor is longer than the burst of the last viewers who started before the edge sent them elsewhere.
	fullFor = 6 * time.Second
	// raiseEvery lets a rise show also with segments of ten seconds.
	raiseEvery = 15 * time.Second
	// Quality returns after a calm, which doubles whenever a rise has to be taken back within relapse.
	minCalm, maxCalm, relapse = 30 * time.Second, 8 * time.Minute, 5 * time.Minute
	// rungGrowth is how many times its bit rate a stream is taken to gain by a step up.
	rungGrowth = 2
)

// A levelControl derives from the used share of the bandwidth how far quality is lowered.
type levelControl struct {
	level int // the steps of all groups together

	lowered, raised time.Time     // when it last did so
	hadRoom         time.Time     // when the share was last below threshold.QualityFull
	surged          time.Time     // when a surge was last seen
	busy            time.Time     // when it was last at threshold.QualityRaise or above
	calm            time.Duration // that has to pass after that
	peak            float64       // the highest share since the last rise, or at the end of the calm
}

// step updates the level. depth is the most steps that are known to have an effect.
func (l *levelControl) step(now time.Time, share, rise float64, depth int, roomElsewhere func(below int) bool) {
	if rise >= surgeRise {
		l.surged = now
	}
	if share < threshold.QualityFull || l.hadRoom.IsZero() {
		l.hadRoom = now
	}
	if share < threshold.QualityRaise {
		if now.Sub(l.busy) >= l.calm-raiseEvery {
			l.peak = max(l.peak, share)
		}
		l.raise(now)
		return
	}
	l.busy, l.peak = now, 0
	from, pause := threshold.QualityLower, lowerEvery
	if now.Sub(l.surged) < surgeFor && l.level < surgeSteps*groups {
		from = threshold.QualitySurge
	}
	if share >= threshold.QualityHurry {
		pause = hurryEvery
	}
	if share < from || now.Sub(l.lowered) < pause || l.level >= max(depth, 1)*groups {
		return
	}
	if now.Sub(l.hadRoom) >= fullFor || roomElsewhere == nil || !roomElsewhere(int(100*min(from, threshold.Planned))) {
		l.lower(now)
	}
}

// lower goes to the next whole step.
func (l *levelControl) lower(now time.Time) {
	switch {
	case l.raised.Before(l.lowered): // it is a further step down
	case now.Sub(l.raised) < relapse:
		l.calm = min(2*l.calm, maxCalm)
	default:
		l.calm = minCalm
	}
	l.level, l.lowered = (l.level/groups+1)*groups, now
}

// raise gives a step back to as many groups as fit.
func (l *levelControl) raise(now time.Time) {
	if l.level == 0 || now.Sub(l.busy) < l.calm || now.Sub(l.raised) < raiseEvery {
		return
	}
	fitting := min(1, (threshold.QualityRaiseUpTo-l.peak)/(rungGrowth*l.peak)) // the share of all viewers
	l.level = max(0, l.level-max(1, int(fitting*groups)))
	l.raised, l.peak = now, 0
}
