package e2e

import (
	"net/http"
	"testing"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// The evidence takes days to gather, so the list is made up. The suspension is real.
func TestAnOperatorSuspendsAnAccountFromTheListOfSharedOnes(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	if _, err := n.API.Subscriber(t.Context(), http.MethodPut, "eve", api.SubscriberRequest{}); err != nil {
		t.Fatal(err)
	}
	if list, err := n.API.SharedAccounts(t.Context(), nil); err != nil || !list.Kept || list.Total != 0 {
		t.Fatal(list, err)
	}
	f := newAdminProxy(t, n.Admin)
	f.respond("GET "+api.SharedAccountsPath, func() any {
		return api.SharedAccounts{Kept: true, Complete: true, Total: 2, Warnings: []string{"playbacks have no countries"}, Accounts: []api.SharedAccount{
			{Name: "eve", State: api.SubscriberActive, Score: 1240, Likely: true, Evidence: []string{
				"It played on up to 6 networks at the same time, for 9 hours in all. 6 of them look like separate homes.",
				"It played up to 3 titles at once around the clock, for 4 days."}},
			{Name: "bob", State: api.SubscriberActive, Streams: 1, Score: 1, Evidence: []string{"It was refused for too many streams on 2 occasions (150 requests)."}}}}
	})
	p := chromium.Visit(t, f.url)
	p.LogIn(n.Token)
	p.Click("Piracy")
	p.Shows("Playbacks have no countries.")
	p.ShowsIn("tr", "eve", "Likely shared", "6 networks", "around the clock")
	p.ShowsIn("tr", "bob", "Weak evidence")
	p.Screenshots("list")
	p.Accessible()
	p.Click("Act on eve")
	p.Shows("No session is running.", "End all sessions…", "New link…")
	p.Screenshots("act")
	p.Accessible()
	p.Click("Suspend…")
	p.Click("Suspend")
	p.Shows("eve is suspended.")
	if s, err := n.API.Subscriber(t.Context(), http.MethodGet, "eve", nil); err != nil || !s.Suspended {
		t.Error(s, err)
	}
}
