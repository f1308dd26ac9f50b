package gossiplog

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Gossip's own lines reach the log by their weight, and a storm of them does
// not fill a disk.
func TestGossipLogIsLevelledAndThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelInfo}))
		w := &Writer{Log: log}
		for range 50 {
			fmt.Fprintf(w, "[DEBUG] memberlist: chatter\n")
		}
		for range 50 {
			fmt.Fprintf(w, "[WARN] memberlist: something odd\n")
		}
		for i := range 50 {
			fmt.Fprintf(w, "[WARN] memberlist: no answer from e%d\n", i)
		}
		if s := out.String(); strings.Count(s, `level=INFO msg="gossip: something odd"`) != 1 || strings.Count(s, "\n") != 5 || strings.Contains(s, "chatter") {
			t.Errorf("log:\n%s", s)
		}
		out.Reset()
		time.Sleep(lineEvery)
		fmt.Fprintf(w, "[WARN] memberlist: something odd\n")
		fmt.Fprintf(w, "[ERR] memberlist: broken\n")
		fmt.Fprintf(w, "no level\n")
		if s := out.String(); !strings.Contains(s, "suppressed=49") || !strings.Contains(s, `level=WARN msg="gossip: broken"`) || strings.Contains(s, "no level") {
			t.Errorf("log:\n%s", s)
		}
	})
}

// An overloaded member that is slow to send is not reported as one of another cluster.
func TestATimeoutIsNoRefusal(t *testing.T) {
	const prefix = "failed to receive and remove the stream label header: "
	for _, cause := range []string{"i/o timeout", "read: connection reset by peer"} {
		if why, ok := RefusalIn(prefix + "read tcp 10.0.0.1:7946->10.0.0.2:40000: " + cause + " from=10.0.0.2:40000"); ok {
			t.Errorf("%s: %s", cause, Refusals[why].say)
		}
	}
	if why, ok := RefusalIn(prefix + "label header cannot be empty when present"); !ok || why != otherLabel {
		t.Error("an empty label is not refused")
	}
}
