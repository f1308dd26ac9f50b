package browse

import (
	"strings"

	"weir/internal/protocol/viewerapi"
)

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
	case channel.entry.HasReplay(v.now):
		told.State = viewerapi.Replay
	}
	return told
}

// hiddenEvent returns the details for the ID of a hidden channel that is an event, so that its link has a countdown and
// a replay. The lineup does not have its title.
func (v *view) hiddenEvent(text string) (*viewerapi.Details, error) {
	name, isChannel := strings.CutPrefix(strings.TrimSpace(text), viewerapi.Live+"/")
	dir := "/live/" + name + "/"
	hidden := v.lineup.Hidden(dir)
	if !isChannel || hidden == nil || hidden.Event == nil || !v.viewer.Opens(dir+"index.m3u8") {
		return nil, errNoTitle
	}
	x := &item{entry: hidden}
	title := viewerapi.Title{Kind: viewerapi.Live, Name: name, Title: name, URL: dir + "index.m3u8", CatchUp: hidden.CatchUp, Event: v.eventOf(x)}
	return &viewerapi.Details{Title: title, LockedUntil: v.lockedUntil(x)}, nil
}

// startOver returns from when a running programme plays. That is after its start if the recording began late.
func startOver(channel *item, s slot) int64 {
	if since := channel.entry.Recorded; since > int64(s.start) {
		return since + recordedMargin
	}
	return int64(s.start)
}
