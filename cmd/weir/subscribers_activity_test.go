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
	playback := api.SubscriberPlayback{SubscriberEvent: event, Overdue: true, Reports: true, StartSeconds: 0.9, Stalls: 2, StalledSeconds: 3.5}
	a := &api.SubscriberActivity{Kept: true, Playbacks: []api.SubscriberPlayback{playback, playback},
		Refusals: []api.SubscriberRefusal{{SubscriberEvent: event, Count: 3, Reason: "territory", Explanation: "Not there."}}}
	var out bytes.Buffer
	if err := printActivity(env{out: &out, err: &out}, a, 1); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"News\x1b[2J" (catch-up)`, `"tv\nforged"`, "1h 0m or more", "0.9s", "2 (3.5s)", "1 of 2 playbacks", "territory: Not there."} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %s in:\n%s", want, &out)
		}
	}
}
