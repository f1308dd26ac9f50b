package cdn

import (
	"math"
	"slices"
	"time"

	"weir/edge/audience"
	"weir/internal/protocol/threshold"
)

const (
	// moveShows is how long the load takes to show that viewers were moved: a segment, and its own mean.
	moveEvery, moveShows = time.Second, 6 * time.Second
	// Viewers return when the edge has needed no CDN for calmFor. The load shows a step in full before the next.
	calmFor, returnEvery = 30 * time.Second, 10 * time.Second
	// occupiedFor is how long a group counts as having viewers on a CDN after their last request.
	occupiedFor = 20 * time.Second
	// rushFor is how long the load takes to show a viewer who has started.
	rushFor = 4 * time.Second
	// lastResortAfter is how long the load may stay urgent with all viewers moved, before quality is lowered.
	lastResortAfter = 10 * time.Second
	// blindReturn is how many groups return at a time if the edge's bandwidth is not known.
	blindReturn = 4
	// leastFragileMove is how many groups of fragile viewers move at least, since most of the load may be unable to move.
	leastFragileMove = groups / 8
)

// A Load is how full the edge is.
type Load struct {
	Share         float64 // of its tightest limit
	Bandwidth     float64 // the bytes a second that it can send; 0: not known
	RoomElsewhere bool    // another edge can take its starting viewers
	Bound         bool    // most of those could reach no other edge, as behind a proxy
}

// RoomBelow is the load, in percent, below which another edge has room.
const RoomBelow = 100 * threshold.CDNOverflow

// An overflowControl decides which viewers are too many for the edge. Set.mu guards it.
type overflowControl struct {
	shares
	load Load
	rush rush

	needed, movedAt, reviewed time.Time // when a CDN was last needed, viewers were last moved, and returns were considered
	fragileDue                time.Time // when more fragile viewers move, if the load stays urgent until then
	relief                    float64   // the share that the last move was to take off the edge
	moves                     int       // since the load was last low enough
	estimated                 int64     // the bytes of the overflow by the last review
}

// expected returns the share of the edge that its viewers will soon take.
func (c *overflowControl) expected(now time.Time, moreBytes float64) float64 {
	if c.load.Bandwidth == 0 {
		return c.load.Share
	}
	return c.load.Share + (c.rush.rate(now)+moreBytes)/c.load.Bandwidth
}

// exceeds reports whether a share calls for a CDN by a limit.
func (c *overflowControl) exceeds(share, limit float64) bool {
	return share >= limit && !c.load.RoomElsewhere || share >= threshold.CDNUrgent
}

// Start reports whether a viewer who starts now is for a CDN. If they take a mark, the edge expects no load of them then.
// The others only leave it with their group.
func (s *Set) Start(v *Viewer, bitrate int64, takesMark bool, now time.Time) bool {
	p := s.state.Load().current()
	if firstFor(p.always, v) != nil {
		return true
	}
	bytes, hasSpare := float64(bitrate)/8, p.hasSpareFor(v)
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.control
	moved, limit := c.moved, threshold.CDNOverflow
	if v.Fragile && !p.hasCDNFor(v) {
		moved, limit = c.fragile, threshold.CDNUrgent
	}
	isMoved, isFull := v.group() < moved, c.exceeds(c.expected(now, bytes), limit)
	if hasSpare && isFull {
		c.needed = now
	}
	if !hasSpare || !isMoved && !(isFull && takesMark) {
		c.rush.add(now, bytes)
	}
	return hasSpare && (isMoved || isFull)
}

// Expect notes a starting viewer whom no CDN can take.
func (s *Set) Expect(bitrate int64, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.control.rush.add(now, float64(bitrate)/8)
}

// IsOverflowing reports whether starting viewers go to a CDN for lack of room.
func (s *Set) IsOverflowing(now time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.hasSpare() && s.control.exceeds(s.control.expected(now, 0), threshold.CDNOverflow)
}

// HasRoom reports whether a CDN can still relieve the edge, so that it need not lower quality.
func (s *Set) HasRoom(now time.Time) bool {
	if !s.InUse() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.control
	isExhausted := c.moved == groups && now.Sub(c.movedAt) >= lastResortAfter && c.load.Share >= threshold.CDNMove
	return s.hasSpare() && !isExhausted
}

func (s *Set) hasSpare() bool {
	p := s.state.Load().current()
	return len(p.overflow) > 0 && !p.overflow[0].spent || !s.control.load.Bound && p.hasRoomyEdge()
}

// Step takes the edge's load, and moves viewers to the CDNs or back. Call it a few times a second while [Set.InUse].
func (s *Set) Step(now time.Time, load Load) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.control
	before := c.shares
	c.load = load
	expected := c.expected(now, 0)
	if s.hasSpare() && c.exceeds(expected, threshold.CDNOverflow) {
		c.needed = now
	}
	if !c.exceeds(expected, threshold.CDNMove) {
		c.moves = 0
	} else if s.hasSpare() {
		c.move(now, expected)
	}
	if s.state.Load().current().hasRoomyEdge() {
		c.moveFragile(now, expected)
	}
	if now.Sub(c.reviewed) >= returnEvery {
		s.review(now, expected)
		c.fragile = min(c.fragile, c.moved)
	}
	if c.shares == before {
		return
	}
	if before.moved == 0 && c.moved > 0 {
		s.o.Log.Warn("the edge is nearly full: moving viewers' segments to autoscaled edges or a CDN")
	}
	s.publish(now)
}

// move sends so many more groups to the CDNs that the rest would fit. If that was not enough, some viewers cannot be moved,
// and each further step is larger.
func (c *overflowControl) move(now time.Time, expected float64) {
	since := now.Sub(c.movedAt)
	left := expected - c.relief*max(0, 1-since.Seconds()/moveShows.Seconds())
	if c.moved == groups || since < moveEvery || left < threshold.CDNMove {
		return
	}
	c.moves++
	staying := float64(groups-c.moved) * math.Pow(threshold.CDNReturn/left, float64(c.moves))
	c.moved, c.movedAt, c.relief = groups-int(staying), now, expected-threshold.CDNReturn
}

// moveFragile sends fragile viewers to autoscaled edges if the load stays urgent after all others have moved.
func (c *overflowControl) moveFragile(now time.Time, expected float64) {
	if c.moved < groups || expected < threshold.CDNUrgent {
		c.fragileDue = now.Add(moveShows) // so a short spike moves none
		return
	}
	if c.fragile == groups || now.Before(c.fragileDue) {
		return
	}
	staying := float64(groups-c.fragile) * threshold.CDNMove / expected
	c.fragile = min(max(groups-int(staying), c.fragile+leastFragileMove), groups)
	c.movedAt, c.fragileDue = now, now.Add(moveShows)
}

// review takes back as many groups as fit. A CDN that has reached its monthly limit loses at least one each time.
func (s *Set) review(now time.Time, expected float64) {
	c := &s.control
	estimated := s.overflowBytes()
	rate := float64(max(estimated-c.estimated, 0)) / now.Sub(c.reviewed).Seconds()
	c.estimated, c.reviewed = estimated, now
	p, occupied := s.state.Load().current(), s.occupied(now)
	isSpent := len(p.overflow) > 0 && p.overflow[0].spent && !p.hasRoomyEdge()
	if !isSpent && now.Sub(c.needed) < calmFor {
		return
	}
	n := c.fitting(len(occupied), rate, expected)
	if isSpent {
		n = max(n, 1)
	}
	stay := occupied[:max(len(occupied)-n, 0)]
	for _, g := range occupied[len(stay):] {
		c.returned[g] = now.UnixMilli()
		s.seen[g].Store(0)
	}
	if len(stay) > 0 {
		c.moved = min(c.moved, stay[len(stay)-1]+1)
		return
	}
	c.moved = 0
	if len(occupied) > 0 {
		s.o.Log.Info("the viewers have returned to the edge")
	}
}

// fitting returns how many of some groups the edge has room for, if together they take a rate.
func (c *overflowControl) fitting(occupied int, rate, expected float64) int {
	switch {
	case expected >= threshold.CDNReturn:
		return 0
	case c.load.Bandwidth == 0 || rate == 0:
		return blindReturn
	}
	room := (threshold.CDNReturn - expected) * c.load.Bandwidth
	return int(math.Min(room/rate, 1) * float64(occupied))
}

// overflowBytes returns what the overflow has sent to this edge's viewers. The caller holds s.mu.
func (s *Set) overflowBytes() (sum int64) {
	for _, c := range s.audience() {
		if e := s.entry(c.Name); e != nil && e.Use == Overflow || c.Name == audience.AutoscaledEdges {
			sum += c.Bytes
		}
	}
	return sum
}

// occupied returns the groups that have viewers on a CDN for the overflow, in order.
func (s *Set) occupied(now time.Time) (all []int) {
	for g := range groups {
		if now.Sub(time.Unix(s.seen[g].Load(), 0)) < occupiedFor {
			all = append(all, g)
		}
	}
	return all
}

// A rush has the viewers who have started too recently for the load to show them.
type rush struct{ batches []batch }

type batch struct {
	at    time.Time
	bytes float64 // a second
}

func (r *rush) add(now time.Time, bytes float64) {
	r.batches = slices.DeleteFunc(r.batches, func(b batch) bool { return now.Sub(b.at) >= rushFor })
	if n := len(r.batches); n > 0 && now.Sub(r.batches[n-1].at) < rushFor/16 {
		r.batches[n-1].bytes += bytes
		return
	}
	r.batches = append(r.batches, batch{now, bytes})
}

// rate returns the bytes a second that the load does not show yet.
func (r *rush) rate(now time.Time) (sum float64) {
	for _, b := range r.batches {
		sum += b.bytes * max(0, 1-now.Sub(b.at).Seconds()/rushFor.Seconds())
	}
	return sum
}
