package origin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"weir/internal/base/problem"
	"weir/internal/format/duration"
	"weir/origin/internal/storage/recording"
)

// A Pin is the part of a channel's past that is more than catch-up. See [Options.Pins].
type Pin = recording.Pin

// Stored says what an origin's disk has of a channel.
type Stored struct {
	Duration time.Duration // from its oldest media to its newest
	Bytes    int64
}

// Stored returns what the disk has of a channel. It is zero if the channel has no DVR, or is removed.
func (o *Origin) Stored(name string) (s Stored) {
	c := o.channel(name)
	if c == nil || c.recorder == nil || c.in.State() == StateRemoved {
		return s
	}
	since := c.pub.View.RecordedSince()
	if since.IsZero() {
		return s
	}
	for _, r := range c.info().Renditions {
		s.Duration = max(s.Duration, r.Ends.Sub(since))
	}
	for _, f := range c.recorder.Files() {
		s.Bytes += f.Bytes
	}
	return s
}

// setDepth decides how long a recorded channel keeps its media. was is what its log says. The caller holds the lock.
func (c *channel) setDepth(was recording.DepthState, grace time.Duration, now time.Time) {
	c.depth = recording.DepthState{DVR: c.pub.Config.DVR}
	if grace == 0 {
		return
	}
	if former := was.At(now); former > c.depth.DVR && c.hasMediaBefore(now.Add(-max(c.depth.DVR, c.pub.Config.Archive))) {
		c.depth.Former, c.depth.Until = former, now.Add(grace)
		if was.DVR == c.depth.DVR { // a restart does not prolong it
			c.depth.Until = was.Until
		}
	}
	c.recorder.PutDepth(c.depth)
}

// hasMediaBefore reports whether the disk has media from before a time. The caller holds the lock.
func (c *channel) hasMediaBefore(t time.Time) bool {
	for _, r := range c.pub.Renditions() {
		if from, _, ok := r.View.Index.Span(); ok && from.Before(t) {
			return true
		}
		if log := r.Status().Log; len(log) > 0 && log[0].Date.Before(t) {
			return true
		}
	}
	return false
}

// DepthWarnings tells operators which channels are about to lose media to a shorter DVR. See [Options.Grace].
func (o *Origin) DepthWarnings() problem.List {
	var some []string
	for name, c := range *o.channels.Load() {
		if d := c.depth; time.Now().Before(d.Until) && c.in.State() != StateRemoved {
			some = append(some, fmt.Sprintf("%s (%s instead of %s, at %s)",
				name, duration.Format(d.DVR), duration.Format(d.Former), d.Until.UTC().Format(time.RFC3339)))
		}
	}
	if len(some) == 0 {
		return nil
	}
	slices.Sort(some)
	return problem.List{problem.Newf(problem.DVRShortened, "",
		"weir has started with a shorter dvr, and will delete the older catch-up of these channels (%d): %s; "+
			"to keep it, set dvr back and restart", len(some), strings.Join(some[:min(len(some), 3)], ", "))}
}
