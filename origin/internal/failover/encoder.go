// Package failover chooses which of a channel's encoders is on air.
package failover

import "time"

// A Health says whether viewers can be given what an encoder pushes.
type Health string

// The kinds of health, the best first.
const (
	Healthy Health = "healthy"
	Faulty  Health = "faulty"  // media come, but with gaps, or without sound or picture
	Stalled Health = "stalled" // no media come
)

// Info is what operators see of an encoder's push to one origin.
type Info struct {
	Name      string    `json:"name"`   // what follows the @; "": it pushes to the channel's plain name
	Remote    bool      `json:"remote"` // it pushes to the other origin
	OnAir     bool      `json:"on_air"`
	Preferred bool      `json:"preferred"` // by the operator's command, or else by the config
	Health    Health    `json:"health"`
	Fault     string    `json:"fault,omitempty"` // what is wrong, in a few words
	Since     time.Time `json:"since"`           // when its health last changed
}
