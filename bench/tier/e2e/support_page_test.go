package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/viewerapi"
)

// An operator finds why a customer cannot log in, removes them by mistake, and brings them back from a snapshot.
func TestAnOperatorAnswersACallAndUndoesAMistake(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	password := "correct-horse"
	ann, err := n.API.Subscriber(t.Context(), http.MethodPut, "ann", api.SubscriberRequest{Password: &password})
	if err != nil {
		t.Fatal(err)
	}
	profiles := n.Viewers + ann.Link + viewerapi.Root + "profiles"
	awaitText(t, profiles, `"ann"`)
	send(t, "GET", n.Viewers+"/player_api.php?username=ann&password=wrong", nil, "User-Agent", "VLC/3.0.20 LibVLC/3.0.20")

	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Go(n.Admin + "/#/subscribers/ann")
	p.Shows("Recent refusals", "Login or lists", "VLC", "There were no playbacks")
	p.Screenshots("activity")
	p.Accessible()

	p.Click("Backups")
	p.Click("Make a snapshot")
	p.Shows("is made", "only on this disk", "No snapshot has left this machine")
	p.Screenshots("backups")
	p.Accessible()
	if out, err := n.Command("subscribers", "remove", "ann").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p.Click("Restore…")
	p.Fill("Names", "Ann")
	p.Screenshots("choose")
	p.Click("Preview")
	p.Shows("This brings back 1", "returns")
	p.Screenshots("preview")
	p.Accessible()
	if _, err := n.API.Subscriber(t.Context(), http.MethodGet, "ann", nil); err == nil {
		t.Error("the preview has restored the subscriber")
	}
	p.Click("Restore")
	p.Shows("1 brought back")
	awaitText(t, profiles, `"ann"`)
}

// The edge of a customer's playback has crashed, and they have gone on at another.
func TestThePageMarksAPlaybackWhoseReportIsOverdue(t *testing.T) {
	story(t, tier.Admin)
	n := served.Start(t, served.Options{Weir: weirBinary})
	if _, err := n.API.Subscriber(t.Context(), http.MethodPut, "ann", api.SubscriberRequest{}); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	event := func(edge string, began, until time.Duration) api.SubscriberEvent {
		return api.SubscriberEvent{At: now.Add(-began), Until: now.Add(-until), Kind: "live", Title: "Sport", Device: "VLC", Edge: edge}
	}
	f := newAdminProxy(t, n.Admin)
	f.respond("GET "+api.SubscribersPath+"/ann/activity", func() any {
		return api.SubscriberActivity{Kept: true, Refusals: []api.SubscriberRefusal{}, Playbacks: []api.SubscriberPlayback{
			{SubscriberEvent: event("edge2", 8*time.Minute, 3*time.Minute), Playing: true},
			{SubscriberEvent: event("edge1", 35*time.Minute, 10*time.Minute), Overdue: true}}}
	})
	p := chromium.Visit(t, f.url)
	p.LogIn(n.Token)
	p.Go(f.url + "/#/subscribers/ann")
	p.ShowsIn("tr", "Playing", "edge2")
	p.ShowsIn("tr", "or more", "No report since", "edge1")
	p.Screenshots("overdue")
	p.Accessible()
}

func TestThePageSendsATestOfAlerts(t *testing.T) {
	story(t, tier.Admin)
	bodies := make(chan string, 10)
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the test fails on a short one
		bodies <- string(body)
	}))
	t.Cleanup(webhook.Close)
	n := served.Start(t, served.Options{Weir: weirBinary})
	if out, err := n.Command("settings", "set", "alerts.to="+webhook.URL+"/secret-topic").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p := chromium.Visit(t, n.LoginLink())
	p.Shows("Logged in as")
	p.Click("Settings")
	p.Click("Send a test")
	p.Shows("The test was sent")
	p.Hides("secret-topic")
	p.Screenshots("test")
	p.Accessible()
	if body := <-bodies; !strings.Contains(body, `"test":true`) {
		t.Errorf("the webhook has got %s", body)
	}
}
