package encoder

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"weir/internal/base/loop"
)

// A Claim is what one machine has and wants of the connections of an account. It lists their priorities.
type Claim struct {
	Held  []priority `json:"held,omitempty"`
	Wants []priority `json:"wants,omitempty"`
}

// Claims publishes this machine's claim on an account, and only then reads those of the others. So of two machines that take
// a connection at once, at least one sees the other's. Calls for one account do not overlap.
type Claims func(account string, own Claim) (others []Claim)

const (
	// claimEvery is how often a machine that uses an account exchanges its claim.
	claimEvery = 200 * time.Millisecond
	// claimLinger is for how long it goes on with that after its last lease, or the last refusal.
	claimLinger = time.Second
)

// A sharing is this machine's part in an account that others use too. hosts.mu guards it.
type sharing struct {
	account string
	wake    chan struct{}
	limit   int
	used    time.Time
	leases  []*lease // all that are not released, also the revoked ones
	others  Claim    // the sum of theirs
}

// sharingOf returns that of an allowance, and starts it if necessary; nil: only this machine counts. The caller holds h.mu.
func (h *hosts) sharingOf(a allowance) *sharing {
	if h.claims == nil || a.source == "" || a.limit == 0 {
		return nil
	}
	s := h.sharings[a.key()]
	if s == nil {
		s = &sharing{account: a.source, wake: make(chan struct{}, 1)}
		if h.sharings == nil {
			h.sharings = map[string]*sharing{}
		}
		h.sharings[a.key()] = s
		h.negotiations.Go(func() { h.negotiate(a.key(), s) })
	}
	s.limit, s.used = a.limit, time.Now()
	return s
}

// negotiate exchanges claims for as long as the account is used here.
func (h *hosts) negotiate(key string, s *sharing) {
	for {
		h.mu.Lock()
		own, tried := s.claim()
		h.mu.Unlock()
		others := h.claims(s.account, own)
		h.mu.Lock()
		s.settle(tried, others)
		h.leases[key] = slices.DeleteFunc(h.leases[key], func(l *lease) bool { return l.revoked })
		isOver := len(s.leases)+len(own.Held)+len(own.Wants) == 0 && time.Since(s.used) > claimLinger
		if isOver {
			delete(h.sharings, key)
			delete(h.leases, key)
		}
		h.mu.Unlock()
		if isOver {
			return
		}
		select {
		case <-s.wake:
		case <-time.After(claimEvery/2 + rand.N(claimEvery)): // two machines that collide do not do so again
		}
	}
}

// A connection is the leases that share one, or that of another machine, which has none here.
type connection struct {
	leases   []*lease
	priority priority
}

// connections returns those that may be open, the least needed first, and those that wait, the most needed first.
func (s *sharing) connections() (held, waiting []connection) {
	groups := map[any][]*lease{}
	for _, l := range s.leases {
		groups[l.connection] = append(groups[l.connection], l)
	}
	for leases := range maps.Values(groups) {
		c, isWanted := connection{leases: leases}, false
		for _, l := range leases {
			if !l.revoked {
				c.priority, isWanted = max(c.priority, l.priority), true
			}
		}
		switch {
		case slices.ContainsFunc(leases, (*lease).isGranted):
			if c.priority == retrying { // only its own channel may take its place
				c.priority = needed
			}
			held = append(held, c)
		case isWanted:
			waiting = append(waiting, c)
		}
	}
	return sorted(held, waiting)
}

func sorted(held, waiting []connection) (_, _ []connection) {
	slices.SortStableFunc(held, func(a, b connection) int { return int(a.priority - b.priority) })
	slices.SortStableFunc(waiting, func(a, b connection) int { return int(b.priority - a.priority) })
	return held, waiting
}

// claim returns this machine's claim, and the waiting connections which that lists as held, since they seem to have room.
func (s *sharing) claim() (own Claim, tried []connection) {
	held, waiting := s.connections()
	for _, c := range held {
		own.Held = append(own.Held, c.priority)
		c.grant() // a further programme of a multiplex
	}
	for _, c := range waiting {
		if len(own.Held)+len(s.others.Held)+atLeast(s.others.Wants, c.priority+1) < s.limit {
			own.Held, tried = append(own.Held, c.priority), append(tried, c)
		} else {
			own.Wants = append(own.Wants, c.priority)
		}
	}
	return own, tried
}

// settle grants the connections that were tried, if the others' claims leave room for them. It revokes those that have to
// give way, and those that wait in vain.
func (s *sharing) settle(tried []connection, others []Claim) {
	before := len(s.others.Held)
	s.others = Claim{}
	for _, c := range others {
		s.others.Held, s.others.Wants = append(s.others.Held, c.Held...), append(s.others.Wants, c.Wants...)
	}
	if len(s.others.Held) < before {
		loop.Wake(s.wake)
	}
	held, _ := s.connections()
	room := max(0, s.limit-len(held)-len(s.others.Held))
	for _, c := range tried[:min(len(tried), room)] {
		c.grant()
	}
	held, waiting := s.connections()
	for _, p := range s.others.Held {
		held = append(held, connection{priority: p})
	}
	for _, p := range s.others.Wants {
		waiting = append(waiting, connection{priority: p})
	}
	held, waiting = sorted(held, waiting)
	for i, c := range waiting {
		excess := len(held) + i + 1 - s.limit
		switch {
		case excess <= 0:
		case excess <= len(held) && held[excess-1].priority < c.priority:
			for _, victim := range held[:excess] {
				victim.revoke()
			}
		default:
			c.revoke()
		}
	}
}

func (c connection) grant() {
	for _, l := range c.leases {
		l.grant()
	}
}

func (c connection) revoke() {
	for _, l := range c.leases {
		l.revoked = true
	}
}

// atLeast returns how many of some priorities are p or higher.
func atLeast(all []priority, p priority) (n int) {
	for _, other := range all {
		if other >= p {
			n++
		}
	}
	return n
}
