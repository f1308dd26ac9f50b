package edge

import (
	"testing"
	"time"

	"weir/edge/internal/request"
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

// An origin pauses for long enough to count as silent. What the standby lacks still comes from it, for
// requests that were waiting and for those that begin then.
func TestAPausedOriginIsAskedForWhatTheStandbyLacks(t *testing.T) {
	for _, targets := range [][2]string{{"/live/c/r0/a-100.m4s", "/live/c/r0/a-99.m4s"}, {standbyList, "/live/c/r1/index.m3u8"}} {
		withStandby(t, lacksChannel, func(w *pairWorld) {
			wait(1100 * time.Millisecond)
			w.one.change(func() { w.one.paused = time.Now().Add(1500 * time.Millisecond) })
			waiting := parks(w.T, w.e, targets[0])
			wait(1400 * time.Millisecond)
			parks(w.T, w.e, targets[1]).got(200)
			waiting.got(200)
		})
	}
}

// An origin that fell silent counts as healthy again when it responds, also without live viewers.
func TestAnyRequestFindsASilentOriginBack(t *testing.T) {
	withStandby(t, func(*twin) {}, func(w *pairWorld) {
		w.one.change(func() { w.one.mute = true })
		get(w.T, w.e, "/live/c/r0/a-100.m4s")
		wait(20 * time.Second)
		w.one.change(func() { w.one.mute = false })
		w.one.count("")
		get(w.T, w.e, "/vod/film/v/a-100.m4s")
		wait(time.Second)
		get(w.T, w.e, "/vod/film/v/index.m3u8")
		want(w.T, "requests to the first origin", w.one.count(""), 1)
	})
}

// One encoder feeds two origins that are no pair, and stalls. The standby's higher numbers answer any
// blocking request at once, but the channel moves only if it has later media and has not ended.
func TestAStandbyWithHigherNumbersNeedsNewerMedia(t *testing.T) {
	f := func(name string, ended bool, ahead time.Duration, parts int, publishing string) {
		t.Run(name, func(t *testing.T) {
			withStandby(t, func(two *twin) {
				two.next, two.late = two.next+1000, ahead-2000*time.Second
				two.epochs, two.name, two.ended = map[int]string{0: "b"}, "b", ended
			}, func(w *pairWorld) {
				held := parks(w.T, w.e, standbyNext, "Accept-Encoding", "gzip")
				wait(time.Second)
				w.air(parts, w.two)
				<-held.c
				var g got
				for range 3 {
					g = get(w.T, w.e, standbyList)
					wait(2100 * time.Millisecond)
				}
				want(w.T, "publishing", g.Get(request.PublishingField), publishing)
				want(w.T, "hedges won", counted(w.e, "weir_edge_hedges_total", "won"), min(parts, 1))
			})
		})
	}
	f("the same media", false, 40*time.Millisecond, 0, "a")
	f("ended", true, time.Minute, 0, "a")
	f("goes on", false, 0, 2, "b")
}

// The standby's numbers are far lower, and will not reach the request. The viewer learns that at once,
// and reloads without directives. Numbers that are a little behind are waited for.
func TestOnlyAnOverlappingWindowIsWaitedFor(t *testing.T) {
	f := func(next, status int, most time.Duration) {
		withStandby(t, func(two *twin) { two.next = next }, func(w *pairWorld) {
			w.one.change(func() { w.one.down = true })
			held, took := parks(w.T, w.e, standbyNext), time.Duration(0)
			for ; len(held.c) == 0; took += 500 * time.Millisecond {
				w.air(1, w.two)
			}
			held.got(status)
			if took > most {
				w.Errorf("with the standby at %d the answer took %v, want at most %v", next, took, most)
			}
		})
	}
	f(20, 503, 0)
	f(99, 200, 5*time.Second)
}

// The follower is cut off, and the channel moves to the leader. Then the follower publishes alone, and
// answers a request that it has held all the time. Viewers stay with the leader.
func TestALateAnswerOfTheFormerOriginIsNotShown(t *testing.T) {
	withPair(t, 1, func(w *pairWorld) {
		held := parks(w.T, w.e, standbyList+"?_HLS_msn=101")
		w.air(2, w.two)
		wait(100 * time.Millisecond)
		w.one.lead("b")
		w.one.change(func() { w.one.next, w.one.parts = 103, 1 })
		w.air(8, w.one, w.two)
		want(w.T, "publishing", held.got(200).Get(request.PublishingField), "a")
		w.all("aaaaaaaa", 900*time.Millisecond)
		want(w.T, "stitched", counted(w.e, "weir_edge_stitched_total"), 0)
	})
}

// A player without parts reloads once a target duration, so the edge sees no growth in between. In a split it stays
// with an origin that is a little slower than the other.
func TestSeldomReloadsAreNoStall(t *testing.T) {
	withPair(t, 0, func(w *pairWorld) {
		get(w.T, w.e, "/live/c/r0/index.m3u8")
		w.two.lead("b")
		for range 20 {
			w.air(4, w.one, w.two)
			wait(20 * time.Millisecond)
			w.one.change(func() { w.one.paused = time.Now().Add(130 * time.Millisecond) })
			get(w.T, w.e, "/live/c/r0/index.m3u8")
		}
		want(w.T, "stitched", counted(w.e, "weir_edge_stitched_total"), 0)
	})
}
