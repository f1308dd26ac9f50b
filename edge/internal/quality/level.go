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
	// A surge is a rise of the lasting share by surgeRise within surgeWindow, which brings the planned load in less than a minute.
	// Many players keep the quality with which they start, so it cannot wait for threshold.QualityLower. It is taken to
	// go on for surgeFor after a step down, which hides that viewers still arrive.
	surgeRise, surgeWindow, surgeFor = 0.10, 8 * time.Second, 20 * time.Second
	// surgeSteps bounds what a surge alone takes, since viewers who reconnect after a restart look like one.
	surgeSteps = 2
	// An audience that grows by growthRise within surgeWindow loses surgeSteps at once when it passes the planned load.
	growthRise = 0.02
	// fullFor is longer than the burst of the last viewers who started before the edge sent them elsewhere.
	fullFor = 6 * time.Second
	// raiseEvery lets a rise show also with segments of ten seconds.
	raiseEvery = 15 * time.Second
	// Quality returns after a calm, which doubles whenever a rise has to be taken back within relapse.
	minCalm, maxCalm, relapse = 30 * time.Second, 8 * time.Minute, 5 * time.Minute
	// apart is more than the load that an edge announces may be off.
	apart = 0.08
	// rungRatio is how many times the bit rate of the rung below a stream is taken to have.
	rungRatio = 3
	// minEffect is a margin of [levelControl.effect], since viewers who leave hide what a rise has added.
	minEffect = 0.1
)

// A levelControl derives from the used share of the bandwidth how far quality is lowered. weir doctor promises the best
// quality up to threshold.Planned, or below threshold.QualitySurge to an audience that comes in a surge.
type levelControl struct {
	level int // the steps of all groups together

	lowered, raised time.Time     // when it last did so
	hadRoom         time.Time     // when the share was last below threshold.QualityFull
	surged          time.Time     // when a surge was last seen
	busy            time.Time     // when the load last asked for a step down
	calm            time.Duration // that has to pass after that
	peak            float64       // the highest lasting share since the last rise, or at the end of the calm
	from, expected  float64       // the lasting share before the last rise, and what that was taken to add; 0: quality has fallen since
}

// step updates the level. depth is the most steps that are known to have an effect.
func (l *levelControl) step(now time.Time, used load, depth int, roomElsewhere func(below int) bool) {
	if now.Sub(l.raised) < raiseEvery+surgeWindow { // better quality is no new audience
		used.rise -= l.expected
	}
	if used.rise >= surgeRise {
		l.surged = now
	}
	if used.share < threshold.QualityFull || l.hadRoom.IsZero() {
		l.hadRoom = now
	}
	if depth > 0 {
		l.level = min(l.level, depth*groups)
	}
	canHandOn := func(below float64) bool {
		return now.Sub(l.hadRoom) < fullFor && roomElsewhere != nil && roomElsewhere(int(100*below))
	}
	if steps, room := l.stepsDown(now, used); steps > 0 && !canHandOn(room) {
		l.busy, l.peak = now, 0
		pause := lowerEvery
		if used.share >= threshold.QualityHurry {
			pause = hurryEvery
		}
		if now.Sub(l.lowered) >= pause && l.level < max(depth, 1)*groups {
			l.lower(now, steps)
		}
		return
	}
	if now.Sub(l.busy) >= l.calm-raiseEvery {
		l.peak = max(l.peak, used.lasting)
	}
	isGrowing := used.rise >= growthRise/rungRatio // those who arrive now take a lower rung
	if l.level == 0 || isGrowing || now.Sub(l.busy) < l.calm || now.Sub(l.raised) < raiseEvery {
		return
	}
	// Redirects leave edges some points apart, and one that is above the others gets no fuller. Where all are alike,
	// they would rise together.
	switch {
	case l.peak >= threshold.QualityGrowth && canHandOn(min(threshold.QualityLower, l.peak-apart)):
		l.raise(now, threshold.QualityFull, threshold.QualityFull)
	case canHandOn(threshold.QualityLower):
		l.raise(now, threshold.QualityLower, threshold.QualityHurry)
	default:
		l.raise(now, threshold.QualityLower, threshold.QualityGrowth)
	}
}

// stepsDown returns how many steps a load asks for, unless another edge is below room.
func (l *levelControl) stepsDown(now time.Time, used load) (steps int, room float64) {
	isFalling := l.level > 0 && now.Sub(l.lowered) < surgeFor
	inSurge := used.rise >= surgeRise || isFalling && now.Sub(l.surged) < surgeFor
	room = threshold.QualityLower
	if inSurge { // all edges fill at the same pace, so each would wait for the others
		room = threshold.QualitySurge
	}
	switch {
	case inSurge && l.level < surgeSteps*groups && used.share >= threshold.QualitySurge:
		return 1, room
	case l.level == 0 && used.rise >= growthRise && used.lasting >= threshold.QualityGrowth:
		return surgeSteps, room
	case used.lasting >= threshold.QualityLower, used.share >= threshold.QualityHurry, isFalling && used.share >= threshold.QualityLower:
		return 1, room
	}
	return 0, room
}

// lower goes down by whole steps.
func (l *levelControl) lower(now time.Time, steps int) {
	switch {
	case l.raised.Before(l.lowered): // it is a further step down
	case now.Sub(l.raised) < relapse:
		l.calm = min(2*l.calm, maxCalm)
	default:
		l.calm = minCalm
	}
	l.level, l.lowered = (l.level/groups+steps)*groups, now
	l.from, l.expected = 0, 0
}

// raise gives steps back to as many groups as fit below a limit. Below probeBelow that is at least one, which shows whether
// there is more room than it seems, unless a rise has failed before.
func (l *levelControl) raise(now time.Time, limit, probeBelow float64) {
	probes := l.peak < probeBelow && l.calm == minCalm
	effect, share := l.effect(), l.peak
	for l.level > 0 {
		waiting := (l.level-1)%groups + 1 // the groups that lack this step
		next := share + share*(rungRatio-1)/float64(waiting+rungRatio*(groups-waiting))
		if !probes && l.peak+effect*(next-l.peak) >= limit {
			break
		}
		l.level, share, probes = l.level-1, next, false
	}
	l.from, l.expected = l.peak, share-l.peak
	l.raised, l.peak = now, 0
}

// effect returns the share of the expected load that the last rise has added. Some players keep their quality, and most
// rungs are closer than rungRatio.
func (l *levelControl) effect() float64 {
	if l.expected == 0 {
		return 1
	}
	return min(1, minEffect+max(0, l.peak-l.from)/l.expected)
}
