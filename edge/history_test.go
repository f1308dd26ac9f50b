package edge

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	paths "path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/history"
	"weir/edge/internal/live"
	"weir/edge/internal/request"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// historyOf returns all that an edge has counted, as when it stops.
func historyOf(viewers *audience.Counter) history.Tally {
	synctest.Wait()
	sum := history.Tally{}
	for _, minute := range viewers.TakeHistory(true) {
		sum.Add(minute)
	}
	return sum
}

// withLineup gives an origin a lineup, with a channel that no package has.
func withLineup(origin web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if text, ok := lineuptest.Documents(`{"channels": [{"dir": "/live/film/", "id": 9}], "videos": []}`)[req.Path]; ok {
			return web.NewResponse(http.StatusOK, web.String(text), request.CatalogField, "1"), nil
		}
		return origin.Serve(ctx, req)
	})
}

func TestTheHistoryHasStartsAndRefusalsButNoRehearsal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, viewers, s := newRegister(t), audience.New(audience.Options{}), newStudio()
		soon := time.Now().Add(time.Hour).Unix()
		links := r.put(subscriber.Subscriber{Name: "ann"}, subscriber.Subscriber{Name: "bob", Suspended: true},
			subscriber.Subscriber{Name: "weir-rehearsal-1-0000001", Expires: soon}, subscriber.Subscriber{Name: "weir-rehearsal-fan", Expires: soon})
		ann, bob, rehearsal, fan := links[0], links[1], links[2], links[3]
		s.put("/live/news/index.m3u8", "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1000,RESOLUTION=640x360\nhd/index.m3u8\n", "ETag", `"1"`, "Cache-Control", "max-age=60")
		s.cut("/live/news/hd", 1, 1)
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Subscribers: r.Copy, Audience: viewers, Xtream: func() *time.Location { return time.UTC }}, withLineup(s))

		tag := says(t, e, ann+"/live/news/index.m3u8", 200, "").Get("ETag")
		says(t, e, fan+"/live/news/index.m3u8", 304, "", "If-None-Match", tag)
		says(t, e, rehearsal+"/live/news/index.m3u8", 200, "")
		for _, link := range []string{ann, fan, rehearsal} {
			says(t, e, link+"/live/news/hd/seg1.ts", 200, "")
		}
		says(t, e, ann+"/live/news/hd/seg1.ts", 200, "", "User-Agent", "one that comes from another edge")
		for range 3 { // players try again
			for _, target := range []string{"/live/ann/pw/9.ts", rehearsal + "/live/film/index.m3u8", bob + "/live/news/index.m3u8",
				bob + "/live/news/hd/index.m3u8", "/live/film/index.ts", "/live/no-such/index.m3u8", "/live/news/logo.png"} {
				if status := get(t, e, target).Status; status < 400 {
					t.Errorf("%s: %d", target, status)
				}
			}
		}
		var got []string
		sum := historyOf(viewers)
		for name, title := range sum {
			for p, row := range title.Parts {
				if p.By == history.Reason && name != history.AllTitles {
					got = append(got, fmt.Sprint(name, " ", p.Value, " ", row.Figures[history.Refusals]))
				}
			}
		}
		slices.Sort(got)
		want(t, "refusals", strings.Join(got, ", "), "film subscriber_package 1, film token_missing 1, news subscriber_suspended 1")
		distinct, _, _ := sum["news"].Viewers.Count()
		want(t, "starts and viewers", fmt.Sprint(sum["news"].Figures[history.Starts], distinct), "2 3")
		want(t, "viewers now", news(e).Viewers, 4)
	})
}

func TestTheHistoryKnowsHowFarAVideoWasLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		viewers, s := audience.New(audience.Options{}), newStudio()
		const head, end = "#EXTM3U\n#EXT-X-TARGETDURATION:9\n", "#EXT-X-ENDLIST\n"
		s.put("/vod/segments/hd/index.m3u8", head+"#EXTINF:2,\nseg0.ts\n#EXTINF:1.5,\nseg1.ts\n#EXTINF:6.5,\nseg2.ts\n"+end)
		s.cut("/vod/segments/hd", 0, 3)
		s.put("/vod/ranges/hd/index.m3u8", head+"#EXTINF:5,\n#EXT-X-BYTERANGE:55@0\nall.ts\n#EXTINF:5,\n#EXT-X-BYTERANGE:45@55\nall.ts\n"+end)
		s.put("/vod/ranges/hd/all.ts", strings.Repeat("x", 100))
		s.put("/vod/file/"+progressive.FileOffer, `[{"path":"/vod/file/hd/weir-whole.mp4"}]`, "Content-Type", progressive.OfferType)
		s.put("/vod/file/hd/weir-whole.mp4", strings.Repeat("x", 100), "Cache-Control", "max-age=600")
		s.put("/vod/dash/index.mpd", `<MPD type="static" mediaPresentationDuration="PT20S"><Period><AdaptationSet contentType="video">
			<Representation id="hd"><SegmentTemplate media="$RepresentationID$/seg$Number$.ts" startNumber="0" duration="2"/></Representation>
			</AdaptationSet></Period></MPD>`)
		s.cut("/vod/dash/hd", 0, 10)
		e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Audience: viewers}, s)
		for _, target := range []string{"segments/hd/index.m3u8", "segments/hd/seg0.ts", "segments/hd/seg1.ts", "ranges/hd/index.m3u8",
			"dash/index.mpd", "dash/hd/seg6.ts"} {
			says(t, e, "/vod/"+target, 200, "")
			synctest.Wait()
		}
		says(t, e, "/vod/ranges/hd/all.ts", 206, "", "Range", "bytes=0-54")
		for _, part := range []string{"0-", "10-19", "60-74"} {
			resp, err := e.Serve(t.Context(), newRequest("GET", "/vod/file/video.mp4", "Range", "bytes="+part))
			if err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			body, _ := resp.Body.View(0) // a listener need not look again
			resp.Close()
			resp.Sent.Add(int64(len(body)))
			wait(time.Second)
		}
		wait(time.Minute)
		sum := historyOf(viewers)
		for name, tenth := range map[string]history.Measure{"/vod/segments": 3, "/vod/ranges": 5, "/vod/file": 7, "/vod/dash": 6} {
			if f := sum[name].Figures; f[history.Reached+tenth] != 1 {
				t.Errorf("%s: %v", name, f[history.Reached:])
			}
		}
		f := sum["/vod/file"].Part(history.Part{By: history.Form, Value: "file"}).Figures
		want(t, "starts and bytes of the file", fmt.Sprint(f[history.Starts], f[history.EdgeBytes]), "1 125")
	})
}

func TestTheHistoryKnowsHowFarAVideoWasStreamed(t *testing.T) {
	for taken, tenth := range map[int64]history.Measure{500: 3, 1500: 6, 3000: 9} {
		synctest.Test(t, func(t *testing.T) {
			viewers := audience.New(audience.Options{})
			e := newEdge(t, Options{Audience: viewers}, web.HandlerFunc(chunks))
			resp, err := e.Serve(t.Context(), newRequest("GET", "/vod/film/index.ts"))
			if err != nil {
				t.Fatal(err)
			}
			if _, err := io.CopyN(io.Discard, web.NewReader(t.Context(), resp.Body, 0), taken); err != nil {
				t.Fatal(err)
			}
			resp.Close()
			resp.Sent.Add(taken)
			wait(time.Minute)
			if f := historyOf(viewers)["/vod/film"].Figures; f[history.Reached+tenth] != 1 {
				t.Errorf("after %d bytes: %v", taken, f[history.Reached:])
			}
		})
	}
}

func TestTheHistoryKnowsHowFarAVideoWasLoadedFromACDN(t *testing.T) {
	f := func(name, rendition string, status int, fields ...string) {
		testBilled(t, func(r *billedRig) {
			get(r.t, r, r.film+"index.m3u8", fields...)
			listed := urisIn(gunzippedOrPlain(r.t, r.offloadRig, r.film+"hd/index.m3u8", fields...))
			get(r.t, r, r.film+rendition+"/index.m3u8", fields...)
			last, _, _ := strings.Cut(paths.Base(listed[len(listed)-1]), "?")
			want(r.t, name, get(r.t, r, r.film+rendition+"/"+last, fields...).Status, status)
			wait(time.Minute)
			want(r.t, name, historyOf(r.audience)[history.AllTitles].Figures[history.Reached+history.Tenths-1], int64(1))
		})
	}
	f("by redirects", "hd", 302)
	f("by the audio beside a signed playlist", "audio", 200, "User-Agent", "AppleCoreMedia/1.0.0")
}

// A box may keep one response for a whole evening.
func TestTheBytesOfAStreamCountInTheMinuteOfTheirSending(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		viewers := audience.New(audience.Options{})
		e := newEdge(t, Options{Audience: viewers}, web.HandlerFunc(chunks))
		resp, err := e.Serve(t.Context(), newRequest("GET", "/vod/film/index.ts"))
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		resp.Body.View(0)
		resp.Body.View(600)
		wait(time.Minute + time.Second)
		minutes := viewers.TakeHistory(false)
		resp.Close()
		resp.Sent.Add(1000)
		first := slices.Collect(maps.Values(minutes))[0]["/vod/film"]
		want(t, "bytes of the first minute", first.Part(history.Part{By: history.Form, Value: "mpeg-ts"}).Figures[history.EdgeBytes], int64(600))
		want(t, "later bytes", historyOf(viewers)["/vod/film"].Figures[history.EdgeBytes], int64(400))
	})
}
