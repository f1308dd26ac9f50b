package origin

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/origin/internal/channel/packager"
)

// BenchmarkVersion is what a version costs, of which a channel of four renditions has twelve a
// second: the change itself, and its playlist whole and as an update, gzip.
func BenchmarkVersion(b *testing.B) {
	for _, segments := range []int{15, packager.MaxWindow} {
		b.Run(fmt.Sprintf("segments=%d", segments), func(b *testing.B) {
			lasts := time.Duration(segments) * 2 * time.Second
			s := newStageOf(b, Channel{Window: lasts, Retention: lasts})
			for len(s.r.View.Live.Latest().Window) < segments {
				for range 5 {
					s.publish()
				}
			}
			h := s.o.Viewers()
			get := func(query string) {
				req := &web.Request{Method: "GET", Path: "/live/c/hi/index.m3u8", Query: query, Header: web.NewHeader("Accept-Encoding", "gzip")}
				resp, err := h.Serve(b.Context(), req)
				if err != nil {
					b.Fatal(err)
				}
				resp.Close()
			}
			for _, forms := range [][]string{nil, {""}, {"_HLS_skip=v2"}, {"", "_HLS_skip=YES", "_HLS_skip=v2"}} {
				b.Run(fmt.Sprintf("forms=%d%.12s", len(forms), append(forms, "")[0]), func(b *testing.B) {
					b.ReportAllocs()
					start := cpuTime(b)
					for b.Loop() {
						s.publish()
						for _, form := range forms {
							get(form)
						}
					}
					b.ReportMetric(float64((cpuTime(b)-start).Microseconds())/float64(b.N), "cpu-us")
				})
			}
		})
	}
}

// A channel of low latency has a dozen versions a second, and each is compressed: that must not
// take new tables every time.
func TestVersionsAreCompressedWithoutNewTables(t *testing.T) {
	tier.Unraced(t) // the detector has pools forget a quarter of what they are given
	s := newStage(t)
	defer s.close()
	const versions = 50
	req := &web.Request{Method: "GET", Path: "/live/c/hi/index.m3u8", Header: web.NewHeader("Accept-Encoding", "gzip")}
	h := s.o.Viewers()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range versions {
		s.publish()
		resp, err := h.Serve(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Close()
	}
	runtime.ReadMemStats(&after)
	const most = 200 << 10 // new tables are some 830 KB
	if each := (after.TotalAlloc - before.TotalAlloc) / versions; each > most {
		t.Errorf("%d bytes for each version", each)
	}
}
