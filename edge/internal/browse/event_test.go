package browse

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/lineup"
)

// The edge's clock moves an event on, also while the lineup stays the same. One whose feed came late can be started over.
func TestAnEventIsUpcomingLiveAReplayAndOver(t *testing.T) {
	const xmltv = `<programme start="20000101010000 +0000" stop="20000101030000 +0000" channel="final"><title>Final</title></programme>` + "\n"
	const start, end = 946688400, 946695600
	f := func(e lineup.Event, recorded int64, after time.Duration, state, url string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			e.Start, e.End = start, end
			channel := &lineup.Entry{Dir: "/live/final/", GuideID: "final", CatchUp: 86400, Recorded: recorded, Event: &e}
			r := newRig(t, &lineup.Piece{Channels: []*lineup.Entry{channel}, Videos: []*lineup.Entry{}}, xmltv)
			time.Sleep(time.Hour + after)
			r.want("title?id=live/final", "event.state", state)
			r.want(fmt.Sprint("programme?channel=final&at=", start), "programme.url", url)
		})
	}
	f(lineup.Event{NoReplay: true}, 0, -time.Second, "upcoming", "-")
	f(lineup.Event{NoReplay: true, Cancelled: true}, 0, -time.Second, "over", "-")
	f(lineup.Event{}, start-1, time.Minute, "live", "/live/final/@946688400/index.m3u8")
	f(lineup.Event{}, start+1200, time.Hour, "live", "/live/final/@946689602/index.m3u8")
	f(lineup.Event{}, start+1200, 2*time.Hour, "replay", "/live/final/@946688400-946695600/index.m3u8")
	f(lineup.Event{NoReplay: true}, 0, 2*time.Hour, "over", "-")
	f(lineup.Event{}, 0, 24*time.Hour, "over", "-")
}

// The private link of an event has a countdown for those who may watch it. Other hidden channels stay unknown.
func TestAHiddenEventHasItsTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		event := &lineup.Entry{Event: &lineup.Event{Start: time.Now().Unix() + 60}}
		hidden := map[string]*lineup.Entry{lineup.Digest("/live/final/"): event, lineup.Digest("/live/paid/"): event, lineup.Digest("/live/news/"): {}}
		r := newRig(t, &lineup.Piece{Channels: []*lineup.Entry{}, Videos: []*lineup.Entry{}, Hidden: hidden}, "<tv></tv>")
		r.want("title?id=live/final", "event.state", "upcoming")
		for _, id := range []string{"live/paid", "live/news", "vod/final", "final"} {
			if got, want := r.get("paid", "title?id="+id), r.get("paid", "title?id=live/none"); got != want {
				t.Errorf("%s: %s, want %s", id, got, want)
			}
		}
	})
}
