package edge

import (
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// A player of low latency starts as far behind live as its first playlist is old.
func TestAPlaylistWithPartsStaysYoungAcrossTwoEdges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := newTower(20, 0)
		s := splitOf(t, Options{}, one(origin), one(origin))
		s.heal("e2")
		const step, steps = 50 * time.Millisecond, 11 // of a part, so that each comes at another age of the cached playlist
		const parts = 40
		for part := range parts {
			origin.air()
			for range steps - 1 {
				for _, e := range s.edges {
					crowd(e, 20, func(int) *web.Request { return newRequest("GET", plainList) })
				}
				wait(step)
			}
			for i, e := range s.edges {
				if get(t, e, plainList).text != origin.text(false) {
					t.Fatalf("edge %d lacks part %d after %v", i+1, part, (steps-1)*step)
				}
			}
			wait(step)
		}
		seconds := (parts * steps * step).Seconds()
		want(t, "the origin's requests in a second", float64(origin.count(plainList))/seconds, 4.0)
	})
}

// For viewers of whole segments, an edge fetches only one version of each segment.
func TestAVersionIsTheNewestUntilTheNextPartIsDue(t *testing.T) {
	onAir(t, func(t *testing.T, origin *tower, e *Edge) {
		get(t, e, up(20, 1))
		wait(450 * time.Millisecond)
		says(t, e, plainList, 200, origin.text(false))
		want(t, "the origin's requests", origin.count(plainList), 0)
		wait(50 * time.Millisecond)
		origin.air()
		says(t, e, plainList, 200, origin.text(false))
	})
}

func TestAVersionWithPartsIsCachedForAsLongAsAnyVersion(t *testing.T) {
	onAir(t, func(t *testing.T, origin *tower, e *Edge) {
		for range 3 {
			says(t, e, up(20, 1), 200, origin.text(false))
			wait(time.Second)
		}
		want(t, "the origin's requests", origin.count(up(20, 1)), 1)
	})
}
