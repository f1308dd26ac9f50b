package pair

import "time"

// Taken says when an origin took an operator's command. A command is dated after the last one that its origin knows of,
// so its Date may be by the other origin's clock.
type Taken struct{ Date, At time.Time }

// Age returns how long ago the origin took the command of that date; 0: it did not take it, or has restarted since.
func (t Taken) Age(date, now time.Time) time.Duration {
	if t.At.IsZero() || !t.Date.Equal(date) {
		return 0
	}
	return max(1, now.Sub(t.At))
}

// Order gives the later date to the later of two commands, if each origin has taken one and knows its age. Commands from
// one split are dated by different clocks, and neither after the other.
func Order(own, peer *time.Time, ownAge, peerAge time.Duration) {
	if ownAge == 0 || peerAge == 0 {
		return
	}
	earlier, later := peer, own
	if peerAge < ownAge {
		earlier, later = own, peer
	}
	if !later.After(*earlier) {
		*later = earlier.Add(time.Millisecond)
	}
}
