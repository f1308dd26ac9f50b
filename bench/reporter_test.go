package bench

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/transport/web"
)

// reportsOf plays a live channel for 30 s, and returns the CMCD of each request after the name of its file, and what
// the viewer has counted itself. Each request takes 100 ms, and the one for 8.ts fails once and then takes 9 s.
func reportsOf(t *testing.T, o ViewerOptions) (reports []string, r Report) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var failed bool
		zero := time.Now().Add(-10 * time.Second)
		edge := web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			query, err := url.ParseQuery(req.Query)
			if err != nil || req.Path == "/m.m3u8" && query.Get("token") != "a" {
				t.Errorf("%s?%s: %v", req.Path, req.Query, err)
			}
			mu.Lock()
			reports = append(reports, strings.TrimSpace(req.Path[1:]+" "+query.Get("CMCD")))
			fails := req.Path == "/8.ts" && !failed
			failed = failed || fails
			mu.Unlock()
			time.Sleep(100 * time.Millisecond)
			switch {
			case req.Path == "/m.m3u8":
				return web.Text(200, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=800000\nl.m3u8\n"), nil
			case req.Path == "/l.m3u8":
				text := "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXT-X-PROGRAM-DATE-TIME:" + zero.Format(time.RFC3339) + "\n"
				for n := range int(time.Since(zero) / (2 * time.Second)) {
					text += fmt.Sprintf("#EXTINF:2,\n%d.ts\n", n)
				}
				return web.Text(200, text), nil
			case fails:
				return web.Text(502, ""), nil
			case req.Path == "/8.ts":
				time.Sleep(9 * time.Second)
			}
			return web.Text(200, "media"), nil
		})
		o.Edges, o.Path, o.Stats = []web.Handler{edge}, "/m.m3u8?token=a", new(Stats)
		v, err := NewViewer(o)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		if err := v.Play(ctx); err != nil {
			t.Fatal(err)
		}
		r = o.Stats.Report()
		for i := 0; i < len(reports) && o.CMCD; i++ {
			reports[i] = strings.Replace(reports[i], fmt.Sprintf("%q,sn=%d,", v.cmcd.session, i), `"S",`, 1)
		}
	})
	return reports, r
}

// An operator who runs simulated viewers sees what they have measured: start, error and stall once each, and the
// latency that the stall has added.
func TestAViewerReportsWhatItMeasures(t *testing.T) {
	reports, r := reportsOf(t, ViewerOptions{CMCD: true})
	if r.Stalls != 1 || r.Startup[0] != 300*time.Millisecond {
		t.Fatal(r)
	}
	all := strings.Join(reports, "\n")
	for _, want := range []string{
		`m.m3u8 ot=m,sf=h,sid="S",sta=s,v=2`,
		`2.ts br=(800;av),ot=av,sf=h,sid="S",sta=s,v=2`,
		`3.ts br=(800;av),msd=300,ot=av,sf=h,sid="S",sta=p,v=2`,
		`5.ts br=(800;av),ltc=6500,ot=av,sf=h,sid="S",sta=p,v=2`, // what is dated 6 s before the viewer began plays 0.5 s after it
		`8.ts br=(800;av),ec=("segment 502"),ltc=6500,ot=av,sf=h,sid="S",sta=p,v=2`,
		`9.ts br=(800;av),ltc=11750,ot=av,sf=h,sid="S",sta=r,v=2`,
		fmt.Sprintf(`10.ts br=(800;av),bs,bsd=(%d),ltc=%d,ot=av,sf=h,sid="S",sta=p,v=2`, r.Stood.Milliseconds(), 6500+r.Stood.Milliseconds()),
	} {
		if !slices.Contains(reports, want) {
			t.Errorf("no %s", want)
		}
	}
	for _, once := range []string{"msd=", "bs,", "ec="} {
		if n := strings.Count(all, once); n != 1 {
			t.Errorf("%s was sent %d times", once, n)
		}
	}
	if t.Failed() {
		t.Log(all)
	}
}

func TestAViewerReportsNothingUnlessItIsToldTo(t *testing.T) {
	reports, _ := reportsOf(t, ViewerOptions{})
	if all := strings.Join(reports, "\n"); strings.Contains(all, "=") {
		t.Error(all)
	}
}

// A first frame or a stall that went with a request that failed is not lost.
func TestNewsOfAFailedRequestAreSentAgain(t *testing.T) {
	r := newReporter()
	r.loaded(buffer{}, time.Time{}, time.Second, time.Now())
	_, lost := r.report("/a", "playlist", track{})
	r.failed("playlist cut", lost)
	if _, n := r.report("/a", "playlist", track{}); n.firstFrame == 0 || n.stallTime != time.Second || n.failure != "playlist cut" {
		t.Errorf("%+v", n)
	}
}
