package timeline

import "time"

const (
	// arrivalWindow is for how long a punctual segment proves that the source is not slow, at least.
	arrivalWindow = 15 * time.Second
	// settling is for how long an encoder may send what it had buffered before that counts as a fast clock.
	settling = 10 * time.Second
)

// Arrivals tell how far a channel's dates have drifted, where its encoder does not say.
//
// Dates that are behind the clock may be meant so, or be of an encoder with a long delay. They are off only by as much as
// they have fallen behind since the encoder started. Dates are ahead once segments end after they have arrived, by more
// than the first one did: that may be of another machine's clock, and nothing tells which of the two is wrong. The zero
// value has seen no segment.
type Arrivals struct {
	since  time.Time     // when the first segment arrived
	turned time.Time     // when the present window began
	lead   time.Duration // the largest in it, of media dates over the clock
	before time.Duration // likewise in the window before
	best   time.Duration // the largest lead of dates so far, up to most
	most   time.Duration // the lead that dates may have
}

// Note records that a segment has arrived, which ends at that media date and has that slew.
func (a *Arrivals) Note(end time.Time, slew time.Duration, arrived time.Time) {
	lead := end.Round(0).Sub(arrived.Round(0)) // by the wall clock
	switch {
	case a.since.IsZero():
		*a = Arrivals{since: arrived, turned: arrived, lead: lead, before: lead, best: lead + slew, most: max(0, lead+slew)}
	case arrived.Equal(a.since): // a further piece of the first upload
		a.most = max(a.most, lead+slew)
	case arrived.Sub(a.turned) > arrivalWindow:
		a.turned, a.lead, a.before = arrived, lead, a.lead
	}
	a.lead = max(a.lead, lead)
	a.best = min(a.most, max(a.best, lead+slew))
}

// NoteListed is like Note for a segment of which only the time of its listing is known, as at the follower of a pair.
// A channel's first segments are listed late, so they do not say what lead the dates may have.
func (a *Arrivals) NoteListed(end time.Time, slew time.Duration, listed time.Time) {
	if !a.since.IsZero() && listed.Sub(a.since) < settling {
		a.most = max(a.most, end.Round(0).Sub(listed.Round(0))+slew)
	}
	a.Note(end, slew, listed)
}

// Off returns how much later the dates should be that have that slew; negative: earlier.
func (a *Arrivals) Off(slew time.Duration, now time.Time) time.Duration {
	if a.since.IsZero() || now.Sub(a.since) < settling {
		return 0
	}
	lead := max(a.lead, a.before) + slew
	if lead > a.most {
		return a.most - lead
	}
	return max(0, a.best-lead)
}
