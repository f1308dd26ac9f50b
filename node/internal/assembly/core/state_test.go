package core

import (
	"strings"
	"testing"

	"weir/node/operations/admin"
)

// An edge that has given up waiting for its origins is up, but gets no viewers whom it would refuse.
func TestAnEdgeWithoutSubscribersStaysUnready(t *testing.T) {
	lacks := true
	s := State{LacksSubscribers: func() bool { return lacks }}
	s.SetReady()
	if got := s.status(admin.Status{}); s.Ready() || s.Draining() || got.State != "starting" {
		t.Errorf("without subscribers: %+v", got)
	}
	s.SetDrained(true)
	if !s.Draining() {
		t.Error("it cannot be drained")
	}
	s.SetDrained(false)
	lacks = false
	if !s.Ready() {
		t.Error("it is not ready with subscribers")
	}
}

func TestReadinessWaitsForTheCatchUpAlone(t *testing.T) {
	var s State
	var caughtUp bool
	s.CaughtUp.Store(new(func() bool { return caughtUp }))
	s.SetReady()
	if got := s.status(admin.Status{}); s.Ready() || s.Draining() || len(got.Reasons) != 1 || !strings.Contains(got.Reasons[0], "catching up") {
		t.Errorf("while it catches up: %+v", got)
	}
	caughtUp = true
	if !s.Ready() {
		t.Error("it is not ready after it has caught up")
	}
}
