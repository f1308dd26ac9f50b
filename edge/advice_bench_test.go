package edge

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/audience"
	"weir/edge/internal/live"
	"weir/internal/transport/web"
)

// advisedHit returns a function that gets a cached file of a channel, as an event loop does.
func advisedHit(t testing.TB, capped bool, file string, header ...string) func() {
	src, sign := signer(t)
	s := newsStudio()
	s.put("/live/news/hd/1-9.m4s", "media", "Cache-Control", "max-age=3600, immutable", "ETag", `"9"`, "Date", web.FormatHTTPDate(time.Now()),
		"Expires", web.FormatHTTPDate(time.Now().Add(time.Hour)), web.AllowOrigin, "*", web.ExposeHeaders, web.ExposedHeaders)
	s.put("/live/news/hd/ts.m3u8", windowOf(1, 3), "Cache-Control", "max-age=1", "CDN-Cache-Control", "max-age=1", "ETag", `"3"`)
	e := awareEdge(t, live.PlaylistsOptions{NoPrefetch: true}, Options{Tokens: src, Audience: audience.New(audience.Options{})}, s)
	if capped {
		e.shared.placement.Governor.Step(time.Now(), capNews(), 0, 0)
	}
	req := newRequest(http.MethodGet, "/t/"+sign(time.Hour, "/live/news/")+"/live/news/"+file, header...)
	ask(t, e, req)
	time.Sleep(100 * time.Millisecond) // the edge reads the ladder
	if field := ask(t, e, req).Get(cmsdField); strings.Contains(field, ";mb=") != capped {
		t.Fatalf("%s has %s: %s", file, cmsdField, field)
	}
	return func() {
		resp, pending := e.Start(req, func() {})
		if pending != nil {
			t.Fatal(file, "is not answered at once")
		}
		resp.Close()
		resp.Recycle()
	}
}

// A ceiling is in force when the edge is busiest.
func TestACeilingAddsNoAllocationToAHit(t *testing.T) {
	f := func(file string, header ...string) {
		synctest.Test(t, func(t *testing.T) {
			plain := testing.AllocsPerRun(200, advisedHit(t, false, file, header...))
			capped := testing.AllocsPerRun(200, advisedHit(t, true, file, header...))
			if capped > plain {
				t.Errorf("%s %v: %v allocations under a ceiling, and %v without", file, header, capped, plain)
			}
		})
	}
	f("hd/1-9.m4s")
	f("hd/1-9.m4s", "CMCD-Session", `sid="a"`)
	f("hd/1-9.m4s", "Range", "bytes=0-")
	f("hd/weir-ts-2.ts")
	f("hd/index.m3u8")
	f("hd/ts.m3u8")
}

func BenchmarkHitUnderACeiling(b *testing.B) {
	for _, capped := range []bool{false, true} {
		b.Run(fmt.Sprint("capped=", capped), func(b *testing.B) {
			hit := advisedHit(b, capped, "hd/1-9.m4s")
			b.ReportAllocs()
			for b.Loop() {
				hit()
			}
		})
	}
}
