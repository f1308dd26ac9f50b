package e2e

import (
	"net/url"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// Before a match an operator types its audience into the event's view, and reads what weir doctor would print.
func TestAnOperatorAsksWhetherAnEventFits(t *testing.T) {
	story(t, tier.Admin)
	tier.Need(t, "ffmpeg")
	n := served.Start(t, served.Options{Weir: weirBinary, Config: "edge: {overload: {bandwidth: 115MB}}\n"})
	settings := map[string]any{"input": "publish", "ladder": "720p", "start": "2099-05-25T19:00:00Z", "end": "2099-05-25T21:00:00Z"}
	if _, err := n.API.Define(t.Context(), "final", settings); err != nil {
		t.Fatal(err)
	}
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Go(n.Admin + "/#/channels/final")
	const card = "[aria-label=Capacity]"
	check := func(viewers string) {
		t.Helper()
		p.Fill("Expected viewers", viewers)
		p.Click("Check capacity")
	}

	check("<b>many</b>")
	p.ShowsIn(card+" .field", `"<b>many</b>" is no number of viewers`)

	p.Fill("Arrival within", "3m")
	check("0.5k")
	// 70 % of the bandwidth are 644 Mbit/s, and a third of the viewers need 7 % more for MPEG-TS.
	p.ShowsIn(card, "No: the service can carry 142 viewers of final at 4.4 Mbit/s, and you expect 500.", "quality.caps=final:240p under “Settings”")
	answer, err := n.API.Headroom(t.Context(), url.Values{"channel": {"final"}, "viewers": {"500"}, "ramp": {"3m"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range answer.Findings {
		if f.Check != "backup" { // the first snapshot may come between the two answers
			p.ShowsIn(card, f.Found)
		}
	}
	p.ShowsIn(card, "the origin has no spare", "snapshot")
	p.Screenshots("no")
	p.Accessible()

	p.Fill("Mean bit rate", "1 Mbit/s")
	check("500")
	p.ShowsIn(card, "Yes: the service can carry 64", "as you have given it")
	p.Hides("No: the service")
	p.Screenshots("yes")
}
