package viewerapi

// The states of an event.
const (
	Upcoming = "upcoming"
	Running  = "live"
	Replay   = "replay"
	Over     = "over"
)

// An Event is the one time at which a channel is on air.
type Event struct {
	State string `json:"state" enum:"upcoming,live,replay,over"` // After its end it is a replay while that can be watched, and then over.
	Start int64  `json:"start"`                                  // When it starts.
	End   int64  `json:"end,omitempty"`                          // When it ends, if that is known.

	Cancelled bool `json:"cancelled,omitempty"` // True if it does not take place. Its state is over.
}
