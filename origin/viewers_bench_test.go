package origin_test

import (
	"context"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// These benchmarks use only exported names, so that make bench-compare can run them on any version.

// pushed returns an origin, and an encoder that has pushed so many segments of the rendition hi.
func pushed(b *testing.B, opts origin.Options, segments int) (*origin.Origin, *bench.Feed) {
	opts.OpenIngest, opts.Memory, opts.Defaults.Renditions = true, 4<<30, []string{"hi"}
	o, err := origin.New(opts)
	if err != nil {
		b.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { defer close(ended); _ = o.Run(ctx) }()
	b.Cleanup(func() { stop(); <-ended; _ = o.Close() })
	f, err := bench.NewFeed(bench.FeedOptions{Ingest: o.Ingest(), Channel: "c", Rungs: []bench.Rung{{Path: "hi", Source: "hi"}}})
	if err != nil {
		b.Fatal(err)
	}
	for range segments {
		step(b, f)
	}
	for end := time.Now().Add(10 * time.Second); !o.PublishedSince("c", time.Time{}) && time.Now().Before(end); {
		time.Sleep(time.Millisecond) // a store reserves numbers first
	}
	b.ReportAllocs()
	return o, f
}

func step(b *testing.B, f *bench.Feed) {
	if err := f.Step(b.Context()); err != nil {
		b.Fatal(err)
	}
}

func view(b *testing.B, o *origin.Origin, path string) *web.Response {
	resp, err := o.Viewers().Serve(b.Context(), &web.Request{Method: "GET", Path: path})
	if err != nil || resp.Status != 200 {
		b.Fatalf("GET %s: %+v, %v", path, resp, err)
	}
	return resp
}

func listed(b *testing.B, o *origin.Origin) []playlist.Segment {
	resp := view(b, o, "/live/c/hi/index.m3u8")
	defer resp.Close()
	text, _ := web.ReadAll(b.Context(), resp.Body, 1<<20)
	m, err := playlist.ParseMedia(text)
	if err != nil {
		b.Fatal(err)
	}
	return m.Segments
}

// BenchmarkPublicIngest is the upload of a segment and of its playlist, until it is published.
func BenchmarkPublicIngest(b *testing.B) {
	_, f := pushed(b, origin.Options{}, 20)
	for b.Loop() {
		step(b, f)
	}
}

// BenchmarkPublicVersion is that, and the first request for the new version of the playlist.
func BenchmarkPublicVersion(b *testing.B) {
	o, f := pushed(b, origin.Options{}, 20)
	for b.Loop() {
		step(b, f)
		view(b, o, "/live/c/hi/index.m3u8").Close()
	}
}

// BenchmarkPublicRequest is a request for what is there already.
func BenchmarkPublicRequest(b *testing.B) {
	o, _ := pushed(b, origin.Options{}, 20)
	for name, file := range map[string]string{"multivariant": "index.m3u8", "playlist": "hi/index.m3u8", "segment": "hi/" + listed(b, o)[0].URI} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for path := "/live/c/" + file; b.Loop(); {
				view(b, o, path).Close()
			}
		})
	}
}

// BenchmarkPublicDVR is a start-over playlist of 2,000 segments: as it is cached, and with a new segment.
func BenchmarkPublicDVR(b *testing.B) {
	for _, grows := range []bool{false, true} {
		b.Run(map[bool]string{false: "again", true: "grown"}[grows], func(b *testing.B) {
			o, f := pushed(b, origin.Options{Defaults: origin.Channel{DVR: 1000 * time.Hour}, Store: &origin.Store{Dir: b.TempDir(), KeepFree: 1}}, 1)
			path := "/live/c/" + playlist.Span{Start: listed(b, o)[0].ProgramDateTime.Add(time.Second).UTC()}.String() + "/hi/index.m3u8"
			for range 2000 {
				step(b, f)
			}
			for b.Loop() {
				if grows {
					step(b, f)
				}
				view(b, o, path).Close()
			}
		})
	}
}
