package restream

import (
	"context"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/media"
	"weir/origin/internal/output/frames"
)

const (
	second = media.MPEGTimescale
	// firstTime is the timestamp at which a connection starts. It leaves room for frames that are decoded earlier.
	firstTime = 2 * second
	// haste is by how much a connection that has fallen behind runs faster: a thousandth, which receivers can follow.
	haste = 1000
)

// A clock says when the media of one connection are due, and gives them timestamps that run on. The zero value starts
// with the first chunk.
type clock struct {
	zero  time.Time // at which timestamp 0 is due
	shift int64     // from the channel's times to timestamps
	next  int64     // the channel's time at which the last chunk ended
	fast  bool
	last  int64 // the timestamp that was last waited for
}

func durationOf(ticks int64) time.Duration {
	return time.Duration(ticks/second)*time.Second + time.Duration(ticks%second)*time.Second/second
}

// admit changes the times of a chunk to timestamps. A chunk that is late moves all later ones, so that none is sent in a
// burst. Where the channel's times jump, the timestamps advance by the time for which nothing was sent.
func (k *clock) admit(c *frames.Chunk, behind bool) *frames.Chunk {
	now := time.Now()
	if k.zero.IsZero() {
		k.zero, k.next, k.shift, k.last = now.Add(-durationOf(firstTime)), c.At.Time, firstTime-c.At.Time, firstTime
	}
	late := max(0, now.Sub(k.zero)-durationOf(k.next+k.shift))
	if jump := c.At.Time - k.next; max(jump, -jump) > second/10 {
		// The margin keeps decode times rising, though video is decoded before it is shown.
		k.shift += max(late.Milliseconds()*second/1000, second/4) - jump
	} else {
		k.zero = k.zero.Add(late)
	}
	k.next, k.fast = c.Next.Time, behind
	c.At.Time, c.Next.Time = c.At.Time+k.shift, c.Next.Time+k.shift
	for i := range c.Frames {
		c.Frames[i].PTS += k.shift
		c.Frames[i].DTS += k.shift
	}
	return c
}

// await returns when a timestamp is nearly due.
func (k *clock) await(ctx context.Context, timestamp int64) error {
	if k.fast && timestamp > k.last {
		k.zero = k.zero.Add(-durationOf(timestamp-k.last) / haste)
	}
	k.last = max(k.last, timestamp)
	if left := time.Until(k.zero.Add(durationOf(timestamp))); left > 2*time.Millisecond {
		backoff.Sleep(ctx, left)
	}
	return context.Cause(ctx)
}
