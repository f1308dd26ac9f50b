package playback_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/media"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// firstPattern is that of a marked chunker's first segment. The patterns soon begin again.
const firstPattern = 253

// variants returns both variants of a marked file, after it has checked what holds for all.
func (r *rig) variants(target string) (a, b answer) {
	r.Helper()
	a, b = r.request("GET", target), r.request("GET", watermark.SecondPath(target))
	switch pattern := a.header.Get(watermark.Field); {
	case a.status != http.StatusOK || b.status != http.StatusOK:
		r.Fatalf("%s: %d and %d, %.200q", target, a.status, b.status, b.body)
	case pattern == "" || pattern != b.header.Get(watermark.Field):
		r.Errorf("%s has the patterns %q and %q", target, pattern, b.header.Get(watermark.Field))
	case bytes.Equal(a.body, b.body) || a.header.Get("ETag") == b.header.Get("ETag"):
		r.Errorf("%s has the same bytes or entity tag in both variants", target)
	case len(a.body) != len(b.body) || bytes.Contains(slices.Concat(a.body, b.body), []byte("twin")):
		r.Errorf("%s has %d and %d bytes, or a twin", target, len(a.body), len(b.body))
	}
	return a, b
}

func (r *rig) flagged(want bool, targets ...string) {
	r.Helper()
	for _, target := range targets {
		if a := r.request("GET", target); a.status != http.StatusOK || a.header.Has(watermark.ListingField) != want {
			r.Errorf("%s: %d, %v", target, a.status, a.header)
		}
	}
}

func (r *rig) offered(target string) progressive.Variant {
	r.Helper()
	var list []progressive.Variant
	r.must(json.Unmarshal(r.body(target), &list))
	return list[0]
}

func TestEachSourceAndFormatHasBothVariants(t *testing.T) {
	o := recorded
	o.Bucket, o.Defaults.Window, o.Defaults.Archive, o.Defaults.Retention = blob.NewMemory(), time.Minute, 10*time.Minute, 62*time.Second
	inRig(t, o, &strings.Builder{}, func(r *rig) {
		c := r.chunkerOf(true)
		c.push(5 * 8)
		want := map[string][2][]byte{}
		for i, s := range r.list("/live/c/hi/index.m3u8").Segments {
			a, b := r.variants("/live/c/hi/" + s.URI)
			if got := a.header.Get(watermark.Field); got != watermark.Pattern(firstPattern+i).String() {
				r.Errorf("segment %d has pattern %s", i, got)
			}
			want[s.URI] = [2][]byte{a.body, b.body}
			if i == 0 && bytes.Contains(r.body("/live/c/hi/"+s.Map.URI), []byte("twin")) {
				r.Error("the init segment says that it has twins")
			}
		}
		r.flagged(true, "/live/c/hi/index.m3u8", "/live/c/hi/steady.m3u8", "/live/c/hi/ts.m3u8", r.span(0, 4)+"hi/index.m3u8")
		r.flagged(false, "/live/c/index.m3u8", "/live/c/"+progressive.StreamOffer) // that would cost every title a listing
		r.variants(fmt.Sprintf("/live/c/hi/%s", r.slotAt(r.at(6))))
		m, err := playlist.ParseMultivariant(r.body("/live/c/index.m3u8"))
		r.must(err)
		var rate int64
		for _, both := range want {
			rate = max(rate, int64(len(both[0]))*8/2)
		}
		if i := slices.IndexFunc(m.Variants, func(v playlist.Variant) bool { return v.URI == "hi/index.m3u8" }); len(m.IFrames) > 0 || m.Variants[i].Bandwidth > rate*11/10 {
			r.Errorf("a variant has %d bit/s, and the playlist has %+v", rate, m)
		}

		c.push(5 * 40)
		_, err = r.MakeAsset(r.Context(), origin.AssetRequest{Asset: "a", Channel: "c", Start: r.at(0), End: r.at(14)})
		r.must(err)
		for _, x := range []struct {
			*rig
			dir string
		}{{r, r.span(0, 14)}, {r.another(o), r.span(0, 14)}, {r, "/vod/a/"}} {
			x.flagged(true, x.dir+"hi/index.m3u8", x.dir+"hi/ts.m3u8")
			target := beside(x.dir+"hi/", x.list(x.dir + "hi/index.m3u8").Segments[1].URI)
			if a, b := x.variants(target); !bytes.Equal(a.body, want[path.Base(target)][0]) || !bytes.Equal(b.body, want[path.Base(target)][1]) {
				r.Errorf("%s of %s differs from the live segment", target, x.dir)
			}
			x.variants(beside(x.dir+"hi/", x.list(x.dir + "hi/ts.m3u8").Segments[1].URI))
			v := x.offered(x.dir + progressive.StreamOffer)
			a, b := x.variants(v.Path)
			for _, field := range []string{progressive.NextField, progressive.FormatField} {
				if a.header.Get(field) != b.header.Get(field) {
					r.Errorf("the variants of %s differ in %s", v.Path, field)
				}
			}
			if a := x.request("GET", x.dir+"hi/"+progressive.Whole); v.Whole != "" || !progressive.Refuses(a.status) {
				r.Errorf("%s is one file: %+v, %d", x.dir, v, a.status)
			}
		}
		if v := r.offered("/vod/a/" + progressive.FileOffer); !progressive.IsChunk(v.Path) || v.Matroska != "" {
			r.Errorf("the recording is offered as %+v", v)
		}
	})
}

// slotAt returns the name of the slot of simple.mpd that has a time.
func (r *rig) slotAt(t time.Time) string {
	_, rest, _ := strings.Cut(string(r.body("/live/c/simple.mpd")), `media="hi/`)
	template, _, _ := strings.Cut(rest, `"`)
	return strings.Replace(template, "$Number$", fmt.Sprint(t.Unix()/2), 1)
}

// The parts of a variant add up to it, also while it grows and before it has begun, under every scheme whose parts do.
func TestMarkedSegmentsGrowInBothVariants(t *testing.T) {
	for _, scheme := range []media.Scheme{media.Clear, media.CBCS, media.CENC} {
		inRig(t, encrypting(origin.Options{}, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
			c := r.chunkerOf(true)
			c.push(5*5 + 2)
			open := r.newestInMPD()
			n, _ := dvr.NumberIn(path.Base(open))
			targets := []string{open, strings.Replace(open, fmt.Sprint(n), fmt.Sprint(n+1), 1)}
			var grown [4]chan answer
			for i := range grown {
				grown[i] = make(chan answer, 1)
				target := []string{targets[i/2], watermark.SecondPath(targets[i/2])}[i%2]
				go func() { grown[i] <- r.request("GET", target) }()
			}
			synctest.Wait()
			c.push(10)
			for i, target := range targets {
				a, b := r.variants(target)
				for k, want := range []answer{a, b} {
					got := <-grown[2*i+k]
					if !bytes.Equal(got.body, want.body) || got.header.Get(watermark.Field) != want.header.Get(watermark.Field) || got.header.Get("ETag") != want.header.Get("ETag") {
						r.Errorf("variant %d of %s has grown to %d bytes, %v", k, target, len(got.body), got.header)
					}
				}
				iv := func(p []byte) []byte { return p[bytes.Index(p, []byte("senc"))+12:][:8] }
				if scheme == media.CENC && bytes.Equal(iv(a.body), iv(b.body)) {
					r.Errorf("the variants of %s have one IV", target)
				}
			}
		})
	}
}

// A segment that is requested before it begins may get another pattern than expected. The player must learn that with the
// first media, and then get it at once. Parts that it waits for are always right.
func TestAChangeOfTheWatermarkCostsOneRequest(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		c := r.chunker()
		c.push(5 * 4)
		later := func(target string) chan answer {
			got := make(chan answer, 1)
			go func() { got <- r.request("GET", target) }()
			synctest.Wait()
			return got
		}
		for _, step := range []struct {
			name   string
			change func()
			chunks int // until the origin publishes; the first segment with a new init segment has to be whole
		}{{"on", func() { c.mark(true) }, 5}, {"restart", func() { c.jump += 100 }, 2}, {"off", func() { c.mark(false) }, 5}} {
			list := r.list("/live/c/hi/index.m3u8")
			last := list.Segments[len(list.Segments)-1].URI
			n, _ := dvr.NumberIn(last)
			next := "/live/c/hi/" + strings.TrimSuffix(last, fmt.Sprint(n, ".m4s")) + fmt.Sprint(n+1, ".m4s")
			part, early := later("/live/c/hi/"+list.Hints[0].URI), make(chan error, 1)
			resp, err := r.Viewers().Serve(r.Context(), &web.Request{Method: "GET", Path: next})
			r.must(err)
			go func() {
				defer resp.Close()
				_, err := web.ReadAll(r.Context(), resp.Body, 0) // no byte may come under that header
				early <- err
			}()
			synctest.Wait()
			step.change()
			c.push(step.chunks)
			if len(early) == 0 || len(part) == 0 {
				t.Fatalf("%s: a request still waits after the first media", step.name)
			}
			again := later(next)
			c.push(10 - step.chunks)
			want := r.request("GET", next)
			if (want.header.Get(watermark.Field) == "") != (step.name == "off") || want.status != http.StatusOK {
				t.Errorf("%s: the segment has %d, %v", step.name, want.status, want.header)
			}
			if err := <-early; !errors.Is(err, web.ErrAborted) || !strings.Contains(err.Error(), "abandoned") {
				t.Errorf("%s: the early request ends with %v", step.name, err)
			}
			for i, got := range []answer{<-again, <-part} {
				if len(got.body) == 0 || !bytes.HasPrefix(want.body, got.body) || got.header.Get(watermark.Field) != want.header.Get(watermark.Field) {
					t.Errorf("%s: request %d got %d, %d bytes, %v", step.name, i, got.status, len(got.body), got.header)
				}
			}
		}
	})
}

func TestWholeEncryptionKeepsTheVariantsApart(t *testing.T) {
	scheme := media.AES128
	inRig(t, encrypting(origin.Options{}, &scheme, keys{}, nil), &strings.Builder{}, func(r *rig) {
		r.chunkerOf(true).push(5 * 4)
		for _, list := range []string{"/live/c/hi/index.m3u8", "/live/c/hi/ts.m3u8"} {
			r.flagged(true, list)
			r.variants(beside(list, r.list(list).Segments[1].URI))
		}
	})
}

func TestOnlyMarkedMediaHaveASecondPath(t *testing.T) {
	inRig(t, origin.Options{}, &strings.Builder{}, func(r *rig) {
		r.chunker().push(5 * 4)
		r.flagged(false, "/live/c/index.m3u8", "/live/c/hi/index.m3u8", "/live/c/index.mpd")
		first := r.list("/live/c/hi/index.m3u8").Segments[0]
		for _, name := range []string{first.URI, first.Map.URI, "index.m3u8", r.list("/live/c/hi/ts.m3u8").Segments[0].URI} {
			target := "/live/c/hi/" + name
			if a, b := r.request("GET", target), r.request("GET", watermark.SecondPath(target)); a.header.Has(watermark.Field) || b.status != http.StatusNotFound {
				r.Errorf("%s has %v, and its second path is %d", target, a.header, b.status)
			}
		}
	})
}
