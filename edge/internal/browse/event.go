package browse

import "weir/internal/protocol/viewerapi"

// eventOf returns the state of a channel's event, or nil if the channel is always on air.
func (v *view) eventOf(channel *item) *viewerapi.Event {
	e := channel.entry.Event
	if e == nil {
		return nil
	}
	told := &viewerapi.Event{State: viewerapi.Over, Start: e.Start, End: e.End}
	switch {
	case v.now < e.Start:
		told.State = viewerapi.Upcoming
	case e.End == 0 || v.now < e.End:
		told.State = viewerapi.Running
	case v.now-e.Start < channel.entry.CatchUp:
		told.State = viewerapi.Replay
	}
	return told
}
