package lineup

// An Event is the one time at which a channel is on air. Its times are Unix seconds.
type Event struct {
	Start int64 `json:"start"`
	End   int64 `json:"end,omitempty"` // 0: it runs until an operator ends it. If it has ended early, this is when

	Cancelled bool `json:"cancelled,omitempty"` // an operator has stopped it before anything was published
	NoReplay  bool `json:"no_replay,omitempty"` // nothing of it was published, or the recording has lost its beginning
}
