package encoder

import (
	"slices"
	"time"

	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
)

// Extras are what a channel that copies encodes for only some of its viewers: video for browsers, and a commentary in the
// codec that the source lacks it in. They take only capacity that is free, and give way to all other encoding.
const (
	// extrasRetry is how often a channel that had no room for its extras looks again.
	extrasRetry = 30 * time.Second
	// extrasBackoff is how long it does without them after their FFmpeg has failed, or was too slow.
	extrasBackoff = time.Hour
)

// A review says when the run of a source is planned anew. channel.mu guards it.
type review struct {
	obstacle cmaf.Obstacle // that its last plan knew of
	at       time.Time     // when to look for room; zero: that plan has all extras
	barred   time.Time     // no extras are tried until then
}

// isDue reports whether the run on air of a source may have another plan now.
func (v *review) isDue(r *run, now time.Time) bool {
	return r.yields.Load() || r.feed.obstacle() != v.obstacle || !v.at.IsZero() && now.After(v.at)
}

// note records the newest plan of a source.
func (v *review) note(r *run, now time.Time) {
	v.obstacle = r.obstacle
	v.at = time.Time{}
	if r.lacksExtras {
		v.at = now.Add(extrasRetry)
	}
}

// dropExtras has the next runs of a run's source do without extras for a while, if it has any. The caller holds c.mu.
func (c *channel) dropExtras(r *run, now time.Time) {
	if r.hasExtras {
		c.sources[r.index].review.barred = now.Add(extrasBackoff)
		r.yields.Store(true)
	}
}

// planWithin gives a run the fullest plan for which the machine has room, but with no less thrift than the settings have.
func (c *channel) planWithin(r *run, settings ladder.Settings) (err error) {
	m, allowed := r.media(), settings.Thrift
	if m.Video != nil {
		r.obstacle = m.Video.Obstacle
	}
	settings.Thrift = ladder.LeastAudio
	if !c.Ladder.Copies() || settings.Slate { // these are never refused
		settings.Thrift = ladder.NoThrift
	}
	if r.plan, err = plan(&c.Ladder, m, &settings); err != nil {
		return err
	}
	if err := c.env.capacity.acquire(r, c.claimFor(r), time.Now()); err != nil {
		return err
	}
	for thrift := range settings.Thrift {
		fuller := settings
		fuller.Thrift = thrift
		p, err := plan(&c.Ladder, m, &fuller)
		if err == nil && p.Cost <= r.plan.Cost {
			return nil
		}
		if err == nil && thrift >= allowed && c.env.capacity.extend(r, c, p.Cost-r.plan.Cost) {
			r.plan, r.hasExtras = p, true
			return nil
		}
		r.lacksExtras = true // the note of a thriftier plan says who misses what
	}
	return nil
}

// keeps reports whether a run that was started to review the one on air has the same renditions. Viewers then stay with
// that one, and only its notes change.
func (c *channel) keeps(was, next *run) bool {
	if was == nil || was.yields.Load() || !slices.Equal(was.plan.Tracks, next.plan.Tracks) {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sources[was.index].describe(next)
	return true
}
