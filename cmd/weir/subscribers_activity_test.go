package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"weir/internal/protocol/api"
)

func TestActivityIsPrintedAsTextThatCannotSteerATerminal(t *testing.T) {
	event := api.SubscriberEvent{At: time.Now().Add(-time.Hour), Until: time.Now(), Kind: "catch_up", Title: "News\x1b[2J", Device: "tv\nforged", Edge: "edge1"}
	playback := api.SubscriberPlayback{SubscriberEvent: event, Country: "NZ", Network: "v4-3fa2-91c0", Overdue: true, Reports: true, StartSeconds: 0.9, Stalls: 2, StalledSeconds: 3.5}
	a := &api.SubscriberActivity{Kept: true, Playbacks: []api.SubscriberPlayback{playback, playback},
		Refusals: []api.SubscriberRefusal{{SubscriberEvent: event, Count: 3, Reason: "territory", Explanation: "Not there."}}}
	var out bytes.Buffer
	if err := printActivity(env{out: &out, err: &out}, a, 1); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"News\x1b[2J" (catch-up)`, `"tv\nforged"`, "NZ v4-3fa2-91c0", "1h 0m or more", "0.9s", "2 (3.5s)", "1 of 2 playbacks", "territory: Not there."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %s in:\n%s", want, &out)
		}
	}
}

func TestSharedAccountsArePrintedWithTheirEvidence(t *testing.T) {
	var out bytes.Buffer
	list := &api.SharedAccounts{Total: 3, Warnings: []string{"no countries"}, Accounts: []api.SharedAccount{
		{Name: "eve", State: "active", Streams: 2, Score: 310, Likely: true, Evidence: []string{"One.", "Two."}},
		{Name: "bob", State: "suspended", Score: 1, Evidence: []string{"Three."}}}}
	const want = `warning: no countries
eve: likely shared, score 310 (active, streams: 2)
  One.
  Two.

bob: weak evidence, score 1 (suspended, streams: no limit)
  Three.
These are 2 of 3. For more, raise --limit.
`
	if err := printSharedAccounts(env{out: &out, err: &out}, list); err != nil || out.String() != want {
		t.Error(err, out.String())
	}
}
