package profile

import (
	"time"

	"weir/internal/protocol/subscriber"
)

// MaxConfirmed is how many confirmed codes one [Met] has.
const MaxConfirmed = 500

// A Login is what a node tells another of one code.
type Login struct {
	Code   string        `json:"code"`
	Device string        `json:"device,omitempty"` // the hash of the secret of the device that shows it
	Owner  subscriber.ID `json:"owner,omitempty"`  // who confirms it
	Link   []byte        `json:"link,omitempty"`   // theirs, encrypted
	Again  bool          `json:"again,omitempty"`  // this attempt has been counted
}

// A Meeting is all that an edge has to tell a node that holds codes. It names a code once, however often its device polls.
type Meeting struct {
	Edge          uint64   `json:"edge"`                    // random for each run of the edge
	Shown         []Login  `json:"shown,omitempty"`         // Code, Device
	Confirmations []Login  `json:"confirmations,omitempty"` // Code, Owner, Link, perhaps Again
	Received      []string `json:"received,omitempty"`      // the codes of the last [Met]
	// Lag is for how long the edge may now show new codes without telling of them.
	Lag time.Duration `json:"lag,omitempty"`
}

// A Met is the result of a [Meeting].
type Met struct {
	Run       uint64    `json:"run"`                 // another number means that the node has lost the codes
	Verdicts  []Verdict `json:"verdicts,omitempty"`  // one for each confirmation
	Confirmed []Login   `json:"confirmed,omitempty"` // of the codes that the edge has shown; they repeat until it has received them
}

// A Verdict is what a node says to a confirmation. The zero value means that no device shows the code.
type Verdict struct {
	Accepted bool          `json:"accepted,omitempty"`
	Blocked  time.Duration `json:"blocked,omitempty"` // the subscriber has tried too many codes, and has to wait so long
	Lag      time.Duration `json:"lag,omitempty"`     // the code is unknown, but an edge may tell of it within this time
}

// Err returns the refusal for the subscriber, or nil.
func (v Verdict) Err() error {
	switch {
	case v.Accepted:
		return nil
	case v.Blocked > 0:
		return TooMany("rate_login", "codes were tried with this subscription", v.Blocked)
	}
	return ErrNoCode
}
