package edge

import (
	"testing"
)

const (
	standbyList = "/live/c/r0/index.m3u8"
	standbyNext = standbyList + "?_HLS_msn=101&_HLS_part=1"
)

// withStandby runs a test after the edge has shown the playlist of the first origin, and change has made
// a standby of the second.
func withStandby(t *testing.T, change func(two *twin), test func(w *pairWorld)) {
	t.Helper()
	withPair(t, 0, func(w *pairWorld) {
		get(w.T, w.e, standbyList)
		w.two.change(func() { change(w.two) })
		test(w)
	})
}

func lacksChannel(two *twin) { two.lacks = true }

// The encoder stalls, and the standby does not have the channel. Players retry after a 503, and give up
// after a 404.
func TestAStandbys404DoesNotAnswerAHeldRequest(t *testing.T) {
	withStandby(t, lacksChannel, func(w *pairWorld) {
		want(w.T, "status", get(w.T, w.e, standbyNext).Status, 503)
		want(w.T, "hedges won", counted(w.e, "weir_edge_hedges_total", "won"), 0)
	})
}
