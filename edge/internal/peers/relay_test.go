package peers

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// A peer that asks for the rest of a body is answered when no body for its key arrives from a peer any more.
func TestRelayedBodiesWaitsForTheLastBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r relayedBodies
		if !r.waitUntilDone(context.Background(), "k", 0) {
			t.Error("a relay that never was is not over")
		}
		r.add("k")
		r.add("k")
		time.AfterFunc(time.Second, func() { r.remove("k") })
		if r.waitUntilDone(context.Background(), "k", 2*time.Second) {
			t.Error("over with one left")
		}
		time.AfterFunc(time.Second, func() { r.remove("k") })
		start := time.Now()
		if !r.waitUntilDone(context.Background(), "k", 2*time.Second) || time.Since(start) != time.Second {
			t.Errorf("over after %v", time.Since(start))
		}
		if len(r.byKey) != 0 {
			t.Error("it is remembered for ever")
		}
	})
}
