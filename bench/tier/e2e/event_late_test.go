package e2e

import (
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// A viewer starts a match over whose feed came late. It ends meanwhile, and they see all of it before the notice.
func TestAViewerBehindLiveWatchesAnEventToItsEnd(t *testing.T) {
	story(t, tier.App)
	start := time.Now().Add(-20 * time.Second).Truncate(time.Second)
	s := startStadium(t, start, start.Add(time.Hour), nil)
	s.connectEncoder()
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/title?id=live/final", "/live/final/@")
	tv := newTelevision(t)
	tv.Go(s.Viewers + s.link)
	tv.playsOn(15 * smokeRate)
	tv.Click("Start over")
	tv.watches("Cup Final", "/live/final/@")
	tv.Holds(theVideo + `.played.start(0) < 2`)
	place := tv.pausesAtDate()
	end := float64(time.Now().Unix())
	if _, err := s.API.End(t.Context(), "final"); err != nil {
		t.Fatal(err)
	}
	s.announces(`"state":"replay"`)
	tv.Holds(`!void addEventListener('timeupdate', () => window.lastDate = ` + thePlayback + `.date ?? window.lastDate, true)`)
	tv.push(keyPlay)
	tv.notices("ended")
	if last := chromium.Await[float64](tv.Page, `lastDate`); last < end-5 {
		t.Errorf("the viewer who was %.0f s behind has missed the last %.0f s", end-place, end-last)
	}
}
