package h2

// A queue is where a stream waits to send.
type queue uint8

const (
	unqueued  queue = iota // it has nothing to send
	blocked                // it has data and no window
	immediate              // it has a frame that needs no window
	byUrgency              // and the seven behind it: it has data
	queues    = byUrgency + 8
)

// One frame of data in so many goes to a stream whose turn it is not, so that none starves (RFC 9218 section 10).
const spareTurn = 8

// turns decides which stream of a connection sends next: headers first, then data by urgency. Among equals
// the first in the queue sends all that it has, unless it is incremental (RFC 9218 section 10).
type turns struct {
	first  [queues - immediate]*Stream // of circular lists
	cursor int32                       // in the connection's streams: who had the last spare turn
	shared uint16                      // a bit for each queue whose streams all count as incremental
	given  uint8                       // turns
}

// move puts s at the end of q, unless it is in q.
func (t *turns) move(s *Stream, q queue) {
	if s.queue == q {
		return
	}
	if s.queue >= immediate {
		first := &t.first[s.queue-immediate]
		s.prev.next, s.next.prev = s.next, s.prev
		if s.next == s {
			*first = nil
			t.shared &^= 1 << s.queue
		} else if *first == s {
			*first = s.next
		}
	}
	s.queue = q
	if q < immediate {
		return
	}
	first := &t.first[q-immediate]
	if *first == nil {
		*first, s.prev = s, s
	}
	s.prev, s.next = (*first).prev, *first
	s.prev.next, s.next.prev = s, s
}

// enqueue queues a stream that has data.
func (t *turns) enqueue(s *Stream) {
	if s.window <= 0 {
		t.move(s, blocked)
		return
	}
	t.move(s, byUrgency+queue(min(s.Priority.Urgency, 7)))
}

// widen changes the window of a stream.
func (t *turns) widen(s *Stream, n int64) {
	s.window += n
	if s.queue == blocked || s.queue >= byUrgency {
		t.enqueue(s)
	}
}

// sent notes that s has sent a frame of data and has more.
func (t *turns) sent(s *Stream) {
	if s.queue < byUrgency {
		return
	}
	if first := &t.first[s.queue-immediate]; *first == s && (s.Priority.Incremental || t.shared&(1<<s.queue) != 0) {
		*first = s.next
	}
	t.enqueue(s)
}

// share has the streams in the queue of s take turns until it is empty.
func (t *turns) share(s *Stream) {
	if s.queue >= byUrgency {
		t.shared |= 1 << s.queue
	}
}

// head returns the first stream of the first queue that can send. Without a window only one queue can.
func (t *turns) head(window bool) *Stream {
	if !window {
		return t.first[0]
	}
	for _, s := range &t.first {
		if s != nil {
			return s
		}
	}
	return nil
}

func (t *turns) any(window bool) bool { return t.head(window) != nil }

// next gives a turn to one of all streams of the connection.
func (t *turns) next(all []*Stream, window bool) *Stream {
	s := t.head(window)
	if s == nil || s.queue == immediate {
		return s
	}
	t.given++
	if t.given%spareTurn != 0 {
		return s
	}
	for range all {
		t.cursor = (t.cursor + 1) % int32(len(all))
		if other := all[t.cursor]; other != s && other.queue >= byUrgency {
			return other
		}
	}
	return s
}
