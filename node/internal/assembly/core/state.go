package core

import (
	"sync/atomic"

	"weir/internal/protocol/progressive"
	"weir/node/operations/admin"
)

// State is whether a node is ready, and why not.
type State struct {
	current atomic.Int32      // the phase, up to draining
	drained atomic.Bool       // by an operator
	Endless progressive.Group // which would keep the node from stopping

	up         chan struct{} // closed when the node has started
	restarting atomic.Bool   // another node follows at once
	// CaughtUp reports whether an origin has what the other one of its pair has; nil: the node need not catch up.
	CaughtUp atomic.Pointer[func() bool]
	// LacksSubscribers reports whether an edge has to refuse all subscribers; nil: the node has none.
	LacksSubscribers func() bool
}

type phase int32

const (
	starting phase = iota
	ready
	draining      // after a signal to stop
	drained       // by an operator, who may undo it
	catchingUp    // an origin that has not caught up with its peer yet
	noSubscribers // an edge that has no copy of the subscribers yet
)

func (p phase) String() string {
	return [...]string{"starting", "ready", "draining", "draining", "starting", "starting"}[p]
}

func (s *State) phase() phase {
	switch p, caughtUp := phase(s.current.Load()), s.CaughtUp.Load(); {
	case p == draining:
		return p
	case p == ready && s.drained.Load():
		return drained
	case s.LacksSubscribers != nil && s.LacksSubscribers():
		return noSubscribers
	case p == starting:
		return p
	case caughtUp != nil && !(*caughtUp)():
		return catchingUp
	}
	return ready
}

// SetReady notes that all parts serve.
func (s *State) SetReady() { s.current.Store(int32(ready)) }

// SetStopping notes that the node has begun to stop.
func (s *State) SetStopping() { s.current.Store(int32(draining)) }

// Ready reports whether the node should get traffic.
func (s *State) Ready() bool { return s.phase() == ready }

// Up is closed when the node has started.
func (s *State) Up() <-chan struct{} { return s.up }

// SetUp closes the channel of Up.
func (s *State) SetUp() { close(s.up) }

// Restarting reports whether the node stops for a restart.
func (s *State) Restarting() bool { return s.restarting.Load() }

// SetRestarting notes whether another node follows at once.
func (s *State) SetRestarting(yes bool) { s.restarting.Store(yes) }

// Stopping reports whether the node has received a signal to stop.
func (s *State) Stopping() bool { return s.phase() == draining }

// Draining reports whether the node has received a signal to stop, or was drained by an operator.
func (s *State) Draining() bool { p := s.phase(); return p == draining || p == drained }

// SetDrained notes that an operator drained the node, or undid that.
func (s *State) SetDrained(yes bool) { s.drained.Store(yes) }

// status adds to s whether the node is ready, and why not.
func (s *State) status(out admin.Status) admin.Status {
	p := s.phase()
	out.State = p.String()
	if p != ready {
		out.Reasons = append(out.Reasons, map[phase]string{starting: "starting: not all listeners serve yet",
			catchingUp:    "starting: catching up with the other origin (peer.origins)",
			noSubscribers: "starting: the edge has no copy of the subscribers yet",
			draining:      "draining: told to stop", drained: "draining: by an operator, until weir cluster undrain"}[p])
	}
	return out
}
