package ingest

import (
	"net/http"
	"time"

	"weir/origin/internal/response"
)

// lastUploads is for how long after an event's end uploads are still taken, since its last segment ends later.
const lastUploads = EndMargin / 2

// checkEvent refuses an upload outside the times of its channel's event, so that viewers cannot reach it. The first such
// upload after the end ends the playlists. The node's own encoder keeps the times itself.
func (rcv *Receiver) checkEvent(t Target, now time.Time) error {
	if rcv.Event == nil || t.Encoder {
		return nil
	}
	start, end := rcv.Event(t.Channel)
	if now.Before(start) {
		return response.Errorf(http.StatusConflict, reasonNoEvent, "channel %s: its event starts at %s, and no upload is taken before that (weir channel set %[1]s start=TIME)", t.Channel, start.UTC().Format(time.RFC3339))
	}
	if end.IsZero() || now.Before(end.Add(lastUploads)) {
		return nil
	}
	if err := rcv.finish(t, end); err != nil {
		return err
	}
	return response.Errorf(http.StatusConflict, reasonNoEvent, "channel %s: its event has ended at %s (weir channel extend %[1]s gives it extra time)", t.Channel, end.UTC().Format(time.RFC3339))
}

// finish ends the playlists of an event that has ended at that time.
func (rcv *Receiver) finish(t Target, end time.Time) error {
	if in := rcv.received(t); in != nil {
		in.applyEnd(end, time.Now())
	}
	return rcv.Channels.Finish(t.Channel, end)
}
