package edge

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/live"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// governed returns a running edge, and a function that puts a policy in force.
func governed(t *testing.T, o Options, origin web.Handler) (*Edge, func(QualityPolicy)) {
	var policy atomic.Pointer[QualityPolicy]
	policy.Store(&QualityPolicy{Auto: true})
	o.Quality, o.Audience = func() QualityPolicy { return *policy.Load() }, audience.New(audience.Options{})
	e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, o, origin)
	go func() { _ = e.Run(t.Context()) }()
	return e, func(p QualityPolicy) {
		policy.Store(&p)
		wait(governEvery)
	}
}

func capNews() QualityPolicy { return QualityPolicy{Caps: map[string]int{"news": 100}} }

// withChunks adds endless MPEG-TS of hd in H.264 and of sd in a format. A chunk is the first letter of its rendition.
func withChunks(next web.Handler, lowFormat string) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		name := req.Path[strings.LastIndexByte(req.Path, '/')+1:]
		if name == progressive.StreamOffer {
			const offer = `[{"path":"/live/news/hd/weir-0-0.ts","height":1080,"live":true},{"path":"/live/news/sd/weir-0-0.ts","height":360,"live":true}]`
			return web.NewResponse(http.StatusOK, web.String(offer), "Content-Type", progressive.OfferType, "Cache-Control", "max-age=1"), nil
		}
		n, at, ok := progressive.ParseChunk(name)
		if !ok {
			return next.Serve(ctx, req)
		}
		letter := strings.TrimPrefix(req.Path, "/live/news/")[:1]
		return web.NewResponse(http.StatusOK, web.String(letter), "Cache-Control", "max-age=600", progressive.KeyField, "0",
			progressive.NextField, progressive.ChunkName(n+1, at+180000), progressive.FormatField, map[string]string{"h": "h264", "s": lowFormat}[letter]), nil
	})
}

// tuneIn starts a stream, and returns a function that reads chunks two seconds apart. "!" stands for a cut.
func tuneIn(t *testing.T, e *Edge, link string, fields ...string) func(chunks int) string {
	return chunksOf(t, openStream(t, e, newRequest(http.MethodGet, link+"/live/news/index.ts", fields...)))
}

func openStream(t *testing.T, e *Edge, req *web.Request) *web.Response {
	resp, err := e.Serve(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(resp.Close)
	return resp
}

func chunksOf(t *testing.T, resp *web.Response) func(chunks int) string {
	r := web.NewReader(t.Context(), resp.Body, 0)
	return func(chunks int) string {
		got := make([]byte, chunks)
		for i := range got {
			wait(2 * time.Second)
			if _, err := io.ReadFull(r, got[i:i+1]); err != nil {
				return string(got[:i]) + "!"
			}
		}
		return string(got)
	}
}

// New viewers get the lowest rendition, running ones keep theirs, and no cache keeps the cap after it is lifted.
func TestACapLowersPlaylistsAndRefusesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		s.putTS("/live/news/", "/index.m3u8", "/", "")
		s.putTS("/live/sport/", "/index.m3u8", "/", "")
		s.air(10)
		e, set := governed(t, Options{}, s)
		f := func(path string, lowered bool, header ...string) {
			t.Helper()
			g := ask(t, e, newRequest(http.MethodGet, path, header...))
			if !strings.Contains(g.text, "sd/") || strings.Contains(g.text, "hd/") == lowered || (g.Get("Cache-Control") == "private, no-store") != lowered {
				t.Errorf("%s: %d, %s\n%s", path, g.Status, g.Get("Cache-Control"), g.text)
			}
		}
		play := func(player, segment string) {
			t.Helper()
			want(t, segment, ask(t, e, newRequest(http.MethodGet, "/live/news/"+segment, "User-Agent", player)).Status, 200)
		}
		play("early", "hd/1-9.m4s")
		set(capNews())
		for range 2 { // a miss and a hit
			f("/live/news/index.m3u8", true)
			f("/live/news/ts.m3u8", true)
			f(newsMPD, true)
		}
		f("/live/sport/index.m3u8", false)
		f("/live/news/index.m3u8", false, "CDN-Loop", "outer; node=e9")
		f(newsMPD, false, "User-Agent", "early")
		play("early", "hd/ts.m3u8")
		play("early", "hd/weir-ts-2.ts")
		f(newsMPD, true, "User-Agent", "late")
		play("late", "sd/1-9.m4s")

		set(QualityPolicy{})
		f("/live/news/index.m3u8", false)
		f(newsMPD, false)
		f(newsMPD, true, "User-Agent", "late")
	})
}

func TestEndlessMPEGTSFollowsTheBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		usage := func() Usage { // 85 % for 20 s
			return Usage{Sent: 85 * min(time.Since(began), 20*time.Second).Milliseconds(), MaxRate: 100_000}
		}
		e, _ := governed(t, Options{Usage: usage}, withChunks(newStudio(), "h264"))
		read := tuneIn(t, e, "")
		want(t, "a running stream", read(4), "hsss")
		want(t, "a new stream", tuneIn(t, e, "")(1), "s")
		want(t, "steps", e.shared.placement.Governor.Steps(), 1.0)
		want(t, "warnings", len(e.QualityWarnings()), 1)
		read(35)
		want(t, "after the surge", read(2), "hh")
		want(t, "warnings after it", len(e.QualityWarnings()), 0)
	})
}

// Android sets its decoder up for the first picture of a stream, and would drop larger frames.
func TestEndlessMPEGTSRisesAboveItsFirstSizeOnlyInPlayersThatFollow(t *testing.T) {
	for player, chunks := range map[string]string{"libmpv": "shh", "VLC/3.0.21 LibVLC/3.0.21": "shh",
		"Dalvik/2.1.0 (Linux; U; Android 11)": "sss", "Lavf/57.71.100": "sss", "": "sss"} {
		synctest.Test(t, func(t *testing.T) {
			e, set := governed(t, Options{}, withChunks(newStudio(), "h264"))
			set(capNews())
			read := tuneIn(t, e, "", "User-Agent", player)
			set(QualityPolicy{})
			want(t, player, read(3), chunks)
		})
	}
}

// Only a stream that the subscriber may not have any more, and that cannot switch, is cut.
func TestEndlessMPEGTSFollowsTheLimitOfItsSubscriber(t *testing.T) {
	f := func(lowFormat string, p QualityPolicy, height int, chunks string) {
		synctest.Test(t, func(t *testing.T) {
			r := newRegister(t)
			e, set := governed(t, Options{Subscribers: r.Copy}, withChunks(newStudio(), lowFormat))
			read := tuneIn(t, e, r.put(subscriber.Subscriber{Name: "ann"})[0])
			set(p)
			r.put(subscriber.Subscriber{Name: "ann", MaxHeight: height})
			want(t, fmt.Sprint(lowFormat, p, height), read(12), chunks)
		})
	}
	f("h264", QualityPolicy{}, 720, "hsssssssssss")
	f("h264", QualityPolicy{}, 1080, "hhhhhhhhhhhh")
	f("h264", QualityPolicy{}, 100, "h!")
	f("hevc", QualityPolicy{}, 720, "hhhhhhhhh!")
	f("hevc", capNews(), 0, "hhhhhhhhhhhh")
}

func TestHLSInMPEGTSIsRedirectedBelowANewLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, s := newRegister(t), newStudio()
		s.putTS("/live/news/", "/index.m3u8", "/", "")
		e, _ := governed(t, Options{Subscribers: r.Copy}, withChunks(s, "h264"))
		high := r.put(subscriber.Subscriber{Name: "ann"})[0] + "/live/news/hd/"
		want(t, "before", get(t, e, high+"weir-ts-2.ts").Status, 200)
		r.put(subscriber.Subscriber{Name: "ann", MaxHeight: 720})
		for _, file := range []string{"ts.m3u8", "weir-ts-2.ts"} {
			want(t, file, get(t, e, high+file).Get("Location"), "../sd/"+file)
		}
		want(t, "fragmented MP4", get(t, e, high+"index.m3u8").Status, 403)
		wait(time.Minute)
		want(t, "after they have stopped", get(t, e, high+"ts.m3u8").Status, 403)
	})
}
