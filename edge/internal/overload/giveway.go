package overload

import (
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
)

const (
	// A session of a video may take headStart of it at once, and earns that back in real time.
	headStart = 8 * time.Second
	// videoPace is how many times its bit rate each response of a video gets in any case.
	videoPace = 1.1
	// assumedRate is the bytes a second of a large file that does not tell, up to a quarter of the limit.
	assumedRate = 25e6 / 8
	// maxSegment is the size up to which such a file is taken for a segment of at least a second.
	maxSegment = 8 << 20
)

// MaySlow reports whether a body of size bytes, or of -1, may have to give way. Local says that it does not leave the
// machine.
func (s *Shedder) MaySlow(size int64, local bool) bool {
	limit := s.spare.limit.Load()
	switch {
	case !s.Enabled(), size == 0, local && !s.spare.configured.Load():
		return false
	case size < 0, size > maxSegment: // it may last until a limit is known
		return true
	}
	return limit > 0 && (size > limit/20 || !s.spare.quiet.Load())
}

// Slow returns a body that takes only what its lane has.
func (s *Shedder) Slow(body web.Body, in Lane) web.Body {
	if s.takeWhole(time.Now(), in, body.Len()) {
		return body
	}
	first := in == List
	return s.pace(body, in, func(now time.Time, n int64) turn {
		if first {
			first = false
			return s.spare.lanes[listStart].reserve(now, n)
		}
		return s.spare.lanes[in].reserve(now, n)
	})
}

// takeWhole reports whether a lane has room for all of a short body, and counts it if so.
func (s *Shedder) takeWhole(now time.Time, in Lane, size int64) bool {
	if size < 0 || size > maxTurn || !s.spare.lanes[in].take(now, size) {
		return false
	}
	s.spare.sent.Add(size)
	return true
}

// SlowVideo returns a body that takes its rate in bytes a second, and beyond that only what is spare. A rate of 0 is
// not known. Session is a hash of the viewer and the track.
func (s *Shedder) SlowVideo(body web.Body, rate int64, session uint64) web.Body {
	size, credit := body.Len(), &s.credits[session%uint64(len(s.credits))]
	isSegment := size > 0 && size <= maxSegment
	if rate <= 0 && isSegment {
		rate = size
	}
	if isSegment && credit.take(time.Now(), timeFor(size, float64(rate))) {
		return body
	}
	v := &video{spare: &s.spare, credit: credit, rate: float64(rate)}
	return s.pace(body, ReadAhead, v.next)
}

// A video gives a response its turns. What the player needs counts as load, and what it reads ahead does not.
type video struct {
	spare  *spare
	credit *credit
	rate   float64
	due    time.Time // of the next turn at videoPace
}

func (v *video) next(now time.Time, n int64) turn {
	rate := v.rate
	if rate <= 0 {
		rate = min(assumedRate, float64(v.spare.limit.Load())/4+1)
	}
	t := turn{bytes: min(n, max(minTurn, int64(rate/8))), at: now}
	switch {
	case v.credit.take(now, timeFor(t.bytes, rate)):
	case v.spare.lanes[ReadAhead].take(now, t.bytes):
		t.yields = true
		return t
	default: // several viewers may share a credit, so each response also has a pace of its own
		t.at = later(now, v.due)
		v.credit.paid.Store(t.at.UnixNano())
	}
	v.due = t.at.Add(timeFor(t.bytes, videoPace*rate))
	return t
}

// A credit is how much playing time a session may take at once.
type credit struct {
	paid atomic.Int64 // when real time has covered what it took, in Unix nanoseconds
}

func (c *credit) take(now time.Time, playing time.Duration) bool {
	before := c.paid.Load()
	next := max(before, now.Add(-headStart).UnixNano()) + int64(playing)
	return next <= now.UnixNano() && c.paid.CompareAndSwap(before, next)
}
