package pair

import "time"

// A State says how an origin stands with its peer.
type State string

// The states.
const (
	Off        State = "off"         // the origin has no peer
	Starting   State = "starting"    // it has started, or woken from a pause, and does not know yet
	Away       State = "away"        // the peer does not answer
	CatchingUp State = "catching_up" // the peer has what this origin lacks
	InSync     State = "in_sync"     // this origin has all that the peer has
)

// Status is what operators see of the pair.
type Status struct {
	State State
	Since time.Time // when the peer last came or went
	// Ready is false from the start until the origin has caught up, or has found its peer away.
	Ready    bool
	Behind   []string // the channels and shared collections that this origin is catching up with
	Warnings []string
}
