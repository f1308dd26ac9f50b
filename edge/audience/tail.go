package audience

import "time"

// This file counts the time that a viewer watches after their last segment. Only counts do that, so it costs requests nothing.

// longestSegment is the longest pace by which a tail is estimated. A longer one comes of a pause, or of segments from other
// edges, each of which would add a tail too late for the keeper to see that it is the same viewer's.
const longestSegment = 10 * time.Second

// A tail is the part of a session's watched time that lies after a segment.
type tail struct{ after, length time.Duration }

// estimateTail gives a tail to a session whose next segment is overdue. A viewer leaves at any moment between two segments,
// so on average in the middle. Those of an edge that stops play on until they get their next segment from another.
func (s *session) estimateTail(now time.Duration, stopping bool) {
	s.reviseTail()
	between := time.Duration(s.pace) * time.Millisecond
	switch {
	case s.tail.length > 0 || s.hasLeft() || between > longestSegment:
	case now-s.last > s.patience():
		s.extendTail(between / 2)
	case stopping:
		s.extendTail(between)
	}
}

// leave notes that the session's device has turned to another title. Unless its player had stopped, it has watched until then.
func (s *session) leave(at time.Duration) {
	s.reviseTail()
	if at-s.last > s.patience() {
		s.estimateTail(at, false)
	} else if s.watches {
		s.extendTail(at - s.last)
	}
	s.leftAt = at
}

func (s *session) extendTail(to time.Duration) {
	if to > s.tail.length {
		s.addTime(to - s.tail.length)
		s.tail = tail{s.last, to}
	}
}

// reviseTail takes back as much of a tail as later segments have added too. So a count never finds less time than the last.
func (s *session) reviseTail() {
	if s.tail.length == 0 {
		return
	}
	twice := min(s.tail.length, s.last-s.tail.after)
	s.addTime(-twice)
	s.tail = tail{s.last, s.tail.length - twice}
}

// keepTail makes a tail final, and returns its length.
func (s *session) keepTail() time.Duration {
	s.reviseTail()
	length := s.tail.length
	s.tail = tail{}
	return length
}

func (s *session) addTime(d time.Duration) {
	s.watched += d
	if s.offloaded && !s.rehearses {
		s.cdn.meter.watched.Add(int64(d))
	}
}
