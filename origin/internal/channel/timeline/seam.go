package timeline

import "time"

const (
	// ClocksAgree is by how much an encoder's dates may be ahead of the channel's and still be published.
	ClocksAgree = 10 * time.Second
	// maxLead is by how much they may be ahead of the origin's clock. Above 5 s the encoder's next start sets them back,
	// and all segments leave the playlist.
	maxLead = 4 * time.Second
	// afresh is after how long without media the channel takes an encoder's dates as they are.
	afresh = time.Minute
	// astray is how far a channel's dates may be from the origin's clock before they count as those of a wrong clock.
	astray = 15 * time.Minute
)

// A Seam is where a channel with several encoders begins a timeline. The encoder's clock, or the origin's, may differ by
// minutes from the one that has dated the channel so far.
type Seam struct {
	Ends    time.Time     // the channel's date at the end of its media; zero: it has none
	Elapsed time.Duration // from there to the encoder's segment, by the origin's clock
	Own     time.Time     // the encoder's date of that segment
	Began   time.Time     // when the segment began, by the origin's clock
}

// Date returns the channel's date of the segment: the encoder's own if that fits, else the one that continues the
// channel's.
func (s Seam) Date() time.Time {
	date := s.Ends.Add(max(0, s.Elapsed))
	agrees := s.Own.Sub(date) < ClocksAgree && s.Own.Sub(s.Began) < maxLead
	if s.Ends.IsZero() || s.Ends.Sub(s.Began) > astray || !s.Own.Before(s.Ends) && (agrees || s.Elapsed > afresh) {
		return s.Own
	}
	return date
}

// Reshift returns what the channel adds to the dates of an encoder that has restarted, perhaps with its clock set right.
// shift is what it added before.
func (s Seam) Reshift(shift time.Duration) time.Duration {
	switch {
	case s.Ends.Sub(s.Began).Abs() > astray && s.Own.Sub(s.Began).Abs() < astray:
		return 0
	case shift > 0:
		return max(0, s.Ends.Sub(s.Own))
	case shift < 0:
		return s.Date().Sub(s.Own)
	}
	return 0
}
