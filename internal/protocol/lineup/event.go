package lineup

// An Event is the one time at which a channel is on air. Its times are Unix seconds.
type Event struct {
	Start int64 `json:"start"`
	End   int64 `json:"end,omitempty"` // 0: it runs until an operator ends it
}
