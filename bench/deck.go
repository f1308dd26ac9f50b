package bench

import (
	"context"
	"time"
)

// maxAhead is how much of a video a player loads ahead.
const maxAhead = 30 * time.Second

// A deck plays what one of a viewer's tracks has loaded, and counts its stalls.
type deck struct {
	*Viewer
	buffer
	opened  time.Time // when the viewer sent their first request
	counts  bool      // it is the viewer's main track, whose start-up and bit rate are counted
	playing bool      // it has media
	over    bool      // the title has ended
}

// put adds media of a length that ends at a date. The buffer begins with three times target.
func (d *deck) put(length, target time.Duration, bitrate int64, ends time.Time) {
	stats := d.opts.Stats
	stalled, stallTime := d.add(time.Now(), length, target)
	stats.stallsOf(d.counts)(stalled, stallTime)
	if !d.counts {
		return
	}
	stats.loaded(length, bitrate)
	if !d.playing {
		d.noteStart(time.Since(d.opened))
		stats.play(1)
		d.playing = true
	}
	d.cmcd.loaded(d.buffer, ends, stallTime, d.opened)
}

// playDown waits until the buffer holds no more than so much.
func (d *deck) playDown(ctx context.Context, to time.Duration) error {
	return pause(ctx, time.Until(d.until.Add(-to)))
}

// playOut plays the rest of a title, also of one that is too short to fill the buffer.
func (d *deck) playOut(ctx context.Context) error { return pause(ctx, d.ahead(time.Now())) }

func (d *deck) close() {
	if d.playing {
		d.opts.Stats.play(-1)
	}
	if !d.over {
		d.opts.Stats.stallsOf(d.counts)(d.end(time.Now()))
	}
}
