package playback_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/media"
	"weir/internal/media/mediatest"
	"weir/internal/storage/blob"
	"weir/origin"
	"weir/playlist"
)

// source returns the source for a viewer's directory, and that of its whole title.
func (r *rig) source(dir string) (src, whole media.Source) {
	whole, span, err := r.Viewers().(media.Finder).Source(r.Context(), dir)
	r.must(err)
	if span == "" {
		return whole, whole
	}
	src, err = whole.(media.Recorded).Past(strings.Trim(span, "@/"))
	r.must(err)
	return src, whole
}

// conforms runs the conformance suite on the source for a directory, and returns the segments of the rendition hi.
func (r *rig) conforms(dir string) []media.Segment {
	r.Helper()
	src, whole := r.source(dir)
	return mediatest.Source(r.T, src, whole)["hi"]
}

// Live, the DVR, the archive and an asset conform, and give a segment the same exact times: those that ingest knew, or
// those in its bytes.
func TestSourcesConform(t *testing.T) {
	for _, ts := range []bool{false, true} {
		o := recorded
		o.Bucket, o.Defaults.Window, o.Defaults.Archive = blob.NewMemory(), time.Minute, 10*time.Minute
		o.Defaults.Retention = 62 * time.Second
		inRig(t, o, &strings.Builder{}, func(r *rig) {
			f := r.feed(bench.FeedOptions{TS: ts, Start: 1234567 * time.Millisecond})
			r.troubled(f)
			want := r.conforms("/live/c/")
			src, _ := r.source("/live/c/")
			l, _, _ := src.List(r.Context(), "hi", media.Query{})
			if stated := slices.Collect(l.Segments.All()); len(want) < 10 || want[0].Start == 0 || want[0].Ticks != 2*int64(want[0].Timescale) || !slices.Equal(stated, want) {
				r.Fatalf("live states\n%+v\nand its bytes say\n%+v", stated, want)
			}
			r.push(f, 60)
			_, err := r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(0), End: r.at(30)})
			r.must(err)
			for what, got := range map[string][]media.Segment{
				"start-over": r.conforms(r.span(2, 0)), "catch-up": r.conforms(r.span(0, 30)),
				"archive": r.another(o).conforms(r.span(0, 30)), "asset": r.conforms("/vod/a/"),
			} {
				if !slices.EqualFunc(got[:min(len(got), len(want))], want, func(a, b media.Segment) bool {
					return a.Name() == b.Name() && a.Timescale == b.Timescale && a.Start == b.Start && a.Ticks == b.Ticks
				}) {
					r.Errorf("%s lists\n%+v\nand live listed\n%+v", what, got, want)
				}
			}
		})
	}
}

// A channel of low latency conforms with its parts, and its events carry the encoder's SCTE-35 bytes.
func TestLowLatencyConformsAndListsEvents(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		r.chunker().push(22)
		_, _, err := r.AddDateRange("c", playlist.DateRange{ID: "ad", Start: r.at(5), SCTE35Out: "0xFC30"})
		r.must(err)
		r.conforms("/live/c/")
		src, _ := r.source("/live/c/")
		l, _, _ := src.List(r.Context(), "hi", media.Query{})
		if again, _, _ := src.List(r.Context(), "hi", media.Query{}); again != l || len(l.Live.Parts) == 0 || len(l.Live.OpenParts) != 2 || len(l.Events) != 1 {
			r.Fatalf("%+v, %+v", l, l.Live)
		}
		if out, in, _ := l.Events[0].SCTE35(); string(out) != "\xfc\x30" || len(in) != 0 {
			r.Errorf("the splice is %x, and the return %x", out, in)
		}
	})
}
