package encoder

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/ladder"
	picture "weir/encoder/watermark"
	"weir/internal/base/backoff"
	"weir/internal/protocol/watermark"
)

// A watermark is an extra: a channel that cannot have it stays on air without, and its status says why.
const (
	// markBackoff is how long a source does without it after its FFmpeg has failed or was too slow. That doubles each time.
	markBackoff = time.Minute
	// markPatience is how long a marked run is on air before it can count as too slow. Its start takes longer than others.
	markPatience = 10 * time.Second
	// keyWithin is how long a run waits for the key.
	keyWithin = 2 * time.Second
)

// A pictureKey is the key for the patterns of all channels.
type pictureKey struct {
	fetch func(context.Context) (watermark.PictureKey, error) // nil: there is none
	last  atomic.Pointer[watermark.PictureKey]
}

// get returns the key. While its origins are away, that is the one that they sent last.
func (k *pictureKey) get(ctx context.Context) (watermark.PictureKey, error) {
	if k.fetch == nil {
		return watermark.PictureKey{}, errors.New("this encoder has no origin to ask")
	}
	ctx, cancel := context.WithTimeout(ctx, keyWithin)
	defer cancel()
	key, err := k.fetch(ctx)
	if err == nil {
		k.last.Store(&key)
	} else if last := k.last.Load(); last != nil {
		return *last, nil
	}
	return key, err
}

// A marking is what a source knows of its watermark. channel.mu guards it.
type marking struct {
	wanted   bool      // by its last plan
	unmarked string    // why that has none
	barred   time.Time // none is tried until then
	failure  string    // why
	fails    int       // how often it has failed, with less than extrasBackoff on air in between
}

// A markRequest says whether a run is to have a watermark.
type markRequest struct {
	wanted bool
	barred string // why none is tried; "": one is
}

// requestMark returns the request of a run that starts now. The caller holds c.mu.
func (c *channel) requestMark(index int, now time.Time) markRequest {
	request := markRequest{wanted: c.Watermark}
	if m := &c.sources[index].marking; now.Before(m.barred) {
		request.barred = m.failure
	}
	return request
}

// isMarked reports whether the run's video has a watermark.
func (r *run) isMarked() bool { return r.plan != nil && r.plan.Marker != nil }

// planMark gives a run that has its thriftiest plan one with a watermark, or notes why it cannot have that.
func (c *channel) planMark(ctx context.Context, r *run, m *ladder.Media, settings ladder.Settings) {
	if r.plan.Tracks[0].Kind != "video" {
		r.unmarked = "its input has no video"
		return
	}
	if err := c.tryMark(ctx, r, m, settings); err != nil {
		r.unmarked, r.lacksExtras = err.Error(), true
	}
}

func (c *channel) tryMark(ctx context.Context, r *run, m *ladder.Media, settings ladder.Settings) error {
	if r.mark.barred != "" {
		return errors.New(r.mark.barred)
	}
	key, err := c.env.pictureKey.get(ctx)
	if err != nil {
		return fmt.Errorf("the encoder cannot get the key for watermarks: %w", err)
	}
	settings.Marker = &picture.Marker{Key: key, First: watermark.PatternAt(r.follower.startDate().Add(settings.Skip), c.Segment)}
	needs := 0.0
	for _, settings.Thrift = range []ladder.Thrift{ladder.NoThrift, settings.Thrift} {
		p, err := plan(&c.Ladder, m, &settings)
		if err != nil {
			return err
		}
		needs = p.Cost - r.plan.Cost
		if c.env.capacity.extend(r, c, needs, time.Now()) {
			r.plan, r.hasExtras = p, true
			return nil
		}
	}
	return fmt.Errorf("the watermark needs about %.0f%% of a core, and the machine has no room for that (encoder.capacity)", needs)
}

// dropSlowMark is dropMark for a run that falls behind, once its speed is known. The caller holds c.mu.
func (c *channel) dropSlowMark(r *run, now time.Time) {
	r.mu.Lock()
	onAir := r.onAir
	r.mu.Unlock()
	if now.Sub(onAir) > c.env.markPatience {
		c.dropMark(r, "encoding with the watermark was slower than the input: give the channel a faster preset, fewer renditions, or more of the processor", now)
	}
}

// dropMark has the next runs of a marked run's source do without a watermark for a while. The caller holds c.mu.
func (c *channel) dropMark(r *run, why string, now time.Time) {
	m := &c.sources[r.index].marking
	r.yields.Store(true)
	if now.Before(m.barred) {
		return
	}
	if now.Sub(r.began) > extrasBackoff {
		m.fails = 0
	}
	m.barred, m.failure = now.Add(backoff.Doubled(m.fails, markBackoff, extrasBackoff)), why
	m.fails++
}

// noteMark records whether the newest plan of a source has a watermark, and logs a new reason against one. The caller holds c.mu.
func (c *channel) noteMark(r *run) {
	s := c.sources[r.index]
	if r.unmarked != "" && r.unmarked != s.marking.unmarked {
		c.log.Warn("channel goes on without its watermark", "input", s.in.String(), "reason", r.unmarked)
	}
	s.marking.wanted, s.marking.unmarked = r.mark.wanted, r.unmarked
}

// patternAt returns the pattern of a marked run at a time of its output.
func (r *run) patternAt(t time.Duration) watermark.Pattern {
	return r.plan.Marker.At(t - fragment.Zero + r.skipped)
}
