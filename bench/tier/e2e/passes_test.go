package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A subscriber watches by a pass, in FFmpeg and in the app. At its end both stop, the title leaves all lists, and the app
// and the operator are told why. Their other package stays.
func TestAPassEndsWhileItsBuyerWatches(t *testing.T) {
	story(t, tier.Players)
	s := startService(t)
	run := func(line string) string {
		t.Helper()
		out, err := s.Command(strings.Fields(line)...).CombinedOutput()
		if err != nil {
			t.Fatalf("weir %s: %v: %s", line, err, out)
		}
		return string(out)
	}
	lists := func(want bool) {
		t.Helper()
		const login = "?username=ann&password=s3%2Bcret"
		for _, url := range []string{s.link, s.link + "/catalog/index.json", s.link + "/guide.xml", s.link + "/catalog/viewer/v1/home",
			s.Viewers + "/player_api.php" + login + "&action=get_live_streams", s.Viewers + "/xmltv.php" + login} {
			eventually(t, smokeBound, fmt.Sprint("the channel is listed: ", want), func() error {
				if text, err := get(t.Context(), url); err != nil || strings.Contains(text, "News 24") != want {
					return fmt.Errorf("%s: %v %.300s", url, err, text)
				}
				return nil
			})
		}
	}
	run("packages add match --channels news")
	run("packages add films --videos sintel")
	run("subscribers set ann --packages films")
	lists(false)
	run("subscribers set ann --pass match=1h")
	lists(true)
	endless := launch(t, "ffmpeg playing", smokeFFmpeg("-analyzeduration 500000 -i "+s.link+"/live/news/index.ts -map 0:v:0 -f framecrc -"))
	p := chromium.Visit(t, s.link)
	p.Shows("At Eight")
	p.Go(s.Viewers + "/play/live/news")
	p.Holds(`document.querySelector('video')?.currentTime > 0`)

	run("subscribers set ann --pass match=4s")
	p.Shows("Your pass has ended")
	p.Screenshots("ended")
	endless.wait(smokeBound)
	if framesOf(endless, 0) == 0 {
		t.Errorf("FFmpeg has played nothing: %s", endless.tail(500))
	}
	lists(false)
	s.plays(s.link + "/vod/sintel/index.m3u8")
	eventually(t, smokeBound, "the refusal", func() error {
		if out := run("subscribers show ann"); !strings.Contains(out, "match until") || !strings.Contains(out, "Their pass for this title had ended") {
			return fmt.Errorf("weir prints %s", out)
		}
		return nil
	})
}

// A former customer buys a match, and the shop sends only the pass. Later they renew, and the app offers the match again
// when its pass ends.
func TestTheAppSellsAndShowsPasses(t *testing.T) {
	story(t, tier.App)
	s := startTinyService(t)
	shop, _ := s.startShop(t)
	s.runs(t, "packages", "add", "basic", "--channels", "one,three")
	s.runs(t, "packages", "add", "match", "--channels", "two")
	s.runs(t, "subscribers", "set", "ann", "--packages", "basic", "--expires", "2020-03-15T12:00:00Z")
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/account", "expired")
	buys := func() {
		t.Helper()
		pass := api.SubscriberRequest{Passes: map[string]string{"match": "2099-05-15"}}
		if _, err := s.API.Subscriber(t.Context(), http.MethodPatch, "ann", pass); err != nil {
			t.Fatal(err)
		}
	}
	match := s.Viewers + "/play/live/two"
	tv, phone := newTelevision(t), newPhone(t)
	tv.Go(match + "#link=" + strings.TrimPrefix(s.link, "/s/"))
	tv.showsQRCode(shop + "/renew?name=ann&t=live%2Ftwo")
	buys()
	tv.watches("Two", "/live/two/")

	phone.Go(s.Viewers + "/play/live/one")
	phone.logIn()
	phone.Shows("Your subscription has expired", "ended on March 1", "Renew")
	operator := chromium.Visit(t, s.LoginLink())
	operator.Shows("Logged in as")
	operator.Go(s.Admin + "/#/subscribers?state=expired")
	operator.ShowsIn("tr", "ann", "expired, has a pass")
	operator.Shows("Export all")
	operator.Screenshots("expired")
	phone.Go(s.Viewers + "/play/?view=account")
	phone.ShowsIn("#subscription", "basic", "Ended on March 1", "match", "Until May 1")
	phone.examine("former-customer")

	s.runs(t, "subscribers", "set", "ann", "--expires", "never", "--pass", "match=2s")
	tv.Shows("Your pass has ended", "Get access")
	tv.showsQRCode(shop + "/renew?name=ann&t=live%2Ftwo")
	tv.examine("ended")
	phone.ShowsIn("#subscription", "no end date", "match", "Ended on")
	buys()
	tv.watches("Two", "/live/two/")
}

// An operator gives, changes and removes a pass in the page. Editing the subscriber leaves it as it is.
func TestPassesInChromium(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	if _, err := n.API.Subscriber(t.Context(), http.MethodPut, "ann", api.SubscriberRequest{Packages: &[]string{}}); err != nil {
		t.Fatal(err)
	}
	endsAt := func(want time.Time) {
		t.Helper()
		ann, err := n.API.Subscriber(t.Context(), http.MethodGet, "ann", nil)
		if err != nil || len(ann.Packages) > 0 || ann.Passes["all"].Sub(want).Abs() > 5*time.Minute {
			t.Fatalf("%+v, %v; want a pass until %v", ann, err, want)
		}
	}
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Go(n.Admin + "/#/subscribers/ann")
	p.Click("Add a pass")
	p.Shows("Choose one")
	p.Fill("Package", "all")
	p.Screenshots("add")
	p.Accessible()
	p.Click("Add pass")
	p.Shows("all (pass)", "running")
	endsAt(time.Now().Add(24 * time.Hour))

	p.Click("Change…")
	p.Fill("Ends", "2099-05-30T23:30")
	p.Click("Save")
	p.ShowsIn("table", "2099") // the message comes before the page has the new version
	p.Click("Edit")
	p.Fill("Concurrent streams", "3")
	p.Click("Save")
	p.Shows("is saved")
	endsAt(time.Date(2099, 5, 30, 23, 30, 0, 0, time.Local))
	p.Screenshots("subscriber")
	p.Accessible()

	p.Click("Change…")
	p.Fill("Ends", "2098-05-30T23:30")
	p.Click("Save")
	p.ShowsIn("table", "2098")
	endsAt(time.Date(2098, 5, 30, 23, 30, 0, 0, time.Local))

	p.Click("Add a pass") // a second one, which would end tomorrow
	p.Fill("Package", "all")
	p.Click("Add pass")
	p.Hides("Add pass")
	endsAt(time.Date(2098, 5, 30, 23, 30, 0, 0, time.Local))

	p.Click("Remove…")
	p.Click("Remove pass")
	p.Shows("They have no pass")
	endsAt(time.Time{})
}
