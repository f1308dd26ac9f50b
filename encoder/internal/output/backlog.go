package output

import (
	"sync/atomic"
	"time"
)

// maxBacklog is how many bytes of a channel may wait for an origin, unless its share is larger: 16 s of 8 Mbit/s.
const maxBacklog = 16 << 20

// A Backlog is the memory in which the segments of all channels wait for their origins. Each running Output has an
// equal share of it, so a channel that is stuck takes nothing from the others.
type Backlog struct {
	Bytes int64 // 0: only each channel is bounded

	outputs atomic.Int64 // that run
	lost    atomic.Int64
}

// Lost returns how many segments were given up because an origin did not take them in time.
func (b *Backlog) Lost() int64 { return b.lost.Load() }

// share returns how many bytes of one channel may wait. All origins wait for the same bytes.
func (b *Backlog) share() int64 {
	if b.Bytes == 0 {
		return maxBacklog
	}
	return b.Bytes / max(1, b.outputs.Load())
}

// bound drops the oldest queued segments of each origin for which too much waits. A source that sends several segments
// at once may exceed its share for a moment.
func (o *Output) bound() {
	share := o.opts.Backlog.share()
	for origin := range o.targets {
		for {
			size, oldest, made := o.waiting(origin)
			overdue := size > share && time.Since(made) > 2*o.opts.Segment
			if oldest == nil || size <= max(maxBacklog, share) && !overdue {
				break
			}
			oldest.drop()
			o.opts.Backlog.lost.Add(1)
		}
	}
}

// waiting returns how many bytes wait for an origin, and the lane with the oldest segment that can be dropped, if any.
func (o *Output) waiting(origin int) (size int64, oldest *lane, made time.Time) {
	for _, r := range o.renditions {
		l := &r.pushers[origin].media
		n, since := l.waiting()
		size += n
		if !since.IsZero() && (oldest == nil || since.Before(made)) {
			oldest, made = l, since
		}
	}
	return size, oldest, made
}
