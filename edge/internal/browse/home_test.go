package browse

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/format/agerating"
	"weir/internal/protocol/lineup"
)

func TestAnEventPassesThroughTheRowsOfHome(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now().Unix()
		event := &lineup.Event{Start: now + hour, End: now + 2*hour}
		r := newRig(t, &lineup.Piece{Videos: []*lineup.Entry{}, Channels: []*lineup.Entry{
			{Dir: "/live/news/", Featured: true},
			{Dir: "/live/final/", Description: "Rovers play United.", GuideID: "f", CatchUp: 3 * hour, Event: event},
			{Dir: "/live/paid-final/", Event: event},
			{Dir: "/live/night/", Event: event, CatchUp: 3 * hour, Stricter: lineup.Periods{{Start: event.Start, End: event.End, Age: agerating.Adult}}},
		}}, programme("f", "Filler", -10, 60)+programme("f", "Cup", 60, 120))
		f := func(featured, onNow, upcoming, replays string) {
			t.Helper()
			r.want("home", "featured.name", featured)
			r.want("home", "on_now.name", onNow)
			r.want("home", "upcoming.name", upcoming)
			r.want("home", "replays.name", replays)
		}
		f("news", "news", "final", "-")
		r.want("home", "upcoming.now", "-")
		r.want("home", "upcoming.next.title", "Cup")
		r.want("search?q=rovers", "channels.name", "final")
		time.Sleep(time.Hour)
		f("final|news", "final|news", "-", "-")
		time.Sleep(time.Hour)
		f("news", "news", "-", "final")
		time.Sleep(2 * time.Hour)
		f("news", "news", "-", "-")
	})
}

func TestHomeFeaturesOnlyWhatTheViewerMayWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, xmltv := sample()
		for _, e := range []*lineup.Entry{l.Channels[1], l.Channels[3], l.Videos[0], l.Videos[3]} {
			e.Featured = true
		}
		l.Videos[0].Backdrop = "/vod/alps/backdrop.jpg"
		l.Series[0].Featured, l.Series[0].Backdrop = true, "/vod/paid-1/series-backdrop.jpg"
		r := newRig(t, l, xmltv)
		r.want("home", "featured.name", "dragons|alps")
		r.want("home", "featured.backdrop", "-|/vod/alps/backdrop.jpg")
	})
}
