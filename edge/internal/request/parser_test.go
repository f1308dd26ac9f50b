package request

import (
	"testing"

	"weir/internal/transport/web"
)

func TestResolvePlaylistURIs(t *testing.T) {
	hls, all := NewParser(&HeaderPolicy{}, false), NewParser(&HeaderPolicy{}, true)
	base := &Target{Path: "/a b/c/index.m3u8"}
	f := func(ref, want, wantAll string) {
		t.Helper()
		if got := hls.Resolve(base, ref); got != want {
			t.Errorf("%q: %q, want %q", ref, got, want)
		}
		if got := all.Resolve(base, ref); got != wantAll {
			t.Errorf("%q under QueryAll: %q, want %q", ref, got, wantAll)
		}
	}
	f("seg1.ts", "/a b/c/seg1.ts", "/a b/c/seg1.ts")
	f("x/seg-1_2.m4s", "/a b/c/x/seg-1_2.m4s", "/a b/c/x/seg-1_2.m4s")
	f("./seg1.ts", "/a b/c/seg1.ts", "/a b/c/seg1.ts")
	f("../seg1.ts", "/a b/seg1.ts", "/a b/seg1.ts")
	f("/d/seg1.ts", "/d/seg1.ts", "/d/seg1.ts")
	f("seg%201.ts", "/a b/c/seg 1.ts", "/a b/c/seg 1.ts")
	f("seg1.ts?t=1&CMCD=x", "/a b/c/seg1.ts", "/a b/c/seg1.ts\nt=1")
	f("p.m3u8?x=1&_HLS_skip=YES", "/a b/c/p.m3u8\n_HLS_skip=YES", "/a b/c/p.m3u8\nx=1&_HLS_skip=YES")
	f("seg1.ts#t=3", "/a b/c/seg1.ts", "/a b/c/seg1.ts")
	f("../../../../seg1.ts", "/seg1.ts", "/seg1.ts")
	for _, odd := range []string{"a%2Bb.ts", "a%2fb.ts", "a//b.ts", "a(1).ts", "%ff.ts"} { // their spelling says which object it is
		want, _, err := web.ParsePath("/a%20b/c/" + odd)
		if err != nil || web.IsPlain(want) {
			t.Fatal(want, err)
		}
		f(odd, want, want)
	}
	for _, elsewhere := range []string{"", "http://h/a.ts", "HTTP://h/a.ts", "//h/a.ts", "\\\\h/a.ts", "data:x", "skd://k", "a\tb.ts", "a b.ts", "{$x}/a.ts",
		"a%00.ts", "a/./%2e%2e/%ff.ts", "a%zz.ts"} {
		f(elsewhere, "", "")
	}
}
