package e2e

import (
	"net/http"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// A match is ended early and resumed. Its card and its EPG say what has happened, whatever was planned.
func TestThePageFollowsAnEventAndItsRecording(t *testing.T) {
	story(t, tier.Admin)
	start := time.Now().Add(-30 * time.Second).Truncate(time.Second)
	s := startStadium(t, start, start.Add(time.Hour), nil)
	s.connectEncoder()
	s.awaits(t, s.Viewers, "/catalog/viewer/v1/title?id=live/final", "/live/final/@")
	p := s.operate()
	epg := s.Admin + "/#/channels/final?tab=epg"
	p.Go(epg)
	p.ClickIn("Cup Final", "Record")
	p.ShowsIn("table", "recording")
	p.Click("End…")
	p.Click("End channel")
	p.ShowsIn("table", "partly recorded") // its feed came late
	p.Screenshots("partly")
	p.Click("Status")
	p.Shows("Went off air", "It was planned for")
	p.Holds(`!/, in \d/.test(document.querySelector('main').innerText)`)
	p.Screenshots("ended")

	p.Click("Resume")
	p.Shows("is resumed")
	s.connectEncoder()
	p.Go(epg)
	p.Hides("partly recorded")
	p.ShowsIn("table", "recording")
	draw := api.Programme{Title: "Draw", Start: start.Add(24 * time.Hour), End: start.Add(25 * time.Hour)}
	if _, err := s.API.AddProgrammes(t.Context(), "final", draw); err != nil {
		t.Fatal(err)
	}
	if _, err := s.API.Record(t.Context(), api.RecordRequest{Channel: "final", Programme: "Draw"}); err != nil {
		t.Fatal(err)
	}
	p.Click("Delete…")
	p.Click("Delete channel")
	p.Shows("is deleted")
	p.Go(s.Admin + "/#/epg?tab=recordings")
	p.ShowsIn("tr", "Draw", "cannot be recorded", "Its channel is gone")
	p.ShowsIn("tr", "Cup Final", "partly recorded")
	p.Screenshots("gone")
}

// Another tab logs out. The page drops the customers at once, also while it is hidden and requests nothing.
func TestAPageKeepsNoDataAfterItsLogin(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	if _, err := n.API.Subscriber(t.Context(), http.MethodPut, "ann", api.SubscriberRequest{Note: new("owes us")}); err != nil {
		t.Fatal(err)
	}
	const logOut = `(localStorage.removeItem('weir.login'), dispatchEvent(new Event('storage')))`
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Go(n.Admin + "/#/subscribers/ann")
	p.Click("Edit")
	p.Fill("Concurrent streams", "3")
	p.Holds(logOut)
	p.Shows("Your login has ended")
	p.Hides("owes us")
	p.Hides("Edit ann")
	p.Screenshots("locked")
	p.Fill("Admin token", n.Token)
	p.Click("Log in")
	p.Click("Save")
	p.Shows("ann is saved", "owes us")

	p.Holds(`!!Object.defineProperty(document, 'hidden', {value: true})`)
	p.Holds(logOut)
	p.Holds(`!document.body.textContent.includes('owes us')`)
}
