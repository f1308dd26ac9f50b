package bench

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// A viewer whose first segment cannot be had never played: the swarm's figure neither counts
// it nor falls below zero.
func TestAViewerThatNeverStartedIsNotCounted(t *testing.T) {
	answers := map[string]string{
		"/live/c/index.m3u8":   "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nv/index.m3u8\n",
		"/live/c/v/index.m3u8": "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:7\n#EXTINF:2,\na.ts\n#EXT-X-ENDLIST\n",
	}
	edge := web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		if text, ok := answers[req.Path]; ok {
			return web.Text(200, text), nil
		}
		return web.Text(404, ""), nil
	})
	play := func() (playing int64, started int, err error) {
		var stats Stats
		v, err := NewViewer(ViewerOptions{Edges: []web.Handler{edge}, Path: "/live/c/index.m3u8", Stats: &stats})
		if err != nil {
			t.Fatal(err)
		}
		err = v.Play(t.Context())
		return stats.Report().Playing, len(stats.startups), err
	}
	if playing, started, err := play(); err == nil || playing != 0 || started != 0 {
		t.Errorf("without its segment: %v, playing %d, started %d", err, playing, started)
	}
	answers["/live/c/v/a.ts"] = "media"
	if playing, started, err := play(); err != nil || playing != 0 || started != 1 {
		t.Errorf("with it: %v, playing %d, started %d", err, playing, started)
	}
}

// A viewer of a dead edge who asks elsewhere once gets on after a quarter of a second; who does
// not is lost, and so is one whose second edge is dead too.
func TestAViewerTriesAsOftenAsItIsTold(t *testing.T) {
	dead := web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return nil, web.Errorf(502, "refused")
	})
	live := web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		return web.Text(200, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nv/index.m3u8\n"), nil
	})
	f := func(tries int, edges []web.Handler, fails int64, waited time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			var stats Stats
			v, err := NewViewer(ViewerOptions{Edges: edges, Path: "/live/c/index.m3u8", Stats: &stats, Tries: tries})
			if err != nil {
				t.Fatal(err)
			}
			_, err = v.fetch(t.Context(), "/live/c/index.m3u8", "multivariant", maxPlaylist)
			r := stats.Report()
			if failed := r.Failures["multivariant 502"]; failed != fails || (err == nil) != (waited >= 0) || err == nil && r.Waited != waited {
				t.Errorf("%d tries failed, waited %v: %v; want %d and %v", failed, r.Waited, err, fails, waited)
			}
		})
	}
	f(1, []web.Handler{dead, live}, 1, -1)
	f(2, []web.Handler{dead, live}, 1, patience)
	f(2, []web.Handler{dead, dead, live}, 2, -1)
	f(0, []web.Handler{dead, dead, live}, 2, 2*patience)
}

// A buffer knows how long playback stood still, which is longer than until the next segment
// came: it begins again with half of what it began with.
func TestABufferKnowsHowLongItStood(t *testing.T) {
	const s = time.Second
	var b buffer
	at := time.Now()
	f := func(after time.Duration, stalled bool, stood time.Duration) {
		t.Helper()
		at = at.Add(after)
		if gotStalled, gotStood := b.add(at, 2*s, 2*s); gotStalled != stalled || gotStood != stood {
			t.Errorf("%v, %v; want %v, %v", gotStalled, gotStood, stalled, stood)
		}
	}
	f(0, false, 0)
	f(0, false, 0)
	f(0, false, 0)       // begins with 6 s
	f(7*s, true, 0)      // empty since 1 s
	f(s/2, false, 3*s/2) // 4 s are there, 3 s are enough
	f(4*s, false, 0)
}

// A viewer whose channel falls silent has stood still, also if nothing ever comes again; one whose
// channel has ended has not.
func TestAnEndOfAllPicturesIsAStall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, ended := range []bool{false, true} {
			text := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:1\n" + strings.Repeat("#EXTINF:2,\ns.ts\n", 4)
			if ended {
				text += "#EXT-X-ENDLIST\n"
			}
			var stats Stats
			v, err := NewViewer(ViewerOptions{Path: "/m.m3u8", Stats: &stats, Edges: []web.Handler{web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
				switch req.Path {
				case "/m.m3u8":
					return web.NewResponse(200, web.String("#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nl.m3u8\n")), nil
				case "/l.m3u8":
					return web.NewResponse(200, web.String(text)), nil
				}
				return web.NewResponse(200, web.String("media")), nil
			})}})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			if err := v.Play(ctx); err != nil {
				t.Fatal(err)
			}
			cancel()
			if r := stats.Report(); r.Started != 1 || ended != (r.Stalls == 0) || !ended && r.Stood < 10*time.Second {
				t.Errorf("ended %v: %v, stood for %v", ended, r, r.Stood)
			}
		}
	})
}
