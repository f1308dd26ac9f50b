package api

import "time"

// The values of [Output.State] besides [Waiting] and [Failing].
const (
	Pushing   = "pushing"
	Elsewhere = "elsewhere"
)

// An Output is a target that a channel is pushed on to.
type Output struct {
	Target string `json:"target"` // Its URL, with *** for each secret.
	// It is waiting while the channel has no media, and elsewhere while another origin pushes it.
	State     string    `json:"state" enum:"pushing,waiting,failing,elsewhere"`
	Since     time.Time `json:"since,omitzero"`      // When the state last changed.
	Error     string    `json:"error,omitempty"`     // Why it is failing.
	Rendition string    `json:"rendition,omitempty"` // The rendition that it pushes.
	Bytes     int64     `json:"bytes"`               // The bytes of media that it has pushed.
	Failures  int       `json:"failures"`            // How often it could not connect, or lost its connection.
}
