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

	"weir/edge/internal/live"
	"weir/internal/protocol/presence"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/streams"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/token"
)

// Other packagers have segments of these names, and some servers respond to every path.
func TestTheFilesOfOtherOriginsKeepTheirNames(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusForbidden, http.StatusNotFound} {
		e := newEdge(t, Options{}, web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			if strings.HasSuffix(req.Path, ".json") {
				return web.Text(status, "[]"), nil
			}
			return web.NewResponse(http.StatusOK, web.String(req.Path), "Cache-Control", "max-age=60"), nil
		}))
		for _, path := range []string{"/vod/sintel/index.ts", "/vod/sintel/hd/video.mp4", "/live/news/index.ts"} {
			if body, got, err := web.Fetch(t.Context(), e, newRequest(http.MethodGet, path), 100); string(body) != path {
				t.Errorf("%s, where others are %d: %d %q, %v", path, status, got, body, err)
			}
		}
	}
}

// However many viewers a cluster has, the origin sends the offer and each chunk once.
func TestViewersOfAClusterShareTheChunks(t *testing.T) {
	var requests atomic.Int32
	origin := web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		requests.Add(1)
		n, _, isChunk := progressive.ParseChunk(strings.TrimPrefix(req.Path, "/vod/sintel/hd/"))
		if !isChunk {
			return web.NewResponse(http.StatusOK, web.String(`[{"path":"/vod/sintel/hd/weir-0-0.ts","end":5}]`), "Content-Type", progressive.OfferType, "Cache-Control", "max-age=600"), nil
		}
		return web.NewResponse(http.StatusOK, web.String(string(rune('a'+n))), "Cache-Control", "max-age=600",
			progressive.NextField, progressive.ChunkName(n+1, int64(n+1)), progressive.KeyField, "0"), nil
	})
	var owner string
	edges, _ := cluster(t, 3, func(string, string) string { return owner }, Options{}, origin)
	owner = edges[0].opts.Node
	var viewers []*web.Response
	for i := range 60 {
		resp, err := edges[i%3].Serve(t.Context(), newRequest(http.MethodGet, "/vod/sintel/index.ts"))
		if err != nil {
			t.Fatal(err)
		}
		viewers = append(viewers, resp)
	}
	for _, resp := range viewers {
		got, err := io.ReadAll(web.NewReader(t.Context(), resp.Body, 0))
		resp.Close()
		if string(got) != "abcde" || err != nil {
			t.Fatalf("%q, %v", got, err)
		}
	}
	if n := requests.Load(); n != 6 {
		t.Errorf("the origin has received %d requests", n)
	}
}

func TestAViewerGetsTheBestFileThatTheirTokenAllows(t *testing.T) {
	tokens, _, sign := signerOf(t)
	e := newEdge(t, Options{Tokens: tokens}, web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		if strings.HasSuffix(req.Path, progressive.FileOffer) {
			return web.NewResponse(http.StatusOK, web.String(`[{"path":"/vod/sintel/hd/weir-whole.mp4","height":720,"bitrate":3000000},
				{"path":"/vod/sintel/sd/weir-whole.mp4","height":360,"bitrate":900000}]`), "Content-Type", progressive.OfferType), nil
		}
		return web.NewResponse(http.StatusOK, web.String(req.Path), "Cache-Control", "max-age=600"), nil
	}))
	for most, want := range map[token.Quality]string{{}: "/hd/", {Height: 480}: "/sd/", {Bitrate: 2_000_000}: "/sd/", {Bitrate: 500_000}: ""} {
		link := "/t/" + sign(token.Claims{Paths: []string{"/vod/"}, Expires: time.Now().Add(time.Hour), Most: most})
		body, status, _ := web.Fetch(t.Context(), e, newRequest(http.MethodGet, link+"/vod/sintel/video.mp4"), 100)
		if !strings.Contains(string(body), want) || (status == http.StatusForbidden) != (want == "") {
			t.Errorf("%+v: %d %q", most, status, body)
		}
		if _, status, _ := web.Fetch(t.Context(), e, newRequest(http.MethodGet, link+"/vod/sintel/hd/weir-whole.mp4"), 100); status != http.StatusForbidden {
			t.Errorf("%+v: the file of the best variant is %d", most, status)
		}
	}
}

func TestTheRefusalOfAnEncryptedTitleReachesItsViewers(t *testing.T) {
	e := newEdge(t, Options{}, web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		if strings.HasSuffix(req.Path, ".json") {
			return web.Text(http.StatusForbidden, "encrypted: play index.m3u8"), nil
		}
		return web.Text(http.StatusNotFound, "no_such_rendition"), nil
	}))
	for _, path := range []string{"/live/news/index.ts", "/live/news" + evening + "/index.ts", "/vod/final/video.mp4"} {
		if got := get(t, e, path); got.Status != http.StatusForbidden || got.text != "encrypted: play index.m3u8" {
			t.Errorf("%s: %d %q", path, got.Status, got.text)
		}
	}
}

const evening = "/@20261125T201500Z-20261125T220000Z"

// catchUp returns an origin that offers each span as a file, and responds to that with a status.
func catchUp(status int) web.Handler {
	return web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		name := req.Path[strings.LastIndexByte(req.Path, '/')+1:]
		dir := strings.TrimSuffix(req.Path, name)
		switch {
		case name == progressive.StreamOffer:
			offer := fmt.Sprintf(`[{"path":"%[1]shd/weir-0-0.ts","end":1,"whole":"%[1]shd/weir-whole.mp4"}]`, dir)
			return web.NewResponse(http.StatusOK, web.String(offer), "Content-Type", progressive.OfferType), nil
		case name == progressive.Whole:
			return web.Select(req, web.NewResponse(status, web.String("the file"), "Cache-Control", "max-age=600", "ETag", `"1"`)), nil
		}
		return web.NewResponse(http.StatusOK, web.String("the stream"), progressive.NextField, progressive.ChunkName(1, 1), progressive.KeyField, "0"), nil
	})
}

func TestCatchUpHasRangesUnlessTheOriginLacksItsFile(t *testing.T) {
	for status, want := range map[int]string{http.StatusOK: "206 file", http.StatusUnprocessableEntity: "200 the stream"} {
		e := newEdge(t, Options{}, catchUp(status))
		got := ask(t, e, newRequest(http.MethodGet, "/live/news"+evening+"/index.ts", "Range", "bytes=4-"))
		if is := fmt.Sprint(got.Status, " ", got.text); is != want {
			t.Errorf("if the file is %d, a viewer gets %q, want %q", status, is, want)
		}
		if got := get(t, e, "/live/news"+evening+"/hd/weir-whole.mp4"); got.Status != http.StatusForbidden {
			t.Errorf("the file's own path is %d", got.Status)
		}
	}
}

// A player that reads catch-up in short ranges is a stream, and only one, however many of them are open while it seeks.
func TestTheRangesOfCatchUpAreOneStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		for second, refused := range map[string]bool{"news": false, "sport": true} {
			plays := streams.NewPlays(100, 1)
			e := newEdge(t, Options{Subscribers: r.Copy, Plays: plays}, catchUp(http.StatusOK))
			prefix := r.put(subscriber.Subscriber{Name: second, Streams: 1})[0]
			open, err := e.Serve(t.Context(), newRequest(http.MethodGet, prefix+"/live/"+second+evening+"/index.ts"))
			if err != nil {
				t.Fatal(err)
			}
			refusals := 0
			judging(plays, streams.NewJudge(100), 30, func() {
				if _, state := open.Body.View(0); state == web.Aborted {
					refusals++
				}
				if ask(t, e, newRequest(http.MethodGet, prefix+"/live/news"+evening+"/index.ts", "Range", "bytes=4-")).Status != http.StatusPartialContent {
					refusals++
				}
			})
			open.Close()
			if (refusals > 0) != refused {
				t.Errorf("%d refusals while news is read beside %s", refusals, second)
			}
		}
	})
}

// The estimate is too high for the first viewer and would admit the second.
func TestALimitOfTheBitRateWaitsForTheMeasuredOne(t *testing.T) {
	f := func(estimated, measured, want int) {
		t.Helper()
		var asked atomic.Bool
		tokens, _, sign := signerOf(t)
		e := newEdge(t, Options{Tokens: tokens}, web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
			rate := fmt.Sprint(measured)
			again := asked.Swap(true)
			if !again {
				rate = fmt.Sprint(estimated, `,"estimated":true`)
			}
			offer := `[{"path":"/live/news/hd/weir-0-0.ts","bitrate":` + rate + `}]`
			return web.NewResponse(http.StatusOK, web.String(offer), "Content-Type", progressive.OfferType, "Cache-Control", "no-store"), nil
		}))
		link := "/t/" + sign(token.Claims{Paths: []string{"/live/"}, Expires: time.Now().Add(time.Hour), Most: token.Quality{Bitrate: 2_000_000}})
		if _, status, err := web.Fetch(t.Context(), e, newRequest(http.MethodHead, link+"/live/news/index.ts"), 1000); status != want {
			t.Errorf("with %d bit/s: %d, %v", measured, status, err)
		}
	}
	f(5_000_000, 1_000_000, http.StatusOK)
	f(1_000_000, 5_000_000, http.StatusForbidden)
}

// The origin holds each request for 9 s, and the token is revoked during the second.
func TestARevocationEndsTheWaitForAChannel(t *testing.T) {
	for _, name := range []string{"index.m3u8", "index.ts"} {
		synctest.Test(t, func(t *testing.T) {
			key, revoked, tokens := revocable(t)
			e := newEdge(t, Options{Tokens: tokens}, web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
				time.Sleep(9 * time.Second)
				return web.NewResponse(http.StatusServiceUnavailable, web.String("opening"), web.OffAirField, presence.Opening, "Cache-Control", "no-store"), nil
			}))
			raw, err := token.Sign(key, token.Claims{Subject: "ann", Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
			if err != nil {
				t.Fatal(err)
			}
			at := time.Now().Add(10 * time.Second)
			time.AfterFunc(time.Until(at), func() {
				if _, err := revoked.Add(token.Revocation{By: token.BySubject, Value: "ann", Before: at, Until: at.Add(time.Hour), Made: at}, at); err != nil {
					t.Error(err)
				}
			})
			got := get(t, e, "/t/"+raw+"/live/news/"+name)
			if late := time.Since(at); !strings.HasPrefix(got.text, "token_revoked") || late > watchEvery {
				t.Errorf("%s: %d %q, %v after the revocation", name, got.Status, got.text, late)
			}
			time.Sleep(9 * time.Second) // the origin's last response
		})
	}
}

// A playlist of a channel that opens takes a GOP, and so does the measured bit rate.
func TestALimitedViewerWaitsOnlyIfTheEstimateDecides(t *testing.T) {
	for top, waits := range map[string]bool{`"height":720`: false, `"at_least":2000001`: false, `"at_least":2000000`: true} {
		synctest.Test(t, func(t *testing.T) {
			var requests atomic.Int32
			tokens, _, sign := signerOf(t)
			e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: tokens}, web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
				requests.Add(1)
				offer := `[{"path":"/live/news/hd/weir-0-0.ts","bitrate":3000000,"estimated":true,` + top + `}, {"path":"/live/news/sd/weir-0-0.ts"}]`
				return web.NewResponse(http.StatusOK, web.String(offer), "Content-Type", progressive.OfferType, "Cache-Control", "no-store"), nil
			}))
			link := "/t/" + sign(token.Claims{Paths: []string{"/"}, Expires: time.Now().Add(time.Hour), Most: token.Quality{Height: 480, Bitrate: 2_000_000}})
			got := ask(t, e, newRequest(http.MethodHead, link+"/live/news/index.ts"))
			if n := requests.Load(); got.Status != http.StatusOK || (n > 1) != waits {
				t.Errorf("with %s: %d after %d requests", top, got.Status, n)
			}
		})
	}
}

func TestALimitHoldsForTheIndexTSOfAnotherPackager(t *testing.T) {
	files := map[string]string{
		"/live/master.m3u8": "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=5000000\nhd/a.m3u8\n",
		"/live/hd/a.m3u8":   "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\nindex.ts\n#EXT-X-ENDLIST\n",
		"/live/hd/index.ts": "media",
	}
	for limit, want := range map[int64]int{1_000_000: http.StatusForbidden, 6_000_000: http.StatusOK} {
		synctest.Test(t, func(t *testing.T) {
			tokens, _, sign := signerOf(t)
			e := awareEdge(t, live.PlaylistsOptions{}, Options{Tokens: tokens}, web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
				if files[req.Path] == "" {
					return web.Text(http.StatusNotFound, "none"), nil
				}
				return web.NewResponse(http.StatusOK, web.String(files[req.Path]), "Cache-Control", "max-age=60"), nil
			}))
			link := "/t/" + sign(token.Claims{Paths: []string{"/"}, Expires: time.Now().Add(time.Hour), Most: token.Quality{Bitrate: limit}})
			if got := get(t, e, link+"/live/hd/index.ts"); got.Status != want {
				t.Errorf("with a limit of %d: %d", limit, got.Status)
			}
		})
	}
}

// The limit is 2 Mbit/s, and the origin has its first segment after 6 s.
func TestAStreamOnAnEstimateEndsUnlessThatIsConfirmed(t *testing.T) {
	const low, high, estimated = "1000000", "5000000", `,"estimated":true`
	f := func(before, after string, starts, ends time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			tokens, _, sign := signerOf(t)
			e := newEdge(t, Options{Tokens: tokens}, web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
				if progressive.IsChunk(req.Path) {
					return web.NewResponse(http.StatusOK, web.String("media"), progressive.NextField, progressive.ChunkName(1, 1), progressive.KeyField, "0"), nil
				}
				rate := before
				if time.Since(began) >= 6*time.Second {
					rate = after
				}
				offer := `[{"path":"/live/news/hd/weir-0-0.ts","bitrate":` + rate + `}]`
				return web.NewResponse(http.StatusOK, web.String(offer), "Content-Type", progressive.OfferType, "Cache-Control", "no-store"), nil
			}))
			link := "/t/" + sign(token.Claims{Paths: []string{"/"}, Expires: began.Add(time.Hour), Most: token.Quality{Bitrate: 2_000_000}})
			resp, err := e.Serve(t.Context(), newRequest(http.MethodGet, link+"/live/news/index.ts"))
			if err != nil || resp.Status != http.StatusOK {
				t.Fatal(resp, err)
			}
			defer resp.Close()
			want(t, "the start", time.Since(began), starts)
			select {
			case <-resp.Revoked:
			case <-time.After(time.Minute - starts):
			}
			want(t, "the end", time.Since(began), ends)
		})
	}
	f(low+estimated, low, 0, time.Minute)
	f(low+estimated, high, 0, 6*time.Second)
	f(low+estimated, "malformed", 0, 15*time.Second)
	f(high+estimated, low, 6*time.Second, time.Minute)
}

// The next process goes on by the subscriber's rights of now, and within the picture size at which the stream began.
func TestAResumedStreamIsAdmittedAgain(t *testing.T) {
	f := func(before, after subscriber.Subscriber, chunks string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			r := newRegister(t)
			before.Name, after.Name = "ann", "ann"
			first, _ := governed(t, Options{Subscribers: r.Copy}, withChunks(newStudio(), "h264"))
			rest := openStream(t, first, newRequest(http.MethodGet, r.put(before)[0]+"/live/news/index.ts")).Resume(0)
			r.put(after)
			next, _ := governed(t, Options{Subscribers: r.Copy}, withChunks(newStudio(), "h264"))
			got := "refused"
			if resp := openStream(t, next, rest); resp.Status == http.StatusOK {
				got = chunksOf(t, resp)(3)
			}
			want(t, fmt.Sprint(before.MaxHeight, " to ", after.MaxHeight), got, chunks)
		})
	}
	f(subscriber.Subscriber{}, subscriber.Subscriber{}, "hhh")
	f(subscriber.Subscriber{}, subscriber.Subscriber{MaxHeight: 720}, "sss")
	f(subscriber.Subscriber{MaxHeight: 720}, subscriber.Subscriber{}, "sss")
	f(subscriber.Subscriber{}, subscriber.Subscriber{Suspended: true}, "refused")
}

// Its player cannot follow a redirect or retry after a 503, since it has had its header.
func TestAFullEdgeKeepsAResumedStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTierOfEdges(t, 2, Options{})
		r.load(95, "e1")
		req := requestTo("e1", "/live/news/index.ts")
		want(t, "a new stream", openStream(t, r.fleet["e1"], req.Clone()).Status, http.StatusFound)
		req.Position = `{"path":"/live/news/hd/weir-0-0.ts","live":true}`
		want(t, "a resumed one", openStream(t, r.fleet["e1"], req).Status, http.StatusOK)
	})
}
