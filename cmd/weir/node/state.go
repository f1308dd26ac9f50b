package node

import (
	"sync/atomic"

	"weir/cmd/weir/node/admin"
)

// state is whether a node is ready, and why not.
type state struct {
	current atomic.Int32 // the phase, but for drained and behind
	drained atomic.Bool  // by an operator
	// caughtUp reports whether an origin has what the other one of its pair has; nil: the node need not catch up.
	caughtUp atomic.Pointer[func() bool]
}

type phase int32

const (
	starting phase = iota
	ready
	draining // told to stop
	drained  // by an operator, who may undo it
	behind   // an origin that has not caught up with its peer yet
)

func (p phase) String() string {
	return [...]string{"starting", "ready", "draining", "draining", "starting"}[p]
}

func (s *state) phase() phase {
	switch p, caughtUp := phase(s.current.Load()), s.caughtUp.Load(); {
	case p != ready:
		return p
	case s.drained.Load():
		return drained
	case caughtUp != nil && !(*caughtUp)():
		return behind
	}
	return ready
}

func (s *state) set(p phase) { s.current.Store(int32(p)) }

// Ready reports whether the node should get traffic.
func (s *state) Ready() bool { return s.phase() == ready }

// Stopping reports whether the node was told to stop.
func (s *state) Stopping() bool { return s.phase() == draining }

// Draining reports whether the node was told to stop, or drained by an operator.
func (s *state) Draining() bool { p := s.phase(); return p == draining || p == drained }

// SetDrained notes that an operator drained the node, or undid that.
func (s *state) SetDrained(yes bool) { s.drained.Store(yes) }

// status adds to s whether the node is ready, and why not.
func (s *state) status(out admin.Status) admin.Status {
	p := s.phase()
	out.State = p.String()
	if p != ready {
		out.Reasons = append(out.Reasons, map[phase]string{starting: "starting: not all listeners serve yet",
			behind:   "starting: catching up with the other origin (peer.origins)",
			draining: "draining: told to stop", drained: "draining: by an operator, until weir cluster undrain"}[p])
	}
	return out
}
