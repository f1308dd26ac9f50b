package quality

import (
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"
)

// announceLift is for how long players are told that the last ceiling is gone. They may have been paused.
const announceLift = 15 * time.Minute

// A Policy is what the operator has set. The zero value lowers nothing.
type Policy struct {
	Auto      bool           // quality falls when bandwidth runs out
	MinHeight int            // but not below this
	MaxHeight int            // the cap of all titles; 0: none
	Caps      map[string]int // the heights of single channels, by their names; it must not change
}

// A Governor keeps the ceilings of an edge. The zero value lowers nothing. Calls of Step must not overlap, and the other
// methods are safe for concurrent use.
type Governor struct {
	// RoomElsewhere reports whether the edge can send starting viewers to another whose load is below a percentage. nil: no.
	RoomElsewhere func(below int) bool

	state atomic.Pointer[state] // nil: no title has a ceiling
	depth atomic.Int64          // the most steps that a title has shown to have, since the first step
	pins  pins

	auto    atomic.Bool // as in the last policy
	recent  atomic.Bool // lastSet is less than announceLift ago
	lastSet time.Time   // when a title last had a ceiling

	meter   rateMeter
	control levelControl
}

type state struct {
	Policy
	level int // as in levelControl
}

// Step takes the policy, the bytes a second that viewers have needed of late, and how many the edge can send; 0: any
// number. Call it a few times a second.
func (g *Governor) Step(now time.Time, p Policy, rate float64, maxRate int64) {
	used := g.meter.measure(now, rate, maxRate)
	if p.Auto {
		g.control.step(now, used, int(g.depth.Load()), g.RoomElsewhere)
	} else {
		g.control = levelControl{}
	}
	level := g.control.level
	if level == 0 {
		g.depth.Store(0)
	}
	if level == 0 && p.MaxHeight == 0 && len(p.Caps) == 0 {
		g.state.Store(nil)
	} else {
		g.state.Store(&state{p, level})
		g.lastSet = now
	}
	g.auto.Store(p.Auto)
	g.recent.Store(now.Sub(g.lastSet) < announceLift)
	g.pins.expire(now)
}

// Active reports whether any viewer may have a ceiling.
func (g *Governor) Active() bool { return g.state.Load() != nil || g.pins.any.Load() }

// MayLower reports whether a viewer who starts now has to expect a ceiling, then or later.
func (g *Governor) MayLower() bool { return g.auto.Load() || g.state.Load() != nil }

// Advises reports whether running players have to be told of a ceiling, or that it is gone.
func (g *Governor) Advises() bool { return g.recent.Load() }

// DiffersByGroup reports whether some groups have got a step back, and others have not.
func (g *Governor) DiffersByGroup() bool {
	s := g.state.Load()
	return s != nil && s.level%groups != 0
}

// A Group says how early a viewer gets their quality back.
type Group int

// NewGroup returns a random group.
func NewGroup() Group { return rand.N[Group](groups) }

// GroupOf returns the group of a session.
func GroupOf(session uint64) Group { return Group(session % groups) }

// Ceiling returns that of the title to which a path belongs.
func (g *Governor) Ceiling(path string, viewer Group) Ceiling {
	s := g.state.Load()
	if s == nil {
		return Ceiling{}
	}
	c := Ceiling{Height: s.MaxHeight, Steps: (s.level + int(viewer)) / groups}
	if c.Steps > 0 {
		c.Floor = s.MinHeight
	}
	if rest, ok := strings.CutPrefix(path, "/live/"); ok {
		channel, _, _ := strings.Cut(rest, "/")
		c.Height = lower(c.Height, s.Caps[channel])
	}
	return c
}

// SessionCeiling is Ceiling for a player that reloads its list of renditions, and needs that to stay the same. A session
// that is playing has the ceiling with which it started.
func (g *Governor) SessionCeiling(path string, session uint64, playing bool) Ceiling {
	if playing {
		return g.pins.get(session)
	}
	return g.pins.put(session, g.Ceiling(path, GroupOf(session)))
}

// NoteDepth takes the depth that [Ceiling.Limit] has returned. The governor takes no step that no ladder has.
func (g *Governor) NoteDepth(depth int) {
	for {
		known := g.depth.Load()
		if int64(depth) <= known || g.depth.CompareAndSwap(known, int64(depth)) {
			return
		}
	}
}

// Steps returns by how many steps a lack of bandwidth has lowered quality, as the mean of all groups.
func (g *Governor) Steps() float64 {
	s := g.state.Load()
	if s == nil {
		return 0
	}
	return min(float64(s.level)/groups, float64(g.depth.Load()))
}
