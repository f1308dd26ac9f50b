package encoder

import (
	"slices"
	"sync/atomic"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/internal/splice"
	"weir/encoder/internal/subtitle"
)

// A fanout passes the chunks of a reading to its followers, and holds what a new follower starts with.
// feed.mu guards it.
type fanout struct {
	// These never change. See [feedOptions].
	keep       time.Duration
	overlap    time.Duration
	copied     bool
	lostFrames *atomic.Int64

	followers   []*follower
	buffer      *gopBuffer // nil: nothing is read
	texts       []text
	relay       *subtitle.Relay  // nil: the source cannot have such subtitles, or they are not wanted
	splices     *splice.Schedule // nil: the source cannot have any
	resumedZero time.Time        // date of fragment.Zero after a pause

	headStart    *headStart    // nil: no first viewer waits
	backlogEnd   time.Duration // media time at which the reading's head start ends; 0: it has none
	backlogPlays bool          // that has a whole segment
}

// add buffers a chunk and passes it to all followers. Under a new header it ends them: the channel starts another run
// with this chunk.
func (o *fanout) add(h *fragment.Header, c fragment.Chunk, now time.Time) {
	if o.header() != h {
		o.endFollowers()
		o.buffer = o.newBuffer(h, &c, now)
	} else if c.Splice && o.isOnGrid() {
		o.endFollowers() // only a new encoder makes a key frame here
		o.buffer.clear()
	}
	o.buffer.clock.observe(now, c.End())
	if o.headStart == nil {
		o.buffer.keep = o.keep
	}
	o.buffer.add(c)
	for _, x := range o.followers {
		x.add(c)
	}
}

// newBuffer returns the buffer for the chunks under a header. One that starts with a head start keeps all of that for
// the first run, and dates it in the past.
func (o *fanout) newBuffer(h *fragment.Header, first *fragment.Chunk, now time.Time) *gopBuffer {
	g := &gopBuffer{id: now.UnixNano(), header: h, keep: o.keep}
	if o.backlogEnd > first.Start {
		g.keep += o.backlogEnd - first.Start
		g.clock.observe(now, o.backlogEnd)
	}
	return g
}

// reset ends all followers and drops the buffer.
func (o *fanout) reset() {
	o.endFollowers()
	o.buffer = nil
	o.backlogEnd = 0
	o.backlogPlays = false
}

func (o *fanout) endFollowers() {
	for _, x := range o.followers {
		x.end()
	}
	o.followers = nil
}

// join adds a follower that starts as near to the date seen as key frames allow. The fanout has to be ready.
func (o *fanout) join(seen time.Time, airs bool) *follower {
	x := o.buffer.follow(seen.Add(-o.overlap))
	x.texts = o.texts
	x.relay = o.relay
	x.splices = o.splices
	x.airs = airs
	if airs {
		x.allLost = o.lostFrames
	}
	o.followers = append(o.followers, x)
	return x
}

func (o *fanout) remove(x *follower) {
	o.followers = slices.DeleteFunc(o.followers, func(other *follower) bool { return other == x })
}

func (o *fanout) offerTexts(texts []text)         { o.texts = texts }
func (o *fanout) offerRelay(r *subtitle.Relay)    { o.relay = r }
func (o *fanout) offerSplices(s *splice.Schedule) { o.splices = s }

// resume dates a paused file so that it goes on now with its first buffered frame, but not before the date seen.
func (o *fanout) resume(seen time.Time) {
	first := o.buffer.chunks[0].Start // the pause may be in the middle of the file
	shown := time.Now().Add(first - o.buffer.newest)
	if seen.After(shown) {
		shown = seen
	}
	o.resumedZero = o.redate(first, shown)
}

// resumption returns the date that resume gave fragment.Zero, and reports whether a run follows.
func (o *fanout) resumption() (zero time.Time, airs bool) {
	return o.resumedZero, slices.ContainsFunc(o.followers, func(x *follower) bool { return x.airs })
}

// redate gives a media time a new date, and returns that of fragment.Zero. The fanout has to be live.
func (o *fanout) redate(at time.Duration, date time.Time) (zero time.Time) {
	zero = date.Add(fragment.Zero - at)
	o.buffer.clock.set(zero)
	return zero
}

// offerHeadStart keeps a backlog buffered for the first viewer; nil: none waits any more.
func (o *fanout) offerHeadStart(h *headStart) { o.headStart = h }

func (o *fanout) offeredHeadStart() *headStart { return o.headStart }

// expectBacklog announces that the chunks up to a media time come at once. plays: they have a whole segment.
func (o *fanout) expectBacklog(end time.Duration, plays bool) {
	o.backlogEnd = end
	o.backlogPlays = plays
}

// lacksFirstSegment reports whether a first viewer waits for more than the backlog has.
func (o *fanout) lacksFirstSegment() bool { return o.headStart != nil && !o.backlogPlays }

// isLive reports whether the current reading has delivered media.
func (o *fanout) isLive() bool { return o.buffer != nil }

// isReady reports whether a key frame is buffered.
func (o *fanout) isReady() bool { return o.buffer.ready() }

// isCopied reports whether viewers get the video as it is, or may when it goes on air.
func (o *fanout) isCopied() bool { return o.copied && !o.isOnGrid() }

// isOnGrid reports whether a run encodes all of the video, with key frames of its own.
func (o *fanout) isOnGrid() bool {
	return slices.ContainsFunc(o.followers, func(x *follower) bool { return x.onGrid.Load() })
}

// position returns the media time at which the newest chunk ends. The fanout has to be live.
func (o *fanout) position() time.Duration { return o.buffer.newest }

// header returns that of the newest chunk; nil: nothing is read.
func (o *fanout) header() *fragment.Header {
	if o.buffer == nil {
		return nil
	}
	return o.buffer.header
}

// buffered returns the chunks of the latest GOPs.
func (o *fanout) buffered() []fragment.Chunk {
	if o.buffer == nil {
		return nil
	}
	return o.buffer.chunks
}
