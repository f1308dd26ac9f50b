package bench

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/utc"
	"weir/internal/transport/web"
)

// A dashEdge has a channel of two-second segments whose key changes every ten, and a video of a minute. It counts the
// requests by kind.
type dashEdge struct {
	skew    time.Duration // of its clock
	growing bool          // the MPD lists the segment that is being made, which comes in four chunks
	slow    time.Duration // every response for video from 20 s after the start is so late
	start   time.Time

	mu     sync.Mutex
	counts map[string]int
}

func (e *dashEdge) mpd(video bool) string {
	now := time.Now().Add(e.skew)
	next, attributes, early := int(now.Unix()/2), `type="dynamic" availabilityStartTime="1970-01-01T00:00:00Z" minimumUpdatePeriod="PT1S"`, ""
	if e.growing {
		next, early = next+1, ` availabilityTimeOffset="1.5" availabilityTimeComplete="false"`
	}
	first := next - 10
	if video {
		first, next, attributes = 0, 30, `type="static"`
	}
	text := `<MPD ` + attributes + `><ServiceDescription><Latency target="3000"/></ServiceDescription>`
	for n := first; n < next; n = n/5*5 + 5 {
		text += fmt.Sprintf(`<Period start="PT%dS">`, n/5*10)
		for _, set := range [][2]string{{"video", `<Representation id="hi" bandwidth="900"/><Representation id="lo" bandwidth="300"/>`}, {"audio", `<Representation id="a" bandwidth="100"/>`}} {
			text += fmt.Sprintf(`<AdaptationSet contentType=%q><ContentProtection default_KID="%032x"><Laurl>https://tv.example.com/t/T/c/weir.clearkey</Laurl></ContentProtection>
				<SegmentTemplate initialization="$RepresentationID$/%d.init" media="$RepresentationID$/$Number$.m4s" startNumber="%d"%s>
				<SegmentTimeline><S t="%d" d="2" r="%d"/></SegmentTimeline></SegmentTemplate>%s</AdaptationSet>`, set[0], n/5, n/5, n, early, n%5*2, min(next, n/5*5+5)-n-1, set[1])
		}
		text += `</Period>`
	}
	return text + `<UTCTiming schemeIdUri="urn:mpeg:dash:utc:http-iso:2014" value="weir-time"/></MPD>`
}

func (e *dashEdge) get(ctx context.Context, r request, body io.Writer) (int, int64, error) {
	u, _ := url.Parse(r.target)
	dir, name := path.Split(strings.TrimPrefix(u.Path, "/t/T/c/"))
	kind, text := dir+path.Ext(name), "bytes"
	var number int64
	_, _ = fmt.Sscan(strings.TrimSuffix(name, ".m4s"), &number)
	ends := time.Unix(2*number+2, 0).Add(-e.skew)
	switch {
	case kind == ".mpd":
		text = e.mpd(name == "video.mpd")
	case name == utc.Name:
		kind, text = "time", time.Now().Add(e.skew).Format(time.RFC3339Nano)
	case kind == ".clearkey" && !strings.HasPrefix(r.post, `{"kids":["AAAAAAAAAAAAAAAA`):
		return http.StatusBadRequest, 0, nil
	case path.Ext(name) != ".m4s":
	case time.Until(ends) > 1500*time.Millisecond || !e.growing && time.Until(ends) > 0:
		return http.StatusNotFound, 0, nil
	case dir != "a/" && e.slow > 0 && time.Since(e.start) > 20*time.Second:
		_ = pause(ctx, e.slow)
	case time.Until(ends) > 0:
		kind += " growing"
		for left := 3 * time.Second / 2; left > 0 && pause(ctx, time.Until(ends.Add(-left))) == nil; left -= time.Second / 2 {
			_, _ = io.WriteString(body, text)
		}
		_ = pause(ctx, time.Until(ends))
	}
	e.mu.Lock()
	e.counts[kind]++
	e.mu.Unlock()
	n, err := io.WriteString(body, text)
	return http.StatusOK, int64(n), err
}

// A viewer of DASH loads each segment once and not before its time, one MPD for video and audio together, and one
// licence for each key of each. They notice a stall, whatever their own clock says.
func TestAViewerPlaysDASH(t *testing.T) {
	const s = time.Second
	f := func(name string, e *dashEdge, o ViewerOptions, length time.Duration, stalls bool, want map[string]int) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(100 * time.Millisecond)
				e.counts, e.start = map[string]int{}, time.Now()
				o.Edges, o.Stats, o.Audio, o.Playlists = []web.Handler{nil}, &Stats{}, true, &Playlists{}
				o.Path = "/t/T/c/" + o.Path
				v, err := NewViewer(o)
				if err != nil {
					t.Fatal(err)
				}
				v.edges[0] = e
				ctx, cancel := context.WithTimeout(t.Context(), length)
				defer cancel()
				err = v.Play(ctx)
				if r := o.Stats.Report(); err != nil || r.Started != 1 || r.Playing != 0 || len(r.Failures)+len(r.Broken) > 0 || r.Silences > 0 || stalls != (r.Stalls > 0) {
					t.Errorf("%v: %v", err, r)
				}
				if took := time.Since(e.start); took != min(length, time.Minute) {
					t.Errorf("it played for %v", took)
				}
				if want != nil && !maps.Equal(e.counts, want) {
					t.Errorf("requests: %v\nwant %v", e.counts, want)
				}
			})
		})
	}
	live := map[string]int{".mpd": 41, "time": 1, "hi/.m4s": 23, "a/.m4s": 23, "hi/.init": 5, "a/.init": 5, ".clearkey": 10}
	f("live", &dashEdge{}, ViewerOptions{Path: "live.mpd"}, 40*s+s/2, false, live)
	f("a clock that is ahead", &dashEdge{skew: -time.Hour}, ViewerOptions{Path: "live.mpd"}, 40*s+s/2, false, live)
	f("a clock that is behind", &dashEdge{skew: time.Hour}, ViewerOptions{Path: "live.mpd"}, 40*s+s/2, false, live)
	f("a slow edge", &dashEdge{slow: 4 * s}, ViewerOptions{Path: "live.mpd"}, 40*s, true, nil)
	f("whole segments of low latency", &dashEdge{growing: true}, ViewerOptions{Path: "live.mpd"}, 40*s, false, nil)
	f("low latency", &dashEdge{growing: true}, ViewerOptions{Path: "live.mpd", Low: Low{On: true}}, 40*s+s/4, false,
		map[string]int{".mpd": 21, "time": 1, "hi/.m4s": 2, "a/.m4s": 2, "hi/.m4s growing": 20, "a/.m4s growing": 20, "hi/.init": 6, "a/.init": 6, ".clearkey": 12})
	f("low latency from a slow edge", &dashEdge{growing: true, slow: 4 * s}, ViewerOptions{Path: "live.mpd", Low: Low{On: true}}, 30*s, true, nil)
	f("a video", &dashEdge{}, ViewerOptions{Path: "video.mpd", Adaptive: true}, time.Hour, false,
		map[string]int{".mpd": 1, "lo/.m4s": 1, "hi/.m4s": 29, "a/.m4s": 30, "lo/.init": 1, "hi/.init": 6, "a/.init": 6, ".clearkey": 12})
	f("the start of a video", &dashEdge{}, ViewerOptions{Path: "video.mpd", Rung: 1}, 5*s, false,
		map[string]int{".mpd": 1, "lo/.m4s": 18, "a/.m4s": 18, "lo/.init": 4, "a/.init": 4, ".clearkey": 8})
}

// A viewer of HLS plays a video from its start and in its own time, and requests each key that the edge has once.
func TestAViewerPlaysAnEncryptedVideo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		text := "#EXTM3U\n#EXT-X-VERSION:5\n#EXT-X-TARGETDURATION:2\n#EXT-X-PLAYLIST-TYPE:VOD\n"
		for _, key := range []string{`AES-128,URI="1.key"`, `SAMPLE-AES,URI="2.key",KEYFORMAT="identity"`, `AES-128,URI="https://keys.example/3.key"`} {
			text += "#EXT-X-KEY:METHOD=" + key + "\n" + strings.Repeat("#EXTINF:2,\ns.ts\n", 10)
		}
		files := map[string]string{"/m.m3u8": "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nl.m3u8\n", "/l.m3u8": text + "#EXT-X-ENDLIST\n"}
		counts, began := map[string]int{}, time.Now()
		v, err := NewViewer(ViewerOptions{Path: "/m.m3u8", Stats: &Stats{}, Edges: []web.Handler{web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			counts[req.Path]++
			return web.Text(200, files[req.Path]), nil
		})}})
		if err == nil {
			err = v.Play(t.Context())
		}
		want := map[string]int{"/m.m3u8": 1, "/l.m3u8": 1, "/1.key": 1, "/2.key": 1, "/s.ts": 30}
		if err != nil || !maps.Equal(counts, want) || time.Since(began) != time.Minute {
			t.Errorf("%v after %v: %v", err, time.Since(began), counts)
		}
	})
}

// A viewer of DASH reports an MPD that they cannot play, or that goes back in time.
func TestAViewerJudgesMPDs(t *testing.T) {
	for want, edit := range map[string]func(mpd string) string{
		"no period":          func(string) string { return `<MPD type="static"></MPD>` },
		"no SegmentTimeline": strings.NewReplacer("<S ", "<X ").Replace,
		"gives no date":      strings.NewReplacer(utc.Name, "elsewhere").Replace,
		"went back": func(mpd string) string {
			return strings.Replace(mpd, "<MPD", fmt.Sprintf(`<MPD publishTime="%d-01-01T00:00:00Z"`, 1999-time.Now().Second()), 1)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			stats, e := &Stats{}, &dashEdge{}
			v, err := NewViewer(ViewerOptions{Path: "/live.mpd", Stats: stats, Edges: []web.Handler{web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
				files := map[string]string{"/" + utc.Name: time.Now().Format(time.RFC3339), "/live.mpd": edit(e.mpd(false))}
				return web.Text(http.StatusOK, files[req.Path]), nil
			})}})
			if err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			if err := v.Play(ctx); !strings.Contains(fmt.Sprint(stats.Report().Broken), want) {
				t.Errorf("want %q: %v: %v", want, err, stats.Report())
			}
		})
	}
}

func TestAViewerPlaysAVideoThatIsShorterThanItsBuffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files := map[string]string{"/m.m3u8": "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=1\nl.m3u8\n",
			"/l.m3u8": "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-PLAYLIST-TYPE:VOD\n#EXTINF:2,\na.ts\n#EXTINF:2,\nb.ts\n#EXT-X-ENDLIST\n"}
		began := time.Now()
		v, err := NewViewer(ViewerOptions{Path: "/m.m3u8", Stats: &Stats{}, Edges: []web.Handler{web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			return web.Text(200, files[req.Path]), nil
		})}})
		if err == nil {
			err = v.Play(t.Context())
		}
		if err != nil || time.Since(began) != 4*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
