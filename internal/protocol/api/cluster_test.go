package api

import (
	"strings"
	"testing"
	"time"
)

// Scripts restart one edge after the other, and wait for this one to find nothing wrong. An edge that
// died or was drained holds them up for as long as it may come back, and not for a day.
func TestACheckDoesNotWaitForWhoIsGone(t *testing.T) {
	f := func(state string, gone time.Duration, want string) {
		t.Helper()
		c := Cluster{Node: "e1", Ready: true, Agree: Agreed, Members: []Member{{Name: "e1", Self: true, State: "alive"}, {Name: "e2", State: state, Gone: Seconds(gone)}}}
		err := c.Check()
		if (err != nil) != (want != "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s for %v: %v, want %q", state, gone, err, want)
		}
	}
	f("alive", 0, "")
	f("lost", time.Minute, "member e2 is lost")
	f("lost", 6*time.Minute, "")
	f("draining", time.Minute, "member e2 is draining")
	f("draining", 24*time.Hour, "")
	f("lost", 0, "member e2 is lost")
	f("unroutable", 0, "member e2 is unroutable")
}
