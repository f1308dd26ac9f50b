package reports

import (
	"testing"
	"testing/synctest"
	"time"
)

// A CDN has the pull key, and must not keep a dead machine from being missed.
func TestOnlyTheReportsOfMembersShowThatTheyAreThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := startNode(t, "peer", Options{})
		origin := startNode(t, "origin", polling("peer", peer))
		startNode(t, "edge", posting(origin, "shared"))
		startNode(t, "cdn", posting(origin, "pull"))
		time.Sleep(2 * interval)
		peer.dead.Store(true)
		died := time.Now()
		time.Sleep(interval)
		heard := origin.Heard()
		if len(heard) != 2 || !heard["edge"].After(died) || heard["peer"].IsZero() || heard["peer"].After(died) {
			t.Error(heard)
		}
	})
}
