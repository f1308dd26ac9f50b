package edge

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/live"
	"weir/edge/internal/request"
)

func gzipped(text string) string {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return b.String()
}

// A steered playlist is a representation of its own: it has the same strong validator at all edges,
// whatever encoding upstream used, and works with 304 and ranges. Upstream is revalidated with its own
// validator, and other edges get the original.
func TestSteeredPlaylistHasItsOwnETag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStudio()
		s.put("/a/index.m3u8", gzipped(ladder), "Content-Encoding", "gzip", "ETag", `"up"`, "Last-Modified", "Sun, 06 Nov 1994 08:49:37 GMT",
			"Cache-Control", "max-age=2", "Content-Type", "application/vnd.apple.mpegurl", request.SteerableField, "1")
		plain := awareEdge(t, live.PlaylistsOptions{}, Options{}, s)
		if g := get(t, plain, "/a/index.m3u8", "Accept-Encoding", "gzip"); g.Get("ETag") != `"up"` || g.Get(request.SteerableField) != "" || strings.Contains(g.text, "STEERING") {
			t.Errorf("without steering it is another: %v", g.Flatten())
		}
		e := awareEdge(t, live.PlaylistsOptions{}, Options{Steering: steeringOf(threeEdges())}, s)
		g, shown := get(t, e, "/a/index.m3u8", "Accept-Encoding", "gzip"), gunzipped(t, e, "/a/index.m3u8")
		tag := g.Get("ETag")
		if h := g.Flatten(); !strings.HasPrefix(shown.text, "#EXTM3U\n#EXT-X-CONTENT-STEERING:") || len(tag) != 29 || h.Has("Last-Modified") ||
			h.Has(request.SteerableField) || h.Get("Cache-Control") == "" {
			t.Fatalf("%v %q", h, g.text)
		}
		says(t, e, "/a/index.m3u8", 304, "", "If-None-Match", tag, "Accept-Encoding", "gzip")
		says(t, e, "/a/index.m3u8", 200, g.text, "If-None-Match", `"up"`, "Accept-Encoding", "gzip")
		says(t, e, "/a/index.m3u8", 206, g.text[:9], "Range", "bytes=0-8", "If-Range", tag, "Accept-Encoding", "gzip")
		if resp, ok := atOnce(e, newRequest("GET", "/a/index.m3u8", "Accept-Encoding", "gzip")); !ok || read(resp).text != g.text {
			t.Error("a hit is not one, or another")
		}
		wait(3 * time.Second)
		s.total()
		if get(t, e, "/a/index.m3u8", "If-None-Match", tag, "Accept-Encoding", "gzip").Status != 304 || s.total() != 1 {
			t.Error("renewed by upstream's 304 it is another")
		}
		s.put("/a/index.m3u8", strings.Replace(ladder, "WIDTH=1", "WIDTH=3", 1), "Cache-Control", "max-age=2")
		wait(3 * time.Second)
		if g := get(t, e, "/a/index.m3u8", "If-None-Match", tag, "Accept-Encoding", "gzip"); g.Status != 200 || g.Get("ETag") == tag || !strings.Contains(gunzipped(t, e, "/a/index.m3u8").text, "WIDTH=3,") {
			t.Errorf("a new version: %d %v", g.Status, g.Flatten())
		}
	})
}

// Media playlists, errors, and playlists with a steering server of their own stay unchanged.
func TestOnlyMultivariantPlaylistsAreSteered(t *testing.T) {
	s := newStudio()
	s.list("/a/hi.m3u8", 1, 3, "ETag", `"m"`)
	theirs := ladder + "#EXT-X-CONTENT-STEERING:SERVER-URI=\"https://s.example/\"\n"
	s.put("/a/theirs.m3u8", theirs, "ETag", `"t"`)
	e := awareEdge(t, live.PlaylistsOptions{}, Options{Steering: steeringOf(threeEdges())}, s)
	for range 2 {
		if g := says(t, e, "/a/hi.m3u8", 200, windowOf(1, 3)); g.Get("ETag") != `"m"` {
			t.Errorf("%v", g.Flatten())
		}
		if g := says(t, e, "/a/theirs.m3u8", 200, theirs); g.Get("ETag") != `"t"` || g.Get(request.SteerableField) != "" {
			t.Errorf("%v", g.Flatten())
		}
	}
}

// Every viewer who begins asks for a multivariant playlist once, and all who watch ask
// where to play from every few seconds.
func BenchmarkSteering(b *testing.B) {
	s := newStudio()
	s.put("/a/index.m3u8", gzipped(ladder), "Content-Encoding", "gzip", "Cache-Control", "max-age=3600")
	e := awareEdge(b, live.PlaylistsOptions{}, Options{Steering: steeringOf(threeEdges())}, s)
	get(b, e, "/a/index.m3u8", "Accept-Encoding", "gzip")
	f := func(name string, target string) {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				resp, err := e.Serve(b.Context(), newRequest("GET", target, "Accept-Encoding", "gzip"))
				if err != nil || resp.Status != 200 {
					b.Fatal(resp, err)
				}
				resp.Close()
			}
		})
	}
	f("playlist", "/a/index.m3u8")
	f("manifest", "/a/weir-steering.json?via=e1.a&_HLS_pathway=e2.a&_HLS_throughput=5000000")
}
