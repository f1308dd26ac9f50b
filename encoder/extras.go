package encoder

import (
	"context"
	"slices"
	"time"

	"weir/encoder/ladder"
	"weir/internal/base/backoff"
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
	granted  time.Time     // since when it has had extras; zero: it has none
	losses   int           // how often in a row it has soon lost them again
}

// isDue reports whether the run on air of a source may have another plan now.
func (v *review) isDue(r *run, now time.Time) bool {
	return r.yields.Load() || r.feed.obstacle() != v.obstacle || !v.at.IsZero() && now.After(v.at)
}

// needsReview reports whether the run on air may have another plan now. The caller holds c.mu.
func (c *channel) needsReview(now time.Time) bool {
	s := c.sources[c.current.index]
	return s.marking.wanted != c.Watermark || (c.Ladder.Copies() || c.Watermark) && s.review.isDue(c.current, now)
}

// note records the newest plan of a source.
func (v *review) note(r *run, now time.Time) {
	v.obstacle = r.obstacle
	v.at = time.Time{}
	if !r.lacksExtras {
		if r.hasExtras && v.granted.IsZero() {
			v.granted = now
		}
		return
	}
	// Beside a channel that fails over and over, the room comes and goes, and browsers would stop each time.
	switch {
	case v.granted.IsZero():
	case now.Sub(v.granted) < extrasBackoff:
		v.losses++
	default:
		v.losses = 0
	}
	v.granted = time.Time{}
	v.at = now.Add(backoff.Doubled(v.losses, extrasRetry, extrasBackoff))
}

// fallsBehind reports whether a run produces its media more slowly than they play.
func (r *run) fallsBehind() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, speed := r.meter.rates()
	return speed < 0.98
}

// dropExtras has the next runs of a run's source do without extras for a while, if it has any. The caller holds c.mu.
func (c *channel) dropExtras(r *run, now time.Time) {
	if r.isMarked() {
		c.dropSlowMark(r, now)
	} else if r.hasExtras {
		c.sources[r.index].review.barred = now.Add(extrasBackoff)
		r.yields.Store(true)
	}
}

// planWithin gives a run the fullest plan for which the machine has room.
func (c *channel) planWithin(ctx context.Context, r *run, settings ladder.Settings) (err error) {
	m := r.media()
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
	if err := c.env.capacity.acquire(r, c.reservationFor(r), time.Now()); err != nil {
		return err
	}
	if r.mark.wanted {
		c.planMark(ctx, r, m, settings)
	}
	if r.isMarked() {
		return nil
	}
	for thrift := range settings.Thrift {
		fuller := settings
		fuller.Thrift = thrift
		p, err := plan(&c.Ladder, m, &fuller)
		if err == nil && p.Cost <= r.plan.Cost {
			return nil
		}
		if err == nil && !settings.Barred && c.env.capacity.extend(r, c, p.Cost-r.plan.Cost, time.Now()) {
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
	isSame := func(a, b ladder.Track) bool { return a.Name == b.Name && a.Copied == b.Copied }
	if was == nil || was.yields.Load() || was.isMarked() != next.isMarked() || !slices.EqualFunc(was.plan.Tracks, next.plan.Tracks, isSame) {
		return false
	}
	if next.obstacle == cmaf.IntraRefresh && was.obstacle != next.obstacle { // it calls its segments independent
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sources[was.index].describe(next)
	c.noteMark(next)
	return true
}
