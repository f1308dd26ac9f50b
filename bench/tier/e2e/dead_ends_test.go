package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// posts returns an expression that posts to the viewers' API with ann's link. The body is an expression too.
func (s *smallService) posts(path, body string) string {
	return fmt.Sprintf(`fetch('%s/catalog/viewer/v1/%s', {method: 'POST', body: JSON.stringify(%s)}).then((r) => r.json())`, s.link, path, body)
}

// Neither Resume nor Play after a pause goes back to where this device was, if another one has played on since.
func TestResumeFollowsAnotherDevice(t *testing.T) {
	story(t, tier.App)
	s := startTinyService(t)
	tv := newTelevision(t)
	playsElsewhere := func(position int) {
		t.Helper()
		time.Sleep(6 * time.Second) // for 5 s, the app takes its last read for the present state
		tv.Holds(s.posts("profiles/main/memory", fmt.Sprintf(`{history: [{kind: 'vod', name: 'dragons', at: Date.now(), position: %d, duration: 60}]}`, position)))
		s.awaits(t, s.Viewers, mainMemory, fmt.Sprintf(`"position":%d,`, position))
	}
	tv.Go(s.Viewers + s.link)
	tv.Shows("On now")
	tv.Go(s.Viewers + "/play/?video=dragons")
	tv.ShowsIn("#play", "Play")
	playsElsewhere(10)
	tv.Click("Play")
	tv.watches("Dragons", "/vod/")
	tv.pausesAt()
	tv.beganAt(10)

	playsElsewhere(50)
	tv.push(keyPlay)
	tv.Holds(theVideo + `.currentTime > 50.5`)
	tv.expects(`Math.round(`+theVideo+`.played.start(`+theVideo+`.played.length - 1))`, "50")
}

// Without a running subscription a child's device can still be left by the PIN, and an adult reaches the profiles.
// A title that starts after the renewal has its details.
func TestAnExpiredSubscriptionIsNoDeadEnd(t *testing.T) {
	story(t, tier.App)
	s := startTinyService(t)
	p := newPhone(t)
	set := func(expires, state string) {
		t.Helper()
		s.runs(t, "subscribers", "set", "ann", "--expires", expires)
		s.awaits(t, s.Viewers, "/catalog/viewer/v1/account", `"state":"`+state)
	}
	p.Go(s.Viewers + s.link)
	p.Shows("On now")
	p.Go(s.Viewers + "/play/?view=profiles")
	p.Click("Add profile")
	p.Fill("Name", "Tim")
	p.Click("For a child")
	p.Click("Allow titles without an age rating")
	p.Fill("New PIN", "2468")
	p.Fill("Repeat the new PIN", "2486")
	p.Click("Save")
	p.Shows("The two new PINs differ.")
	p.examine("pins-differ")
	p.Fill("Repeat the new PIN", "2468")
	p.Click("Save")
	p.Click("Tim")
	p.Hides("Who is watching?")
	p.Holds(`JSON.parse(localStorage['weir-account']).household.child`)

	set("2020-03-15T12:00:00Z", "expired")
	for _, page := range []string{"/play/live/one", "/play/"} {
		p.Go(s.Viewers + page)
		p.Shows("Your subscription has expired", "Enter the PIN")
	}
	p.examine("expired-child")
	p.Click("Enter the PIN")
	p.Fill("PIN", "2468")
	p.Click("Continue")
	p.Click("Account")
	p.ShowsIn("#subscription", "ended on")
	p.Hides("Log in a TV") // the edge would refuse that
	p.Click("Profiles")
	p.Shows("Who is watching?", "Tim")

	// A small iframe shows all of the refusal.
	s.runs(t, "settings", "set", "brand.contact=help@tv.example.com")
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/service", "help@")
	p.Do(chromedp.EmulateViewport(300, 169))
	p.Go(s.Viewers + "/embed/vod/dragons")
	p.Shows("Your subscription has expired", "Need help?", "ended on")
	p.examine("small-refusal")
	p.expects(`document.querySelector('.message h2').getBoundingClientRect().top >= 0`, "true")
	p.expects(`[document.querySelector('.message')].map((m) => (m.scrollTop = 1000, m.lastElementChild.getBoundingClientRect().bottom <= innerHeight))`, "true")

	p.Resize(390)
	p.Go(s.Viewers + "/play/vod/dragons")
	p.Shows("Your subscription ended on")
	set("30d", "active")
	p.watches("Dragons", "/vod/")
}

// A child who is behind live sees their programme to its end, though one for adults has begun.
func TestAChildBehindLiveFinishesTheProgramme(t *testing.T) {
	story(t, tier.App)
	change := time.Now().Truncate(20 * time.Minute) // as the schedule's programmes do
	at := func(d time.Duration) string { return change.Add(d).Format("20060102150405 -0700") }
	guide := filepath.Join(t.TempDir(), "guide.xml")
	xmltv := fmt.Appendf(nil, `<tv><programme channel="two" start=%q stop=%q><title>Night</title><rating><value>18</value></rating></programme></tv>`,
		at(0), at(time.Hour))
	if err := os.WriteFile(guide, xmltv, 0o600); err != nil {
		t.Fatal(err)
	}
	s := startSmallServiceWithEPG(t, guide)
	tv := newTelevision(t)
	tv.Go(s.Viewers + "/play/")
	tv.Holds(s.posts("pin", `{pin: '2468'}`))
	tim := chromium.Await[struct{ ID, Link string }](tv.Page, s.posts("profiles", `{name: 'Tim', age_limit: 6, unrated: true}`)+`.then((all) => all.profiles[1])`)
	s.link = tim.Link
	s.awaits(t, s.Viewers, fmt.Sprint("/catalog/viewer/v1/programme?channel=two&at=", change.Unix()), `"locked":true`)
	start := change.Add(-10 * time.Minute).Unix()
	tv.Holds(s.posts("profiles/"+tim.ID+"/memory", fmt.Sprintf(`{history: [{kind: 'live', name: 'two', at: Date.now(), position: %d}]}`, start)))
	tv.Holds(fmt.Sprintf(`!localStorage.setItem('weir-account', JSON.stringify({name: 'ann', link: %q, profile: %q}))`, tim.Link, tim.ID))
	tv.Go(s.Viewers + "/play/live/two")
	closed := fmt.Sprintf("-%d/", change.Unix())
	tv.watches("Two", closed)
	tv.beganAtDate(float64(start))

	// The refusal of an open span comes in the middle of the playback.
	tv.Holds(theVideo + `.currentTime += 200`)
	tv.playsOn(2)
	date := chromium.Await[float64](tv.Page, fmt.Sprintf(`[%s].map((p) => [p.date, p.load({url: p.url.replace(%q, '/'), live: false})])[0][0]`, thePlayback, closed))
	tv.watches("Two", closed)
	tv.beganAtDate(date)

	tv.Holds(fmt.Sprintf(`%s.currentTime = %[1]s.duration - 2`, theVideo))
	tv.Shows("This is not for this profile")
	tv.Holds(thePlayback + `.source.live`)
}
