package e2e

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
	"weir/playlist"
)

// setClockAhead makes the pages that a device opens next believe that it is so much later.
func (d viewersDevice) setClockAhead(by time.Duration) {
	d.t.Helper()
	source := fmt.Sprintf(`Date.now = ((now) => () => now() + %d)(Date.now)`, by.Milliseconds())
	if _, err := chromedp.Call(d.Tab, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: source}); err != nil {
		d.t.Fatal(err)
	}
}

// The operator tests the line while a viewer with a wrong clock waits. The match is brought forward, gets extra time before
// and after its end, and is then a replay at the same link. The encoder connects only once.
func TestAnEventIsPreviewedAwaitedExtendedAndReplayed(t *testing.T) {
	story(t, tier.App, tier.Admin)
	s := startStadium(t, time.Now().Add(90*time.Minute), time.Now().Add(4*time.Hour), nil)
	s.connectEncoder()
	operator := s.operate()
	operator.Shows("Viewers do not see it")
	operator.Plays()
	operator.Screenshots("event-preview")
	for _, file := range []string{"index.m3u8", "index.mpd", fmt.Sprintf("@%d/index.m3u8", time.Now().Unix()-2)} {
		if _, err := get(t.Context(), s.Viewers+s.link+"/live/final/"+file); err == nil {
			t.Errorf("a viewer gets %s before the start", file)
		}
	}

	tv := newTelevision(t)
	tv.setClockAhead(5 * time.Hour)
	tv.Go(s.eventPage())
	tv.Click("Log in with a password")
	tv.logIn()
	tv.ShowsIn(".countdown", "1:2")
	tv.examine("event-countdown")
	start := time.Now().Add(10 * time.Second).Truncate(time.Second)
	s.schedule(start, start.Add(8*time.Minute))
	tv.playsOn(smokeRate)

	operator.Shows("which cuts its running feed")
	operator.Screenshots("event-ending")
	operator.Click("Add 15 minutes")
	operator.Hides("which cuts its running feed")
	s.announces(fmt.Sprintf(`"end":%d`, start.Add(23*time.Minute).Unix()))
	tv.playsOn(smokeRate)

	s.schedule(start, time.Now().Add(3*time.Second))
	tv.notices("ended")
	operator.Shows("its feed still runs")
	operator.Click("Add 5 minutes")
	tv.playsOn(smokeRate)
	s.staysConnected()

	if _, err := s.API.End(t.Context(), "final"); err != nil {
		t.Fatal(err)
	}
	tv.focuses("Watch the replay")
	tv.examine("event-ended")
	tv.push(keyOK)
	span := fmt.Sprintf("/@%d-", start.Unix())
	tv.watches("Cup Final", span)
	tv.Go(s.eventPage())
	tv.watches("Cup Final", span)

	dir := s.Viewers + s.link + "/live/final/"
	text, err := get(t.Context(), dir+"index.m3u8")
	if err != nil {
		t.Fatal(err)
	}
	replay, err := playlist.ParseMultivariant([]byte(text))
	if err == nil {
		text, err = get(t.Context(), dir+replay.Variants[0].URI)
	}
	if err != nil {
		t.Fatal(err)
	}
	m, err := playlist.ParseMedia([]byte(text))
	if err != nil || !m.EndList {
		t.Fatalf("%v:\n%s", err, text)
	}
	if late := m.Segments[0].ProgramDateTime.Sub(start); late < -200*time.Millisecond || late > 10*time.Second {
		t.Errorf("the playlist's URL plays from %v after the start", late)
	}
}

// A viewer waits for a match whose feed is late, and which is then called off.
func TestAnEventIsLateAndCancelled(t *testing.T) {
	story(t, tier.App)
	s := startStadium(t, time.Now().Add(73*time.Hour), time.Now().Add(75*time.Hour), nil)
	phone := newPhone(t)
	phone.setClockAhead(-5 * time.Hour)
	phone.Go(s.eventPage())
	phone.logIn()
	phone.ShowsIn(".countdown", "3 d 0 h")
	phone.examine("event-countdown")
	s.schedule(time.Now(), time.Now().Add(time.Hour))
	phone.notices("late")
	if _, err := s.API.Stop(t.Context(), "final"); err != nil {
		t.Fatal(err)
	}
	phone.notices("cancelled")
	if _, err := s.API.Start(t.Context(), "final"); err != nil {
		t.Fatal(err)
	}
	s.connectEncoder()
	phone.playsOn(smokeRate)
}

// A private match comes from the stadium in MPEG-2, which the operator's browser cannot decode. A guest waits at a desktop
// in Arabic, and starts by themselves.
func TestAHiddenEventInMPEG2IsPreviewedAndAwaited(t *testing.T) {
	story(t, tier.App, tier.Admin)
	free, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	feed := "udp://" + free.LocalAddr().String()
	free.Close()
	s := startStadium(t, time.Now().Add(time.Hour), time.Now().Add(2*time.Hour), map[string]any{"input": feed, "ladder": "240p", "hidden": true})
	launch(t, "the stadium's feed", smokeFFmpeg(fmt.Sprintf("-re -f lavfi -i testsrc2=size=160x90:rate=%d -c:v mpeg2video -f mpegts %s?pkt_size=1316", smokeRate, feed)))
	operator := s.operate()
	operator.Holds(`document.querySelector('.feed img')?.naturalWidth > 0`)
	operator.Screenshots("event-picture")

	desktop := viewersDevice{spectator{chromium.Visit(t, "about:blank")}, t, "desktop"}
	desktop.Go(s.eventPage())
	desktop.logIn()
	desktop.notices("upcoming")
	if _, err := chromedp.Call(desktop.Tab, emulation.SetUserAgentOverride, emulation.SetUserAgentOverrideParams{UserAgent: "Chromium", AcceptLanguage: "ar"}); err != nil {
		t.Fatal(err)
	}
	desktop.Go(s.eventPage())
	desktop.ShowsIn("#event-notice", "سيبدأ العرض هنا تلقائيًا.")
	desktop.examine("event-countdown-arabic")
	s.schedule(time.Now().Add(5*time.Second), time.Now().Add(time.Hour))
	desktop.playsOn(smokeRate)
}
