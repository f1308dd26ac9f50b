package archive

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/output/hls"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// segmentsOf reads words such as x7@14: the segment of epoch x with the number 7 lasts two seconds from second 14
// on. A "-" in front makes a gap.
func segmentsOf(words string) (list []indexSegment) {
	for word := range strings.FieldsSeq(words) {
		word, gap := strings.CutPrefix(word, "-")
		digits, at, _ := strings.Cut(word[1:], "@")
		number, _ := strconv.ParseUint(digits, 10, 64)
		seconds, _ := strconv.ParseFloat(at, 64)
		list = append(list, indexSegment{Number: number, Epoch: word[:1], Ext: ".ts", Date: int64(seconds * 1e9), Duration: 2 * time.Second, Gap: gap})
	}
	return list
}

func packOf(words string) *pack {
	p, _ := newPack("c", packID{}, &index{Renditions: []indexRendition{{Name: "a", Target: 2, Segments: segmentsOf(words)}}})
	return p
}

// Whatever packs repeat or contradict, a playlist has each moment once, and a discontinuity where media do not continue.
func TestAChainHasEachMomentOnce(t *testing.T) {
	f := func(want, own string, stored ...string) {
		t.Helper()
		var packs []*pack
		for _, words := range stored {
			packs = append(packs, packOf(words))
		}
		var mine []media.Segment
		for r, i := packOf(own).renditions["a"], 0; i < len(r.entries); i++ {
			mine = append(mine, r.entries[i].Segment)
		}
		var got []string
		list := newChain(packs, "a", time.Unix(0, 0), time.Unix(100, 0), mine).segments
		for i, s := range list {
			if i > 0 && (s.Timeline != list[i-1].Timeline || s.Number != list[i-1].Number+1) {
				got = append(got, "|")
			}
			got = append(got, map[bool]string{true: "-"}[s.Gap]+s.Epoch+fmt.Sprint(s.Number))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q and %q make %q, want %q", stored, own, got, want)
		}
	}
	f("x1 x2 x3 x4", "x3@4 x4@6", "x1@0 x2@2", "x2@2 x3@4")
	f("x1 x2 x3", "", "x1@0 -x2@2 x3@4", "x2@2")                   // the follower filled a gap
	f("x1 -x2 | x9", "", "x1@0 -x2@2", "x9@16")                    // a hole
	f("x1 x2 y3 y4", "y4@4.5", "x1@0 x2@2", "y3@2.5")              // a new leader overlaps
	f("x1 x2 x3 | y4", "", "x1@0 x2@2 x3@4", "y2@2 y3@4 y4@6")     // a split
	f("x1 x2 x3 | y4", "y4@6", "x1@0 x2@2 x3@4", "y2@2 y3@4 y4@6") // and this origin has the winner's
	f("x2 x3", "", "y2@0 y3@2", "x2@1.9 x3@3.9")                   // the older publishing, wherever its segments begin
	f("x1 | x4 | x3", "", "x1@0 x2@2 x3@4", "x4@2")                // the clock was set back
	f("x900 | y1 y2", "y2@12", "x900@0", "y1@10")                  // the channel began again with lower numbers
}

// Whatever index is accepted makes a playlist that parses, and keys that a store takes.
func FuzzIndex(f *testing.F) {
	x := index{Version: version, Inits: map[string][]byte{"init-0.mp4": {1}}, Renditions: []indexRendition{{Name: "a", Target: 2, Segments: segmentsOf("x999@0 -x1000@2 y1001@4")}}}
	x.Renditions[0].Segments[0].Init = "init-0.mp4"
	text, _, _ := x.encode()
	for _, change := range [][2]string{{}, {`"a"`, `"../a"`}, {`".ts"`, `"\n#"`}, {`"x"`, `"x/y"`}, {"init-0", "init-/"}, {`"n":999`, `"n":5000`}} {
		f.Add(bytes.Replace(text, []byte(change[0]), []byte(change[1]), 1))
	}
	a := newArchive(f, blob.NewMemory(), 1<<20)
	f.Fuzz(func(t *testing.T, text []byte) {
		id := packID{end: 1, hash: hashOf(text)}
		x, err := parseIndex(id, text)
		if err != nil {
			return
		}
		for _, key := range x.references("c", id) {
			if r, _ := parseReference(key); blob.CheckKey(key) != nil || r.packID != id && r.last < 1<<63 && r.last > 0 {
				t.Fatalf("the key %q", key)
			}
		}
		p, _ := newPack("c", id, x)
		for name := range p.renditions {
			list := newChain([]*pack{p}, name, time.Unix(0, 0), time.Unix(1<<32, 0), nil).segments
			if len(list) == 0 || bytes.Contains(text, []byte(`"r"`)) { // tags are the playlist package's
				continue
			}
			x := &dvr.List{Slice: list, Cache: a.opts.Playlists, Channel: id.hash}
			resp := x.Playlist(&media.Listing{Track: name, Target: time.Second}, false, false).Response(&web.Request{Method: http.MethodGet}, media.Lifetime{})
			body, _ := web.ReadAll(t.Context(), resp.Body, 1<<30)
			if m, err := playlist.ParseMedia(body); err != nil || len(m.Segments) != len(list) {
				t.Fatalf("%v:\n%s", err, body)
			}
		}
	})
}

func newArchive(t testing.TB, s blob.Store, memory int64) *Archive {
	count := prometheus.NewCounter(prometheus.CounterOpts{Name: "count"})
	lists, _ := dvr.NewCache(dvr.Options{Bytes: memory / 32, Renderings: count, Segments: count})
	a, err := New(Options{Bucket: s, Channels: func() []Channel { return nil }, Depth: func(string) time.Duration { return 0 }, Playlists: lists,
		Slab: spool.NewSlab(spool.SlabOptions{}), Memory: memory, Metrics: NewMetrics(nil), Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// filled returns a bucket with the indexes of channel c for so long before now, in segments of that duration.
func filled(t testing.TB, now time.Time, depth, each time.Duration, renditions int) blob.Store {
	s := blob.NewMemory()
	put := func(key string, text []byte) {
		if err := s.Put(context.Background(), key, bytes.NewReader(text), int64(len(text))); err != nil {
			t.Fatal(err)
		}
	}
	put(depthKey("c", depth), nil)
	for start := now.Add(-depth); start.Before(now); start = start.Add(5 * time.Minute) {
		x := index{Version: version}
		var list []indexSegment
		for at := start; at.Sub(start) < 5*time.Minute; at = at.Add(each) {
			list = append(list, indexSegment{Number: uint64(at.UnixNano() / int64(each)), Epoch: "n0p8mq6kz0x", Ext: ".ts", Date: at.UnixNano(), Duration: each, Size: 1 << 20, Sum: 1 << 31})
		}
		for i := range renditions {
			x.Renditions = append(x.Renditions, indexRendition{Name: fmt.Sprint("r", i), Target: int(each.Seconds()), Segments: list})
		}
		text, id, _ := x.encode()
		put(id.key("c"), text)
	}
	return s
}

func (a *Archive) playlist(t testing.TB, from time.Time, d time.Duration) *web.Response {
	req := &web.Request{Method: http.MethodGet, Header: web.NewHeader("Accept-Encoding", "gzip")}
	past, _ := (&source{a, &Channel{Name: "c", Depth: 1000 * time.Hour}}).Past(playlist.Span{Start: from, End: from.Add(d)}.String()[1:])
	resp, _, err := hls.Serve(context.Background(), req, media.Selection{Source: past, Track: "r0"}, nil)
	if err != nil || resp == nil || resp.Status != http.StatusOK {
		t.Fatalf("%v from %v: %v, %v", d, from, resp, err)
	}
	return resp
}

// Viewers go through all of a deep archive, and the origin keeps no more of it than its share of the memory.
func TestMemoryDoesNotGrowWithDepth(t *testing.T) {
	const memory, depth = 4 << 20, 72 * time.Hour
	now := time.Now().UTC().Truncate(time.Hour)
	a := newArchive(t, filled(t, now, depth, 30*time.Second, 1), memory)
	for from := now.Add(-depth); from.Before(now); from = from.Add(6 * time.Hour) {
		a.playlist(t, from, 6*time.Hour).Close()
	}
	if u := a.cache.Usage(); u.Bytes > memory/16 || u.Values > 150 || u.Loads > 0 || a.opts.Playlists.Bytes() > memory/32 {
		t.Errorf("%d listings and indexes of %d bytes are kept, and %d bytes of playlists", u.Values, u.Bytes, a.opts.Playlists.Bytes())
	}
}

// The playlist of five renditions in segments of two seconds, from a bucket without latency.
func BenchmarkPlaylist(b *testing.B) {
	now := time.Now().UTC().Truncate(time.Hour)
	s := filled(b, now, 25*time.Hour, 2*time.Second, 5)
	for _, d := range []time.Duration{time.Hour, 24 * time.Hour} {
		for _, state := range []string{"cold", "cached"} {
			b.Run(fmt.Sprintf("%.0fh/%s", d.Hours(), state), func(b *testing.B) {
				a := newArchive(b, s, 1<<30)
				a.playlist(b, now.Add(-d), d).Close()
				for b.Loop() {
					if state == "cold" {
						a.cache = newCache(a.opts.Memory / 16)
					}
					a.playlist(b, now.Add(-d), d).Close()
				}
			})
		}
	}
}
