// Package failover judges the encoders of a channel and chooses the one to put on air.
//
// It promises that a healthy encoder stays on air unless the operator prefers another, and that an encoder
// takes over only after it has delivered while the one on air did not. It reads no clock and takes no lock.
package failover

import (
	"fmt"
	"time"
)

// A Health says whether viewers can be given what an encoder pushes.
type Health string

// The kinds of health, the best first.
const (
	Healthy Health = "healthy"
	Faulty  Health = "faulty"  // media come, but with gaps, or without audio or video
	Stalled Health = "stalled" // no media come
)

// rank is lower for better health.
func (h Health) rank() int {
	switch h {
	case Healthy:
		return 0
	case Faulty:
		return 1
	}
	return 2
}

// An Encoder is an encoder's push to one origin, at one moment. It has durations instead of times, because
// origins exchange it and their clocks may differ.
type Encoder struct {
	Name   string        `json:"name,omitempty"`
	Remote bool          `json:"-"` // it pushes to the other origin
	Health Health        `json:"health"`
	Fault  string        `json:"fault,omitempty"`
	For    time.Duration `json:"for"`              // how long it has had this health
	Age    time.Duration `json:"age"`              // since it began, or began again after a stop
	Idle   time.Duration `json:"idle"`             // since its last media
	Ladder string        `json:"ladder,omitempty"` // its renditions, for comparing and for warnings
}

// never is the Idle of an encoder that has delivered nothing.
const never = 100 * 365 * 24 * time.Hour

// Remote marks the encoders that the other origin reports, and returns them. They count as healthy for no
// longer than that origin has been reached.
func Remote(list []Encoder, reached time.Duration) []Encoder {
	for i := range list {
		list[i].Remote = true
		if list[i].Health != Stalled {
			list[i].For = min(list[i].For, reached)
		}
	}
	return list
}

// Lost marks the encoders of an origin that is away or stops, and returns them.
func Lost(list []Encoder) []Encoder {
	for i := range list {
		e := &list[i]
		e.Health, e.Fault, e.For, e.Idle = Stalled, "its origin is away", Settle, never
	}
	return list
}

// LostFor reports whether there have been media, and all encoders have stalled and delivered none for d.
func LostFor(all []Encoder, d time.Duration) (lost bool) {
	for _, e := range all {
		if e.Health != Stalled || e.Idle < d {
			return false
		}
		lost = lost || e.Idle < never
	}
	return lost
}

// CompareLadders returns a warning if two encoders push different renditions; "": none do.
func CompareLadders(all []Encoder) string {
	var first *Encoder
	for i := range all {
		switch e := &all[i]; {
		case e.Ladder == "":
		case first == nil:
			first = e
		case e.Ladder != first.Ladder:
			return fmt.Sprintf("%v pushes %s, but %v pushes %s: after a failover viewers get the most similar rendition, if there is one. Give all encoders the same renditions",
				first, first.Ladder, e, e.Ladder)
		}
	}
	return ""
}

// Later returns the encoder as it is d later if nothing happens.
func (e Encoder) Later(d time.Duration) Encoder {
	e.For, e.Age, e.Idle = e.For+d, e.Age+d, e.Idle+d
	return e
}

// String names the encoder for operators.
func (e *Encoder) String() string {
	name := "encoder " + e.Name
	if e.Name == "" {
		name = "the unnamed encoder"
	}
	if e.Remote {
		name += " at the other origin"
	}
	return name
}

// Trouble says why the encoder is not on air, in words that hold at both origins.
func (e *Encoder) Trouble() string { return (&Encoder{Name: e.Name}).String() + ": " + e.Fault }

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
