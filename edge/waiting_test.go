package edge

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/internal/protocol/contentkey"
	"weir/internal/transport/web"
)

// retryFor has a hundred viewers a second request a path, and checks the status that they receive.
func retryFor(t *testing.T, e *Edge, d time.Duration, path string, status int) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if g := get(t, e, path); g.Status != status {
			t.Fatalf("%s: %d %s, want %d", path, g.Status, g.text, status)
		}
	}
}

// The feed of a match is late, and its whole audience asks again and again.
func TestViewersWhoWaitForAFeedShareTheOriginsRefusal(t *testing.T) {
	for _, file := range []string{"index.m3u8", "steady.m3u8", "ts.m3u8", "index.mpd", "index.ts"} {
		synctest.Test(t, func(t *testing.T) {
			origin := &fake{answer: answering(404, "no_such_channel: it is not on air\n", "Cache-Control", "max-age=1")}
			e := awareEdge(t, live.PlaylistsOptions{}, Options{}, origin)
			retryFor(t, e, 10*time.Second, "/live/match/"+file, 404)
			if n := origin.count(); n < 5 || n > 25 { // endless MPEG-TS requests its offer too
				t.Errorf("%s: 1,000 requests of viewers have caused %d at the origin", file, n)
			}
		})
	}
}

// When a pair's leader dies, all viewers of DASH request the segment that it had open. The other origin may yet have it.
func TestViewersShareTheResponseForAnAbandonedSegmentOnlyWhileTheyWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const path = "/live/match/v/seg13.m4s"
		origin := &fake{answer: func(context.Context, *web.Request) (*web.Response, error) {
			time.Sleep(10 * time.Millisecond)
			return web.NewResponse(204, web.Bytes(nil), "Cache-Control", "max-age=0"), nil
		}}
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, origin)
		for _, g := range crowd(e, 500, func(int) *web.Request { return newRequest("GET", path) }) {
			want(t, "the status", g.Status, 204)
		}
		want(t, "requests to the origin", origin.count(), 1)
		origin.answer = answering(200, "whole")
		want(t, "the next response", get(t, e, path).text, "whole")
	})
}

// Keys are not in the cache, which spares a failing origin for all else.
func TestViewersShareTheFailureOfAKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		origin := &fake{answer: answering(404, "no key")}
		e := newEdge(t, Options{PublicKeys: true}, origin)
		path := "/live/news/" + keyName(contentkey.All)
		retryFor(t, e, 10*time.Second, path, 404)
		if n := origin.count(); n < 10 || n > 21 {
			t.Errorf("1,000 requests of viewers have caused %d at the origin", n)
		}
		origin.answer = keysOfNews
		time.Sleep(keyFailureLife)
		want(t, "the key once the origin has it", get(t, e, path).text, newsKey)
	})
}
