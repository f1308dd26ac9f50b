package recording

import (
	"time"

	"weir/internal/protocol/seam"
)

// A Tenure is one placement of a channel on an origin of a fleet. It never changes.
type Tenure struct {
	Generation uint64    `json:"generation"`
	Since      time.Time `json:"since"`            // when it was placed here, and later when it started to publish
	Floor      *Floor    `json:"floor,omitempty"`  // that its first segments have to be above; nil: it has published
	First      uint64    `json:"first,omitempty"`  // the number of its first segments
	Stores     []string  `json:"stores,omitempty"` // that have recorded the channel, the latest last; see [Owners]
	Yielded    bool      `json:"-"`                // the channel has gone to another origin
}

// A Floor is how far an earlier generation of a channel had published at one time. It never changes.
type Floor struct {
	Generation uint64 `json:"generation"`
	Reservation
	Timeline uint64    `json:"timeline"`      // the newest
	Date     time.Time `json:"date,omitzero"` // at which its media end
	Edge     seam.Edge `json:"edge,omitzero"`
	Final    bool      `json:"final,omitempty"` // that generation has stopped publishing
}
