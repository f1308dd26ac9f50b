package streams

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

// A player does not say when it leaves a channel. So plays count together only once each has made requests after the last
// of them began, and again after the judge has noticed that: the channel that a viewer has left makes none.
const (
	overlap = 2 * time.Second  // that each of the two steps allows a player which is changing channels
	quiet   = 15 * time.Second // without a request, after which a play has paused

	// A play begins anew when its player opens it again or resumes it. A player that keeps doing so would never be counted,
	// so that works only for some turns in a row that are shorter than quiet, or suspect.
	maxRestarts = 10
	resumeCost  = 3 // players that fill a large buffer in bursts seem to resume

	spare = 200 // plays of a customer that are remembered beyond twice their limit
)

// A Judge counts the plays of the customers that one edge is responsible for. It is safe for concurrent use.
type Judge struct {
	most int

	mu        sync.Mutex // guards the rest
	customers map[ID]*customer
	n         int // plays
	swept     time.Time
}

type customer struct {
	plays   []*judged
	limit   int
	crowded time.Time // since when more plays than the limit seem to run together; zero: they do not
	running int
	round   time.Time // of the last decision
}

// A judged is a play as its judge sees it.
type judged struct {
	Play
	began, seen   time.Time
	restarted     time.Time // the last attempt to begin anew
	restarts      int
	endings       int
	media, closed bool
	ended         bool
	told          bool    // its player has been refused since it was ended
	twin          *judged // the play that this one is a part of
}

// NewJudge returns a Judge for at most most plays, about 250 bytes each. Those beyond are not ended.
func NewJudge(most int) *Judge { return &Judge{most: most, customers: map[ID]*customer{}} }

// Len returns how many plays are counted.
func (j *Judge) Len() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.n
}

// Count handles notes and returns the verdict on each. If a customer has more streams than allowed, it ends those that
// began first or, with refuseNewest, last.
func (j *Judge) Count(notes []Note, refuseNewest bool, now time.Time) []Verdict {
	j.mu.Lock()
	defer j.mu.Unlock()
	if now.Sub(j.swept) >= sweepEvery {
		j.swept = now
		for id, c := range j.customers {
			j.forget(c, now.Add(-Idle))
			if len(c.plays) == 0 {
				delete(j.customers, id)
			}
		}
	}
	verdicts, plays := make([]Verdict, len(notes)), make([]*judged, len(notes))
	for i := range notes { // all of them first: one may be the reason to end another
		plays[i], verdicts[i].Ended = j.note(&notes[i], refuseNewest, now)
	}
	for i, x := range plays {
		c := j.customers[notes[i].Customer]
		if c == nil {
			continue
		}
		if c.round.IsZero() {
			c.decide(refuseNewest, now)
		}
		verdicts[i].Running = min(c.running, 255)
		if x != nil {
			x = cmp.Or(x.twin, x)
			verdicts[i].Ended, verdicts[i].Reopens = x.ended, x.reopens(refuseNewest)
		}
	}
	return verdicts
}

// reopens reports whether a viewer may take an ended play back. Once is enough for a person, and apps that reconnect by
// themselves would take turns for ever.
func (x *judged) reopens(refuseNewest bool) bool {
	return x.ended && !refuseNewest && x.endings == 1 && x.restarts < maxRestarts
}

func (j *Judge) forget(c *customer, before time.Time) {
	j.n -= len(c.plays)
	c.plays = slices.DeleteFunc(c.plays, func(x *judged) bool { return x.seen.Before(before) })
	j.n += len(c.plays)
}

// note updates a play and returns it, or nil if it is not counted. Excess says that the customer has too many to remember.
func (j *Judge) note(n *Note, refuseNewest bool, now time.Time) (x *judged, excess bool) {
	c, starts := j.customers[n.Customer], n.Signs&Continued != 0 && j.n < j.most
	if c == nil {
		if !starts {
			return nil, false
		}
		c = &customer{}
		j.customers[n.Customer] = c
	}
	c.limit, c.round = n.Limit, time.Time{}
	key := n.Play
	key.Limit = 0
	if i := slices.IndexFunc(c.plays, func(x *judged) bool { return x.Play == key }); i >= 0 {
		x = c.plays[i]
	} else {
		if len(c.plays) >= 2*c.limit+spare {
			j.forget(c, now.Add(-anew))
		}
		excess = len(c.plays) >= 2*c.limit+spare
		if excess || !starts {
			return nil, excess && c.limit > 0
		}
		x = &judged{Play: key, began: n.First, restarted: n.First, seen: n.First}
		c.plays = append(c.plays, x)
		j.n++
	}
	if n.Signs&^Closed != 0 {
		switch {
		case n.Signs&Opened != 0 && n.First.After(x.restarted):
			if x.reopens(refuseNewest) {
				x.ended = false
			}
			x.restart(n.First, 1, !c.crowded.IsZero() && n.First.Sub(x.seen) < quiet)
		case n.First.Sub(x.seen) >= quiet:
			x.restart(n.First, resumeCost, false)
		}
		if n.Seen.After(x.seen) {
			x.seen = n.Seen
		}
	}
	if n.Signs != 0 {
		x.told = x.told || n.Signs&(refused|Closed) != 0
		x.media, x.closed = x.media || n.Signs&Media != 0, n.Signs&Closed != 0
	}
	return x, false
}

// restart lets a play begin anew. Suspect says that it has never paused, and was about to be counted with too many others.
func (x *judged) restart(at time.Time, cost int, suspect bool) {
	if x.seen.Sub(x.restarted) >= quiet && !suspect {
		x.restarts = 0
	}
	x.restarted = at
	x.restarts += cost
	if x.restarts <= maxRestarts {
		x.began = at
	}
}

// isPartOf reports whether two plays are one player's: it may use IPv4 and IPv6 in turn, or request its playlists under
// another User-Agent than its media.
func (x *judged) isPartOf(y *judged) bool {
	return x.Title == y.Title && x.Response|y.Response == 0 && x.seen.Sub(y.seen) < quiet &&
		(x.Player == y.Player && x.Address&1 == 0 && y.Address&1 == 1 || x.Address == y.Address && !x.media && y.media)
}

func (x *judged) counts() bool { return !x.ended && !x.closed && x.twin == nil }

// decide ends the plays that are too many, and lets ended ones go on where that is over.
func (c *customer) decide(refuseNewest bool, now time.Time) {
	c.round = now
	slices.SortStableFunc(c.plays, func(a, b *judged) int { return a.began.Compare(b.began) })
	for _, x := range c.plays {
		x.twin = nil
	}
	for _, x := range c.plays {
		for _, y := range c.plays {
			// An IPv4 address has one IPv6 address beside it, or a shared link would play at any number of them.
			if x.isPartOf(y) && (x.Address == y.Address || !slices.ContainsFunc(c.plays, func(z *judged) bool {
				return z.twin == y && z.Address != y.Address && now.Sub(z.seen) < quiet
			})) {
				x.twin = y
				break
			}
		}
	}
	c.running = c.count(now)
	for _, x := range c.plays {
		if !x.ended {
			continue
		}
		if silent := x.told && now.Sub(x.seen) >= anew; silent || c.limit == 0 || c.running < c.limit {
			x.ended, x.closed, x.began = false, x.closed || silent, now
			c.running = c.count(now)
		}
	}
	if c.limit > 0 && c.endExcess(refuseNewest, now) {
		c.running = c.count(now)
	}
}

// endExcess reports whether it has ended a play.
func (c *customer) endExcess(refuseNewest bool, now time.Time) (ended bool) {
	crowded := false
	for last := len(c.plays) - 1; last >= c.limit; last-- {
		since := c.plays[last].began.Add(overlap)
		if !c.plays[last].counts() || c.plays[last].seen.Before(since) {
			continue
		}
		crowd := slices.DeleteFunc(slices.Clone(c.plays[:last+1]), func(x *judged) bool { return !x.counts() || x.seen.Before(since) })
		if len(crowd) <= c.limit {
			continue
		}
		crowded = true
		if c.crowded.IsZero() {
			c.crowded = now
		}
		crowd = slices.DeleteFunc(crowd, func(x *judged) bool { return x.seen.Sub(c.crowded) < overlap || now.Sub(x.seen) >= Idle })
		if !refuseNewest {
			slices.Reverse(crowd)
		}
		for _, x := range crowd[min(c.limit, len(crowd)):] {
			x.ended, x.told, ended = true, false, true
			x.endings++
		}
	}
	if !crowded {
		c.crowded = time.Time{}
	}
	return ended
}

// count returns how many plays seem to run now: without those whose device has turned to another title since.
func (c *customer) count(now time.Time) (n int) {
	for _, x := range c.plays {
		if x.counts() && now.Sub(x.seen) < quiet && !slices.ContainsFunc(c.plays, func(y *judged) bool {
			return !y.ended && y.Address == x.Address && y.Player == x.Player && y.began.After(x.seen)
		}) {
			n++
		}
	}
	return n
}
