package browse

import "weir/internal/protocol/viewerapi"

// These are seconds.
const (
	// lateStart is how much of its beginning a running programme may lack, and still be started over. An event may lack
	// any, since it begins with its feed.
	lateStart = 120
	// recordedMargin is how long after [lineup.Entry.Recorded] a span has to start, so that all renditions have it.
	recordedMargin = 2
)

// eventOf returns the state of a channel's event, or nil if the channel is always on air.
func (v *view) eventOf(channel *item) *viewerapi.Event {
	e := channel.entry.Event
	if e == nil {
		return nil
	}
	told := &viewerapi.Event{State: viewerapi.Over, Start: e.Start, End: e.End, Cancelled: e.Cancelled}
	switch {
	case e.Cancelled:
	case v.now < e.Start:
		told.State = viewerapi.Upcoming
	case e.End == 0 || v.now < e.End:
		told.State = viewerapi.Running
	case !e.NoReplay && v.now-e.Start < channel.entry.CatchUp:
		told.State = viewerapi.Replay
	}
	return told
}

// startOver returns from when a running programme plays. That is after its start if the recording began late.
func startOver(channel *item, s slot) int64 {
	if since := channel.entry.Recorded; since > int64(s.start) {
		return since + recordedMargin
	}
	return int64(s.start)
}
