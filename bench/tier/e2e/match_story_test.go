package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

const teams = "Harbour Rovers - Hill United"

// With keys alone, Ann finds a match by a team's name on her television, waits for it, and watches into extra time. She
// has to leave before the end, and later sees the rest on her phone.
func TestAMatchIsFoundAwaitedWatchedAndResumed(t *testing.T) {
	story(t, tier.App)
	s := announceMatch(t)
	tv, phone := newTelevision(t), newPhone(t)
	tv.logsInThrough(phone, s.Viewers)

	// Only the EPG's sub-title names her team.
	tv.Shows("Coming up")
	tv.examine("match-home")
	tv.opens("Search")
	tv.Holds(`document.activeElement.id === 'search'`)
	tv.Keys("rovers")
	tv.ShowsIn(".card", teams)
	tv.expects(`[...document.querySelectorAll('.card')].some((card) => card.querySelector('.mark') && /^\d+$/.test(card.querySelector('small bdi')?.textContent))`, "false")
	tv.push(keyOK)
	tv.focuses(teams)
	tv.examine("match-found")
	tv.push(keyOK)
	tv.focuses("Wait for the start")
	tv.examine("match-announced")
	tv.push(keyOK)
	tv.notices("upcoming")
	tv.ShowsIn("#event-notice", teams)
	tv.examine("match-countdown")

	// The match is brought forward, and its feed is late. She presses nothing.
	start := time.Now().Add(3 * time.Second).Truncate(time.Second)
	s.schedule(start, start.Add(time.Hour))
	tv.notices("late")
	s.connectEncoder()
	tv.watches("Cup Final", "/live/final/")
	tv.push(keyDown)
	tv.ShowsIn(".screen-heading", teams)
	tv.examine("match-live")

	// It is a draw shortly before the end, so the operator adds time.
	regularEnd := time.Now().Add(15 * time.Second).Truncate(time.Second)
	s.schedule(start, regularEnd)
	if _, err := s.API.Extend(t.Context(), "final", 15*time.Minute); err != nil {
		t.Fatal(err)
	}
	tv.Holds(fmt.Sprintf(`%s.date > %d && %[1]s.source.live`, thePlayback, regularEnd.Unix()+2))
	tv.playsOn(smokeRate)
	if tv.remembers("final/@") {
		t.Error("the television notes a position at the live edge, which an origin would have to store for each viewer")
	}

	// Back leads to the match's page, though that was opened for another time. Standby hides the app.
	place := tv.leavesAtDate()
	tv.focuses("Watch live")
	if !tv.remembers("final/@") {
		t.Fatal("the television has not noted where she has left")
	}
	tv.hides(true)
	s.awaits(t, s.Viewers, mainMemory, fmt.Sprintf(`"final/@%d"`, start.Unix()))
	phone.Holds(fmt.Sprintf(`Date.now() / 1000 > %f`, place+45)) // more than a viewer would skip at the end
	if _, err := s.API.End(t.Context(), "final"); err != nil {
		t.Fatal(err)
	}
	s.announces(`"state":"replay"`)

	// Her phone offers the rest.
	phone.Go(s.Viewers + "/play/")
	phone.Shows("Continue watching")
	phone.ShowsIn(".hero", teams, "Resume")
	phone.examine("match-home")
	phone.Click("Details")
	phone.ShowsIn("main h1", "First League")
	phone.ShowsIn("#play", "Resume")
	phone.examine("match-replay")
	phone.Click("Resume")
	phone.watches("Cup Final", fmt.Sprintf("/@%d-", start.Unix()))
	phone.beganAtDate(place)
	phone.push(keyPause)
	phone.examine("match-resumed")
}

// announceMatch starts a service with a channel of news, and with an event in half an hour whose EPG names the teams.
func announceMatch(t *testing.T) *stadium {
	t.Helper()
	const layout = "20060102150405 -0700"
	now := time.Now()
	end := now.Add(2 * time.Hour)
	epg := filepath.Join(t.TempDir(), "guide.xml")
	xmltv := fmt.Appendf(nil, `<tv><programme channel="final" start=%q stop=%q><title>First League</title><sub-title>%s</sub-title>
		<category>Football</category></programme></tv>`, now.Format(layout), end.Format(layout), teams)
	if err := os.WriteFile(epg, xmltv, 0o600); err != nil {
		t.Fatal(err)
	}
	s := startStadiumWithEPG(t, now.Add(30*time.Minute), end, map[string]any{"guide_id": "final"}, epg)
	if _, err := s.API.Define(t.Context(), "news", map[string]any{"input": "publish", "title": "News"}); err != nil {
		t.Fatal(err)
	}
	s.announces(teams)
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/home", "News")
	return s
}

// logsInThrough opens the app, and has a phone log in and confirm the code that it shows.
func (d viewersDevice) logsInThrough(phone viewersDevice, edge string) {
	d.t.Helper()
	d.Go(edge + "/play/")
	code := chromium.Await[string](d.Page, `/\w+-\w+/.exec(document.querySelector('output').textContent)?.[0]`)
	phone.Go(edge + "/play/link")
	phone.logIn()
	phone.Fill("Code", code)
	phone.Click("Confirm")
	phone.Shows("Your TV is logged in.")
}

// remembers reports whether the device's copy of the profile has a text.
func (d viewersDevice) remembers(text string) bool {
	d.t.Helper()
	return chromium.Await[[]bool](d.Page, fmt.Sprintf(`[Object.values(localStorage).join().includes(%q)]`, text))[0]
}

// leavesAtDate leaves a player that plays with Back, and returns the Unix seconds of its last picture.
func (d viewersDevice) leavesAtDate() float64 {
	d.t.Helper()
	d.Holds(`!void addEventListener('timeupdate', () => window.lastDate = document.querySelector('weir-video')?.playback?.date ?? window.lastDate, true)`)
	d.Holds(`window.lastDate && document.activeElement.localName === 'weir-video'`) // on a button, Back would only hide the controls
	d.push(keyBack)
	return chromium.Await[float64](d.Page, `!document.querySelector('weir-video') && lastDate`)
}
