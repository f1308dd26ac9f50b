package trial

import (
	"net/http"
	"syscall"
	"testing"
	"time"

	"weir/internal/format/dash"
)

// Every origin has the MPD of a channel. When the channel's origin is killed, the edge's MPD goes on, and never back.
func TestAnMPDFollowsItsChannelThroughAFleet(t *testing.T) {
	story(t)
	f := newFleet(t)
	f.startOrigins(2, "")
	first, second := f.named(f.add(f.origins[0], "news", nil).Origin)
	second.until("the MPD of the other origin", func() bool {
		status, _, _, _ := second.get(second.view + "/live/news/index.mpd")
		return status == http.StatusOK
	})
	var last time.Time
	reaches := func(date time.Time) {
		t.Helper()
		f.edge.until("the MPD of "+date.Format(time.TimeOnly), func() bool {
			status, _, text, _ := f.edge.get(f.edge.view + "/live/news/index.mpd")
			m, err := dash.Read(text)
			if status != http.StatusOK || err != nil || !m.Dynamic() || m.Published.Before(last) {
				t.Fatalf("after the MPD of %v: %d %s, %v", last, status, text, err)
			}
			last = m.Published
			if last.Before(date) {
				return false
			}
			for _, r := range m.Periods[len(m.Periods)-1].Representations {
				newest, _ := r.Segments(1)
				if status, _, body, err := f.edge.get(f.edge.view + "/live/news/" + newest[0].URL); status != http.StatusOK {
					t.Errorf("%s is %d %.200s (%v)", newest[0].URL, status, body, err)
				}
			}
			return true
		})
	}
	reaches(time.Now().Add(3 * time.Second))
	first.end(syscall.SIGKILL)
	reaches(time.Now().Add(3 * time.Second))
}
