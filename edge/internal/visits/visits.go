// Package visits tracks the sessions of one edge, and whether each is allowed.
//
// A known session costs one look-up, and memory is limited whatever is requested. The package does
// not read the clock and has no goroutine.
package visits

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Idle is how long after its last request a session is over.
const Idle = time.Minute

const shards = 32

// A Visit is a viewer and the channel or asset that they watch.
type Visit struct {
	Issuer, Subject, Session string // from the token; "": not known
	Channel                  string // common prefix of all paths, such as "/live/news"
	Client                   netip.Addr
	Player                   string // User-Agent of the player
	Verified                 bool   // a token or a subscription has admitted the viewer
}

// An ID identifies a session within this process.
type ID uint64

// seed prevents clients, who choose the names of channels, from constructing the ID of another
// session.
var seed = maphash.MakeSeed()

// ID returns the ID of the session. Player is not part of it, since it may change with each
// request.
func (v *Visit) ID() ID {
	var sum maphash.Hash
	sum.SetSeed(seed)
	for _, s := range [...]string{v.Issuer, v.Subject, v.Session, v.Channel} {
		_, _ = sum.WriteString(s)
		_ = sum.WriteByte(0)
	}
	address := v.Client.As16()
	_, _ = sum.Write(address[:])
	if v.Verified {
		_ = sum.WriteByte(1)
	}
	return ID(sum.Sum64())
}

// A Book remembers sessions. It is safe for concurrent use.
type Book struct {
	most   int
	n      atomic.Int64
	shards [shards]shard
}

type shard struct {
	mu   sync.Mutex // guards the rest
	all  map[ID]*entry
	over []Over // that End has not returned yet
}

type entry struct {
	Over
	refused error
	until   time.Time // when the decision expires; zero: never
}

// Over is a session that has ended.
type Over struct {
	Visit
	Began, Seen time.Time // its first and last request
}

// New returns a Book for at most most sessions, about 400 bytes each. If there are more any of them
// is forgotten.
func New(most int) *Book { return &Book{most: most} }

// Len returns the number of sessions.
func (b *Book) Len() int { return int(b.n.Load()) }

// A State is the state of a session.
type State uint8

// The states of sessions.
const (
	Begins   State = iota // it needs a decision, also if it was refused before
	Allowed               // it is allowed
	Doubtful              // it is allowed, but the decision has expired
	Refused
)

// Known notes a request and returns the state of its session, and why it is or was last refused.
func (b *Book) Known(id ID, now time.Time) (s State, refused error) {
	shard := &b.shards[id%shards]
	shard.mu.Lock()
	defer shard.mu.Unlock()
	e := shard.all[id]
	if e == nil {
		return Begins, nil
	}
	doubtful := !e.until.IsZero() && !now.Before(e.until)
	switch {
	case e.refused != nil && doubtful:
		return Begins, e.refused
	case e.refused != nil:
		e.Seen = now
		return Refused, e.refused
	}
	e.Seen = now
	if doubtful {
		return Doubtful, nil
	}
	return Allowed, nil
}

// Decide stores the decision about a session, until when; zero is for its whole duration. It
// reports whether that is news: the session begins, or is refused or allowed contrary to before.
func (b *Book) Decide(id ID, v Visit, refused error, until, now time.Time) (news bool) {
	s := &b.shards[id%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.all[id]
	if e == nil {
		if s.all == nil {
			s.all = map[ID]*entry{}
		}
		if len(s.all) >= max(1, b.most/shards) {
			for some, e := range s.all {
				delete(s.all, some)
				b.n.Add(-1)
				s.end(e)
				break
			}
		}
		e = &entry{Over: Over{Visit: v, Began: now}, refused: refused}
		s.all[id] = e
		b.n.Add(1)
		news = true
	}
	if (e.refused == nil) != (refused == nil) {
		s.end(e)
		e.Began, news = now, true
	}
	e.refused, e.until, e.Seen = refused, until, now
	return news
}

// List returns the newest sessions that match, at most most of them, and how many match. Refused
// ones are not included.
func (b *Book) List(match func(*Visit) bool, most int) (some []Over, all int) {
	newest := Newest[Over]{Most: most, Compare: func(x, y Over) int { return x.Began.Compare(y.Began) }}
	for i := range b.shards {
		s := &b.shards[i]
		s.mu.Lock()
		for _, e := range s.all {
			if e.refused != nil || !match(&e.Visit) {
				continue
			}
			all++
			newest.Add(e.Over)
		}
		s.mu.Unlock()
	}
	return newest.List(), all
}

// end notes the end of a session, unless it was refused. The caller holds s.mu.
func (s *shard) end(e *entry) {
	if e.refused == nil {
		s.over = append(s.over, e.Over)
	}
}

// End removes the sessions that have ended, and returns those that were allowed, with those that
// were refused later or for which there was no room.
func (b *Book) End(now time.Time) (over []Over) {
	for i := range b.shards {
		s := &b.shards[i]
		s.mu.Lock()
		for id, e := range s.all {
			if now.Sub(e.Seen) < Idle {
				continue
			}
			delete(s.all, id)
			b.n.Add(-1)
			s.end(e)
		}
		over, s.over = append(over, s.over...), nil
		s.mu.Unlock()
	}
	return over
}
