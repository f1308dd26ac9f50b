package edge

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Low-latency players fetch a playlist several times a second. With a token in the query each response
// contains it for every part; compression brings that down to a fortieth.
func TestPlaylistsWithQueryTokensAreCompressed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, sign := signer(t)
		s := newStudio()
		s.list("/a/v/index.m3u8", 1, 50, "Vary", "Accept-Encoding", "Content-Type", "application/vnd.apple.mpegurl")
		e := newEdge(t, Options{Tokens: src}, s)
		tok := sign(time.Hour, "/a/")
		for _, target := range []string{"/a/v/index.m3u8?token=" + tok, "/a/v/index.m3u8?_HLS_skip=YES&token=" + tok} {
			plain := get(t, e, target)
			g := gunzipped(t, e, target)
			if g.text != plain.text || strings.Count(g.text, "?token="+tok) != 50 {
				t.Errorf("%s: %q, plain %q", target, g.text, plain.text)
			}
			if h := g.Flatten(); strings.Count(h.Joined("Vary"), "Accept-Encoding") != 1 {
				t.Errorf("%s: %v", target, h)
			}
			raw := get(t, e, target, "Accept-Encoding", "br, gzip;q=0.5")
			if len(raw.text) > len(plain.text)/10 {
				t.Errorf("%s: %d bytes of %d", target, len(raw.text), len(plain.text))
			}
			head := ask(t, e, newRequest("HEAD", target, "Accept-Encoding", "gzip"))
			if head.Status != 200 || head.Get("Content-Encoding") != "gzip" {
				t.Errorf("HEAD %s: %d %v", target, head.Status, head.Flatten())
			}
			if g := get(t, e, target, "Accept-Encoding", "gzip;q=0"); g.text != plain.text || g.Get("Content-Encoding") != "" {
				t.Errorf("%s: who refuses gzip gets %v", target, g.Flatten())
			}
		}
	})
}

// With variables the compressed text is the same for all viewers, and has its own validator.
func TestPlaylistsWithVariablesAreCompressed(t *testing.T) {
	src, sign := signer(t)
	e := newEdge(t, Options{Tokens: src, QueryVariables: func() bool { return true }}, &fake{answer: media})
	target := func() string { return "/l/i.m3u8?token=" + sign(time.Hour, "/l") }
	plain, a, b := get(t, e, target()), gunzipped(t, e, target()), gunzipped(t, e, target())
	tag := a.Get("ETag")
	if a.text != plain.text || b.text != plain.text || tag == "" || tag != b.Get("ETag") || tag == plain.Get("ETag") {
		t.Errorf("%v %q, %v %q", a.Flatten(), a.text, plain.Flatten(), plain.text)
	}
	for coding, want := range map[string]int{"gzip": 304, "identity": 200} {
		if g := get(t, e, target(), "If-None-Match", tag, "Accept-Encoding", coding); g.Status != want {
			t.Errorf("the packed one's validator, for %s: %d", coding, g.Status)
		}
	}
}
