package encoder

import (
	"context"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/splice"
	"weir/encoder/internal/subtitle"
	"weir/internal/base/loop"
)

// maxBehind is how many bytes may wait for a follower: seconds of a contribution feed.
const maxBehind = 64 << 20

// A follower is the queue of a feed's chunks for one consumer: a run or a detector. It starts at a key frame.
type follower struct {
	airs    bool          // the consumer is a run
	allLost *atomic.Int64 // counts its dropped frames with those of other channels; nil: nothing does

	header   *fragment.Header
	clock    *clock
	first    time.Duration    // media time of the first chunk
	toSplice time.Duration    // from first to the splice that the follower starts at, which B-frames delay; else 0
	texts    []text           // the input's subtitles
	relay    *subtitle.Relay  // those of them that MPEG-TS carries as they came; nil: it cannot have any
	splices  *splice.Schedule // its ad breaks; nil: it cannot have any
	onGrid   atomic.Bool      // the consumer encodes the video, with key frames of its own

	mu     sync.Mutex
	newest time.Duration // media time at which the newest chunk ends
	queue  []fragment.Chunk
	bytes  int
	ended  bool
	skips  bool  // chunks are dropped up to the next key frame
	lost   int64 // dropped video frames
	filled chan struct{}
}

func newFollower(h *fragment.Header, k *clock, group []fragment.Chunk) *follower {
	f := &follower{header: h, clock: k, first: group[0].Start, filled: make(chan struct{}, 1)}
	if group[0].Splice {
		f.toSplice = group[0].Delay
	}
	for _, c := range group {
		f.add(c)
	}
	return f
}

// add queues a chunk. A consumer that is too slow loses whole GOPs.
func (f *follower) add(c fragment.Chunk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.ended {
		return
	}
	key := c.Key && c.Track == max(0, f.header.Video())
	switch {
	case f.skips && !key:
		f.lose(c)
		return
	case f.bytes+len(c.Bytes) > maxBehind:
		f.lose(f.queue...)
		f.queue, f.bytes = nil, 0
		f.skips = !key
		if f.skips {
			f.lose(c)
			return
		}
	default:
		f.skips = false
	}
	f.newest = max(f.newest, c.End())
	f.queue = append(f.queue, c)
	f.bytes += len(c.Bytes)
	loop.Wake(f.filled)
}

// end closes the queue. The consumer can still read the chunks in it.
func (f *follower) end() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ended = true
	loop.Wake(f.filled)
}

// isEnded reports whether the queue is closed.
func (f *follower) isEnded() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ended
}

// next waits for a chunk; [io.EOF] at the end.
func (f *follower) next(ctx context.Context) (c fragment.Chunk, err error) {
	for {
		f.mu.Lock()
		if len(f.queue) > 0 {
			c, f.queue[0] = f.queue[0], fragment.Chunk{} // so that its bytes can be freed
			f.queue = f.queue[1:]
			f.bytes -= len(c.Bytes)
			f.mu.Unlock()
			return c, nil
		}
		ended := f.ended
		f.mu.Unlock()
		if ended {
			return c, io.EOF
		}
		select {
		case <-f.filled:
		case <-ctx.Done():
			return c, context.Cause(ctx)
		}
	}
}

// startDate returns the date of the first frame.
func (f *follower) startDate() time.Time { return f.clock.date(f.first) }

// endDate returns the date at which the newest chunk ends.
func (f *follower) endDate() time.Time { return f.clock.date(f.position()) }

// position returns the media time at which the newest chunk ends.
func (f *follower) position() time.Duration {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.newest
}

// lose counts the video frames of dropped chunks.
func (f *follower) lose(chunks ...fragment.Chunk) {
	for i := range chunks {
		if chunks[i].Track != f.header.Video() {
			continue
		}
		f.lost += int64(chunks[i].Samples)
		if f.allLost != nil {
			f.allLost.Add(int64(chunks[i].Samples))
		}
	}
}

// dropped returns how many video frames the follower missed because it was too slow.
func (f *follower) dropped() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lost
}
