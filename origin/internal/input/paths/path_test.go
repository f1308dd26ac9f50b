package paths

import (
	"errors"
	"strings"
	"testing"
)

// A rendition's playlist is not another's: URIs are resolved where they stand.
func TestURIsAreResolvedWithinTheChannel(t *testing.T) {
	f := func(from, uri, want string) {
		t.Helper()
		if got, err := Resolve("c", from, uri); err != nil || got != want {
			t.Errorf("%s in %s: %q, %v", uri, from, got, err)
		}
	}
	f("index.m3u8", "x.ts", "x.ts")
	f("a/index.m3u8", "x.ts", "a/x.ts")
	f("a/index.m3u8", "../b/x.ts", "b/x.ts")
	f("a/b.m3u8", "./c/x.ts?q=1#f", "a/c/x.ts")
	f("a/b.m3u8", "x%20y.ts", "a/x y.ts")
	f("a/b.m3u8", "/ingest/c/x.ts", "x.ts")
	// names by the clock
	f("index.m3u8", "12:30:00.ts", "12:30:00.ts")
	f("a/b.m3u8", "./12:30:00.ts", "a/12:30:00.ts")
	f("a/b.m3u8", "x:/y.ts", "a/x:/y.ts")
	f("a/b.m3u8", "100%.ts", "a/100%.ts")
	f("a/b.m3u8", "Stra%C3%9Fe%201.ts", "a/Straße 1.ts")
	// FFmpeg's whole URL of an upload
	f("a/b.m3u8", "http://127.0.0.1:8081/ingest/c/2026/x.ts?a=b", "2026/x.ts")
	f("a/b.m3u8", "HTTPS://me:secret@weir.example/ingest/k/secret/c/a/x%20y.ts", "a/x y.ts")
	f("a/b.m3u8", "//weir.example/ingest/c/x.ts", "x.ts")
	f("a/b.m3u8", "/ingest/k/secret/c/x.ts", "x.ts")
	// as for YouTube
	f("out.m3u8", "up?cid=secret&copy=0&file=out0.ts", "out0.ts")
	f("a/out.m3u8", "?file=out%200.ts&copy=0", "a/out 0.ts")
	f("a/out.m3u8", "x.ts?file=y.ts", "a/x.ts")
	bad := func(uri string, want error) {
		t.Helper()
		if got, err := Resolve("c", "a/b.m3u8", uri); !errors.Is(err, want) {
			t.Errorf("%s: %q, %v", uri, got, err)
		}
	}
	bad("http://cdn.example/live/x.ts", ErrElsewhere)
	bad("http://weir.example/ingest/d/x.ts", ErrElsewhere)
	bad("http://weir.example", ErrElsewhere)
	bad("http://weir.example/ingest/k/secret/d/x.ts", ErrElsewhere)
	bad("http://weir.example/ingest/c/../d/x.ts", ErrOutside)
	bad("http://weir.example/ingest/c/%2e%2e/%2e%2e/x.ts", ErrOutside)
	bad("/ingest/k/c/x.ts", ErrOutside)
	bad("ftp://weir.example/ingest/c/x.ts", ErrOutside)
	bad("", ErrOutside)
	bad("up?file=../../d/x.ts", ErrOutside)
	bad("up?file=%00.ts", ErrOutside)
	for _, uri := range []string{"https://me:secret@cdn.example/x.ts", "http://secret@h", "up?cid=secret"} {
		if text := QuoteURI(uri); strings.Contains(text, "secret") {
			t.Errorf("the log has %s", text)
		}
	}
}

// Two playlists may never end up under one name; nested paths and odd characters have names
// that are safe in a URL.
func TestRenditionNames(t *testing.T) {
	f := func(path, want string) {
		t.Helper()
		if got := Rendition(path); got != want {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
	f("index.m3u8", "main")
	f("main/index.m3u8", "main")
	f("x.m3u8", "x")
	f("720p/index.m3u8", "720p")
	f("720p/prog.m3u8", "720p~prog")
	f("a/b/index.m3u8", "a~b")
	f("a~b.m3u8", "a_b~"+Marked("", "a~b.m3u8")[1:])
	f("hé.m3u8", "h_~"+Marked("", "hé.m3u8")[1:])
	f(".x.m3u8", "x~"+Marked("", ".x.m3u8")[1:])
	if long := Rendition(strings.Repeat("x", 300) + ".m3u8"); len(long) != MaxName {
		t.Errorf("%d bytes: %s", len(long), long)
	}
}

// The files of one rendition differ by one number in their names.
func TestStems(t *testing.T) {
	f := func(path, stem string, number uint64) {
		t.Helper()
		s, n, ok := Stem(path)
		if strings.ReplaceAll(s, "\x00", "#") != stem || n != number || ok != (stem != "") {
			t.Errorf("%s: %q %d %v", path, s, n, ok)
		}
	}
	f("chunk-stream0-00012.m4s", "chunk-stream0-#.m4s", 12)
	f("a/v1/seg12.mp4", "a/v1/seg#.mp4", 12)
	f("7.m4s", "#.m4s", 7)
	f("v/x9y.cmfv", "v/x#y.cmfv", 9)
	f("v1/init.mp4", "", 0)
	f("init-stream1.m4s", "init-stream#.m4s", 1)
	f("s99999999999999999999999.m4s", "s#.m4s", 1<<64-1)
	f("x", "", 0)
}
