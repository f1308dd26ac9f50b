package headroom

import (
	"fmt"
	"time"

	"weir/internal/format/duration"
	"weir/internal/protocol/threshold"
)

const (
	// usualRamp is within which the audience of a kick-off is taken to arrive.
	usualRamp = 30 * time.Second
	// shortestRamp is longer than the window in which an edge measures its bandwidth.
	shortestRamp = 5 * time.Second

	usualSegment = 2 * time.Second
	// startSegments is how many a player loads at once when it starts.
	startSegments = 3
	// An audience is no surge to an edge if its ramp is so many times as long as what a player loads at its start.
	calmRampFactor = 30
	// surgeShare leaves a margin below the load at which an edge lowers quality in a surge, since viewers arrive unevenly.
	surgeShare = threshold.QualitySurge - 0.10
	// The load that an edge measures swings more with each second by which segments are longer than usual.
	swingPerSecond, mostSwing = 0.03, 0.20
)

// segmentOf returns the duration of the channel's segments, and at least the usual one.
func segmentOf(f *Facts) time.Duration {
	segment, _ := duration.Parse(setting[string](f, "target_duration")) // the origin has checked it, and it may be missing
	if f.Channel != nil && f.Channel.TargetDuration > 0 {
		segment = f.Channel.TargetDuration.Duration()
	}
	return max(segment, usualSegment)
}

// calmRamp returns the shortest ramp with which edges keep the best quality up to their planned load.
func (m *model) calmRamp() time.Duration { return calmRampFactor * startSegments * m.segment }

// bestBandwidth returns how much of the room in an edge's bandwidth viewers can take without a step down. An edge cannot
// tell a fast arrival from the start of an overload, and then goes by what it sends, the players' first segments included.
func (m *model) bestBandwidth(room, limit float64, ramp time.Duration) float64 {
	swing := min(swingPerSecond*(m.segment-usualSegment).Seconds(), mostSwing)
	upTo := func(share float64) float64 { return room - (threshold.RefuseNewViewers-share)*limit }
	if ramp >= m.calmRamp() {
		return upTo(threshold.Planned - 2*swing) // a swing alone may look like a surge
	}
	return upTo(surgeShare-swing) / (1 + startSegments*m.segment.Seconds()/ramp.Seconds())
}

// withCalmRamp returns a sentence if more viewers would get the best quality by arriving slowly.
func (j *judgement) withCalmRamp(room outcome) string {
	l := j.fullLoad()
	l.ramp = j.model.calmRamp()
	calm := j.promise(l).viewers
	if calm <= room.viewers {
		return ""
	}
	return fmt.Sprintf(" That is if all arrive within %s. If they take %s (--ramp), it carries %s.", duration.Format(j.Ramp), duration.Format(l.ramp), count(calm))
}
