// Package streams counts the concurrent streams of each customer.
//
// No request waits for a count, and if counts are missing no viewer is refused. Memory is limited.
// The package does no I/O, does not read the clock and has no goroutine; callers carry the reports
// between edges.
package streams

import (
	"sync"
	"sync/atomic"
	"time"
)

// An ID identifies a customer, or one of their streams, on all edges.
type ID uint64

const (
	// Idle is how long after its last request a stream counts. Players of live channels send
	// requests every few seconds; those of recordings fill their buffers first and then pause.
	Idle = time.Minute

	// anew is the pause after which a viewer who was ended counts as a new one: shorter ones are
	// retries of the player.
	anew = 10 * time.Second

	again  = 5 * time.Second // how often a stream that is in use is reported
	shards = 32
)

// A Report describes a stream that is in use.
type Report struct {
	Customer, Stream ID
	Player           ID        // the same for the IPv4 and the IPv6 address of a player, except for the last bit
	Limit            int       // how many streams the customer may have, 1 to maxLimit
	Began, Seen      time.Time // when it was first and last in use, to the millisecond
}

// maxLimit is the largest supported limit.
const maxLimit = 100

// ByAddress has the streams through one edge that are told apart by address and session, unlike [Plays]. It is
// safe for concurrent use.
type ByAddress struct {
	most   int
	n      atomic.Int64
	shards [shards]struct {
		mu      sync.Mutex // guards streams
		streams map[ID]*openStream
	}
}

type openStream struct {
	Report
	told  time.Time // when it was last reported
	ended bool
}

// NewByAddress returns a ByAddress for at most most streams, about 150 bytes each. Those beyond are not
// counted.
func NewByAddress(most int) *ByAddress { return &ByAddress{most: most} }

// Len returns how many there are.
func (b *ByAddress) Len() int { return int(b.n.Load()) }

// Seen notes a request of a stream, and reports whether that stream was ended. The
// times of r are ignored.
func (b *ByAddress) Seen(r Report, now time.Time) (ended bool) {
	s := &b.shards[r.Stream%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.streams[r.Stream]
	if x == nil {
		if b.n.Load() >= int64(b.most) {
			return false
		}
		if s.streams == nil {
			s.streams = map[ID]*openStream{}
		}
		x = &openStream{}
		s.streams[r.Stream] = x
		b.n.Add(1)
	}
	silence := now.Sub(x.Seen)
	r.Began, r.Seen = x.Began, now.Truncate(time.Millisecond)
	if silence >= Idle || x.ended && silence >= anew {
		r.Began = r.Seen
		*x = openStream{}
	}
	x.Report = r
	return x.ended
}

// Due returns the reports that are due, and forgets streams that are not in use any more. It should
// be called about once a second.
func (b *ByAddress) Due(now time.Time) (due []Report) {
	return b.DueOf(now, func(ID) bool { return true })
}

// DueOf is Due for some customers. The reports of the others stay due.
func (b *ByAddress) DueOf(now time.Time, some func(customer ID) bool) (due []Report) {
	for i := range b.shards {
		s := &b.shards[i]
		s.mu.Lock()
		for id, x := range s.streams {
			switch {
			case now.Sub(x.Seen) >= Idle:
				delete(s.streams, id)
				b.n.Add(-1)
			case x.Seen.After(x.told) && now.Sub(x.told) >= again && some(x.Customer):
				x.told = now
				due = append(due, x.Report)
			}
		}
		s.mu.Unlock()
	}
	return due
}

// Judged handles the response to reports: ended has the streams that are ended. It returns how many
// of them are new.
func (b *ByAddress) Judged(reports []Report, ended []ID) (news int) {
	over := make(map[ID]bool, len(ended))
	for _, id := range ended {
		over[id] = true
	}
	for _, r := range reports {
		s := &b.shards[r.Stream%shards]
		s.mu.Lock()
		if x := s.streams[r.Stream]; x != nil && x.Began.Equal(r.Began) {
			if over[r.Stream] && !x.ended {
				news++
			}
			x.ended = over[r.Stream]
		}
		s.mu.Unlock()
	}
	return news
}
