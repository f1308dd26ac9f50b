package api

import "time"

// A Schedule is what a [Channel] that is made of stored programmes plays.
type Schedule struct {
	Now      *Airing   `json:"now,omitempty"` // nil: it is off the air
	Next     []Airing  `json:"next"`
	Changes  time.Time `json:"changes,omitzero"` // when a changed schedule or programme takes effect; zero: none waits
	Warnings []string  `json:"warnings,omitempty"`
}

// An Airing is one showing of a film or an asset.
type Airing struct {
	Programme string    `json:"programme"`
	Start     time.Time `json:"start"`
	End       time.Time `json:"end"`
}
