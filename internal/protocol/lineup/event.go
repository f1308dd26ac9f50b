package lineup

// An Event is the one time at which a channel is on air. Its times are Unix seconds.
type Event struct {
	Start int64 `json:"start"`
	End   int64 `json:"end,omitempty"` // 0: it runs until an operator ends it. If it has ended early, this is when

	Cancelled bool `json:"cancelled,omitempty"` // an operator has stopped it before anything was published
	NoReplay  bool `json:"no_replay,omitempty"` // nothing of it was published, or the recording has lost its beginning
}

// HasReplay reports whether the entry is that of an event that is over at a time in Unix seconds, and can still be watched.
func (e *Entry) HasReplay(now int64) bool {
	event := e.Event
	return event != nil && !event.NoReplay && event.End != 0 && now >= event.End && now-event.Start < e.CatchUp
}
