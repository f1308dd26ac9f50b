package streams

import (
	"sync"
	"sync/atomic"
	"time"
)

// A Play is one device of a customer with one channel or video: a stream as customers understand it.
type Play struct {
	Customer, Title ID
	Address         ID  // its last bit is set for IPv4
	Player          ID  // of the User-Agent
	Response        ID  // tells the endless responses to one device apart; 0: the play consists of many requests
	Limit           int // how many the customer may have, up to maxLimit; 0: any number
}

// group identifies the plays that differ only by their player.
func (p *Play) group() ID {
	id := p.Customer
	for _, part := range [...]ID{p.Title, p.Address, p.Response} {
		id = (id ^ id>>29 ^ part) * 0x9e3779b97f4a7c15
	}
	return id ^ id>>32
}

// Signs say what a player has done.
type Signs uint8

// The signs.
const (
	Opened    Signs = 1 << iota // it requested what a player starts with, which alone is no stream
	Continued                   // it requested a media playlist or media
	Media                       // it requested media
	Closed                      // its endless response has ended
	refused                     // it has been refused
)

// A Note tells the edge that counts what a player has done since the last one.
type Note struct {
	Play
	Signs       Signs     // 0: the note only asks for the verdict
	First, Seen time.Time // of those requests; First is the last time that it opened, if it did
}

// A Verdict answers a [Note].
type Verdict struct {
	Ended   bool
	Reopens bool // although it is ended, the viewer may start it again
	Running int  // how many streams the customer has, up to 255
}

const (
	noteEvery    = 2 * time.Second
	runningKept  = 15 * time.Second // how long a customer's number of streams is believed
	maxResponses = 2 * maxLimit     // endless ones of one device and title that are told apart
	sparePlayers = 2                // that are told apart in one group, beyond the customer's limit
)

// Plays has the plays through one edge. It is safe for concurrent use.
type Plays struct {
	most   int
	edge   ID
	n      atomic.Int64
	shards [shards]struct {
		mu      sync.Mutex // guards the maps
		plays   map[ID]*play
		players map[ID]int     // how many plays each group has
		running map[ID]running // by customer
		_       [32]byte       // a cache line of its own
	}
}

type play struct {
	Note
	told    time.Time
	verdict Verdict
	held    bool
}

type running struct {
	n  int
	at time.Time
}

// NewPlays returns Plays for at most most plays, about 200 bytes each. Those beyond are not counted. Edge must differ
// from that of other edges.
func NewPlays(most int, edge ID) *Plays {
	p := &Plays{most: most, edge: edge}
	for i := range p.shards {
		p.shards[i].plays, p.shards[i].players, p.shards[i].running = map[ID]*play{}, map[ID]int{}, map[ID]running{}
	}
	return p
}

// Len returns how many there are.
func (p *Plays) Len() int { return int(p.n.Load()) }

// with calls f with the state of a play under its lock, unless there is no room for it. It clears x.Player if the group has
// too many: a player that keeps changing its User-Agent would always seem to have just begun.
func (p *Plays) with(x *Play, f func(*play)) {
	group := x.group()
	s := &p.shards[group%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	known := s.plays[group^x.Player]
	if known == nil && x.Limit > 0 && s.players[group] >= x.Limit+sparePlayers {
		x.Player, known = 0, s.plays[group]
	}
	if known == nil {
		if p.Len() >= p.most {
			return
		}
		known = &play{Note: Note{Play: *x}}
		s.plays[group^x.Player] = known
		s.players[group]++
		p.n.Add(1)
	}
	known.Limit = x.Limit
	f(known)
}

// Seen notes what a player does, and reports whether its play is ended. Without signs it only reports that.
func (p *Plays) Seen(x *Play, signs Signs, now time.Time) (ended bool) {
	p.with(x, func(known *play) {
		if signs&Opened != 0 && known.verdict.Reopens {
			known.verdict = Verdict{}
		}
		ended = known.verdict.Ended && x.Limit > 0
		if signs != 0 {
			if ended {
				signs |= refused
			}
			if known.Signs == 0 || signs&Opened != 0 {
				known.First = now
			}
			known.Signs, known.Seen = known.Signs&^Closed|signs, now
		}
	})
	return ended
}

// Endless sets x.Response to the first that is not in use, so that a player which reconnects continues its play. With
// hold it is in use from now on, until [Plays.Release].
func (p *Plays) Endless(x *Play, hold bool) {
	for n, taken := ID(0), true; taken && n < maxResponses; n++ {
		x.Response, taken = (p.edge<<8+n)<<1|1, false
		p.with(x, func(known *play) { taken, known.held = known.held, known.held || hold })
	}
}

// Release notes the end of an endless response.
func (p *Plays) Release(x *Play, now time.Time) {
	p.with(x, func(known *play) {
		if known.Signs == 0 {
			known.First = now
		}
		known.held, known.Signs, known.Seen = false, known.Signs|Closed, now
	})
}

// DueOf returns the notes that are due for some customers, and forgets plays that are over. It should be called about
// once a second.
func (p *Plays) DueOf(now time.Time, some func(customer ID) bool) (due []Note) {
	for i := range p.shards {
		s := &p.shards[i]
		s.mu.Lock()
		for id, x := range s.plays {
			switch {
			case now.Sub(x.Seen) >= Idle && !x.held:
				delete(s.plays, id)
				p.n.Add(-1)
				group := x.group()
				s.players[group]--
				if s.players[group] == 0 {
					delete(s.players, group)
				}
			case (x.verdict.Ended || x.Signs&(Opened|Closed) != 0 || x.Signs != 0 && now.Sub(x.told) >= noteEvery) && some(x.Customer):
				due = append(due, x.Note)
				x.Signs, x.told = 0, now
			}
		}
		for customer, r := range s.running {
			if now.Sub(r.at) >= runningKept {
				delete(s.running, customer)
			}
		}
		s.mu.Unlock()
	}
	return due
}

// Judged takes the verdict on each note. It returns how many plays have ended by that.
func (p *Plays) Judged(notes []Note, verdicts []Verdict, now time.Time) (news int) {
	for i, v := range verdicts {
		p.with(&notes[i].Play, func(known *play) {
			if v.Reopens && known.Signs&Opened != 0 { // it has done so meanwhile
				return
			}
			if v.Ended && !known.verdict.Ended {
				news++
			}
			known.verdict = v
		})
		s := &p.shards[notes[i].Customer%shards]
		s.mu.Lock()
		s.running[notes[i].Customer] = running{v.Running, now}
		s.mu.Unlock()
	}
	return news
}

// Running returns how many streams a customer has over all edges, as far as this edge has heard.
func (p *Plays) Running(customer ID) int {
	s := &p.shards[customer%shards]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running[customer].n
}
