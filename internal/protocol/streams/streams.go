// Package streams counts at how many places a customer watches at the same time.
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

// An ID identifies a customer, or a place where a customer watches, on all edges.
type ID uint64

const (
	// Idle is how long after its last request a place counts. Players of live channels send
	// requests every few seconds; those of recordings fill their buffers first and then pause.
	Idle = time.Minute

	// anew is the pause after which a viewer who was ended counts as a new one: shorter ones are
	// retries of the player.
	anew = 10 * time.Second

	again  = 5 * time.Second // how often a place that is in use is reported
	shards = 32
)

// A Report describes a place that is in use.
type Report struct {
	Customer, Place ID
	Player          ID        // the same for the IPv4 and the IPv6 address of a player, except for the last bit
	Limit           int       // at how many places the customer may watch, 1 to maxLimit
	Began, Seen     time.Time // when it was first and last in use, to the millisecond
}

// maxLimit is the largest supported limit.
const maxLimit = 100

// Places has the places at which customers watch through one edge. It is safe for concurrent use.
type Places struct {
	most   int
	n      atomic.Int64
	shards [shards]struct {
		mu     sync.Mutex // guards places
		places map[ID]*openStream
	}
}

type openStream struct {
	Report
	told  time.Time // when it was last reported
	ended bool
}

// NewPlaces returns Places for at most most places, about 150 bytes each. Those beyond are not
// counted.
func NewPlaces(most int) *Places { return &Places{most: most} }

// Len returns how many there are.
func (p *Places) Len() int { return int(p.n.Load()) }

// Seen notes a request of a customer at a place, and reports whether that place was ended. The
// times of r are ignored.
func (p *Places) Seen(r Report, now time.Time) (ended bool) {
	s := &p.shards[r.Place%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	x := s.places[r.Place]
	if x == nil {
		if p.n.Load() >= int64(p.most) {
			return false
		}
		if s.places == nil {
			s.places = map[ID]*openStream{}
		}
		x = &openStream{}
		s.places[r.Place] = x
		p.n.Add(1)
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

// Due returns the reports that are due, and forgets places that are not in use any more. It should
// be called about once a second.
func (p *Places) Due(now time.Time) (due []Report) {
	return p.DueOf(now, func(ID) bool { return true })
}

// DueOf is Due for some customers. The reports of the others stay due.
func (p *Places) DueOf(now time.Time, some func(customer ID) bool) (due []Report) {
	for i := range p.shards {
		s := &p.shards[i]
		s.mu.Lock()
		for id, x := range s.places {
			switch {
			case now.Sub(x.Seen) >= Idle:
				delete(s.places, id)
				p.n.Add(-1)
			case x.Seen.After(x.told) && now.Sub(x.told) >= again && some(x.Customer):
				x.told = now
				due = append(due, x.Report)
			}
		}
		s.mu.Unlock()
	}
	return due
}

// Judged handles the response to reports: ended has the places that are ended. It returns how many
// of them are new.
func (p *Places) Judged(reports []Report, ended []ID) (news int) {
	over := make(map[ID]bool, len(ended))
	for _, id := range ended {
		over[id] = true
	}
	for _, r := range reports {
		s := &p.shards[r.Place%shards]
		s.mu.Lock()
		if x := s.places[r.Place]; x != nil && x.Began.Equal(r.Began) {
			if over[r.Place] && !x.ended {
				news++
			}
			x.ended = over[r.Place]
		}
		s.mu.Unlock()
	}
	return news
}
