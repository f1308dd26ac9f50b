package web

import (
	"errors"
	"net/url"
	"strings"
	"testing"
)

func TestPathsAreDecodedOnce(t *testing.T) {
	f := func(in, want string) {
		t.Helper()
		if got, err := CleanPath(in); err != nil || got != want {
			t.Errorf("CleanPath(%q) = %q, %v", in, got, err)
		}
	}
	f("/", "/")
	f("/live/news/index.m3u8", "/live/news/index.m3u8")
	f("/live/news/", "/live/news/")
	f("/%6cive/a%20b", "/live/a b")
	f("/a%2Eb", "/a.b")
	f("/...", "/...")
	f("/a/..b/.c", "/a/..b/.c")
	f("/a;x=1", "/a;x=1")
	f("/Streams(v.cmfv)", "/Streams(v.cmfv)")
	f("/%252e%252e/", "/%2e%2e/") // an escaped percent sign is just that
	f("/%C3%A9", "/é")
	f("/a+b", "/a+b")
}

var badPaths = []string{
	"", "a", "*", "http://h/a", "//", "//a", "/a//b", "/a//", "/.", "/..", "/./", "/a/../b", "/a/..", "/a/./b",
	"/%2e%2e/b", "/a/%2E%2e", "/a/.%2e/b", "/%2e", "/a%2fb", "/a%2Fb", "/a%5cb", `/a\b`, "/a%00b", "/a\x00b", "/a\nb", "/a%0d%0ab", "/a%7f",
	"/a/..;/b", "/a/..;v=1/b", "/a/..%3b/b", "/a/.;", "/%", "/%2", "/%zz", "/a%", "/%ff", "/\xff", "/%c3", "/%c0%ae%c0%ae/",
}

// Paths that servers read differently are refused: a token for /live/a must not allow /live/a/../b.
func TestAmbiguousPathsAreRefused(t *testing.T) {
	for _, in := range badPaths {
		if got, err := CleanPath(in); !errors.Is(err, ErrBadPath) {
			t.Errorf("CleanPath(%q) = %q, %v", in, got, err)
		}
	}
	if _, err := CleanPath("/" + strings.Repeat("a", MaxPath)); err == nil {
		t.Error("a path without bounds")
	}
}

func FuzzCleanPath(f *testing.F) {
	for _, in := range badPaths {
		f.Add(in)
	}
	f.Add("/live/news/index.m3u8")
	f.Add("/%252e/a%20b/")
	f.Add("/" + strings.Repeat("é", MaxPath/3)) // is longer on the wire
	f.Fuzz(func(t *testing.T, in string) {
		p, err := CleanPath(in)
		if err != nil {
			return
		}
		if p[0] != '/' || strings.Contains(p, "//") || strings.Contains(p+"/", "/../") || strings.Contains(p+"/", "/./") ||
			strings.ContainsAny(p, "\\\x00\r\n") || strings.ToValidUTF8(p, "") != p {
			t.Fatalf("CleanPath(%q) = %q", in, p)
		}
		if again, err := CleanPath(EscapePath(p)); err != nil || again != p {
			t.Fatalf("%q goes on the wire as %q and comes back as %q, %v", p, EscapePath(p), again, err)
		}
	})
}

// An edge sends paths to the origin as they came, and equivalent ones are one object (RFC 3986 section 6.2.2).
func TestEquivalentPathsAreNormalised(t *testing.T) {
	f := func(escaped string, spellings ...string) {
		t.Helper()
		for _, raw := range append(spellings, escaped) {
			p, sent, err := ParsePath(raw)
			if err != nil || EscapePath(p) != escaped || sent != raw && sent+escaped != raw {
				t.Errorf("%q is %q, sent as %q or %q, %v", raw, p, EscapePath(p), sent, err)
			}
		}
	}
	f("/a/b.ts", "/%61/b%2ets", "/a/b%2Ets")
	f("/a~b", "/a%7Eb", "/a%7eb")
	f("/a%2Bb", "/a%2bb")
	f("/a%20b", "/%61%20b")
	f("/%C3%A9", "/%c3%a9", "/\xc3\xa9")
	f("/%E9", "/%e9", "/\xe9")
	f("/a%7Cb", "/a|b")
	f("/a%5Cb", "/a%5cb", `/a\b`)
	f("/a/../b", "/a/%2e%2E/b", "/a/.%2e/b")
	f("/%252B")
	for _, raw := range []string{"/a%2Fb", "/a%3Bb", "//", "//a", "/a//b", "/a//", "/./a", "/a/.", "/a/..", "/a/...", "/a(b)", "/a%28b%29", "/a!*'[]", "/a+b;c=d,e:f@g&h$i"} {
		f(raw)
	}
}

// A path of HTTP/2 may contain a space, which would end the path in HTTP/1.1.
func TestSpaceInAPathIsEscaped(t *testing.T) {
	for _, raw := range []string{"/a b", "/a HTTP/1.1", "/%2b/a b"} {
		p, sent, err := ParsePath(raw)
		if err != nil || sent != "" || strings.Contains(EscapePath(p), " ") {
			t.Errorf("%q is sent as %q, %q, %v", raw, EscapePath(p), sent, err)
		}
	}
}

// Different paths are never one object, not even if a server decodes them to the same.
func TestDifferentPathsStayDifferent(t *testing.T) {
	seen := map[string]string{}
	for _, raw := range []string{"/a+b", "/a%2Bb", "/a%252Bb", "/a b", "/a%012Bb", "/a/b", "/a%2Fb", "/a//b", "/a/./b", "/a;b", "/a%3Bb", "/a(b", "/a%28b", "/a%E9b", "/a%25E9b", "/a%EF%BF%BDb", "/a%5Cb", "/a/../a/b"} {
		p, _, err := ParsePath(raw)
		if err != nil {
			if raw != "/a%012Bb" {
				t.Errorf("%q: %v", raw, err)
			}
			continue
		}
		if other, ok := seen[p]; ok {
			t.Errorf("%q and %q are both %q", raw, other, p)
		}
		seen[p] = raw
	}
}

// No path leaves the root of its origin or contains a line break.
func TestPathsAboveTheRootAreRefused(t *testing.T) {
	for _, raw := range []string{"", "a", "*", "/..", "/../a", "/a/../../b", "/%2e%2e/a", "/a/..%2F..%2fb", `/..\a`, "/..%5ca", "/a%2Fb/../../c", "/a%5Cb/../..", `/a\b/../../c`, "/a//../..", "/a/..;/..;/b", "/..;x", "/%", "/%2", "/%zz", "/a%00", "/a%0d%0aX:%20b", "/a\nb", "/a%7f", "/a\x01b",
		"/" + strings.Repeat("a", MaxPath), "/" + strings.Repeat("é", MaxPath/3)} {
		if p, _, err := ParsePath(raw); !errors.Is(err, ErrBadPath) {
			t.Errorf("%.40q is %.40q, %v", raw, p, err)
		}
	}
}

// A purge reaches an object under each spelling that a server may take for it.
func TestWidePath(t *testing.T) {
	f := func(raw, want string) {
		t.Helper()
		p, _, err := ParsePath(raw)
		if got := WidePath(p); err != nil || got != want {
			t.Errorf("%q may be %q, want %q, %v", raw, got, want, err)
		}
	}
	f("/a+b", "/a+b")
	f("/a%2Bb", "/a+b")
	f("/a%2Fb", "/a/b")
	f("/a%5Cb", "/a/b")
	f("//a//b//", "/a/b/")
	f("/x/../a/./b/.", "/a/b/")
	f("/a/..", "/")
	f("/x/..;v=1/a", "/a")
	f("//", "/")
	f("/a(b)", "/a(b)")
	f("/%E9", "/%E9")
}

// Other edges request paths as net/url writes them, and older ones have them on their disks: they must not change.
func FuzzParsePath(f *testing.F) {
	for _, in := range badPaths {
		f.Add(in)
	}
	f.Add("/a%2Bb(c)//d%2F..%2Fe/../f%E9|é")
	f.Add("/a%012B")
	f.Fuzz(func(t *testing.T, in string) {
		p, sent, err := ParsePath(in)
		if err != nil {
			return
		}
		out := EscapePath(p)
		if sent == "" && out != in && !strings.Contains(in, " ") || sent != "" && (sent != in || strings.Contains(in, " ")) || len(out) > MaxPath {
			t.Fatalf("%q is sent as %q, %q", in, out, sent)
		}
		if again, other, err := ParsePath(out); err != nil || again != p || other != "" {
			t.Fatalf("%q is %q, sent as %q, which is %q, %q, %v", in, p, out, again, other, err)
		}
		for i, s := range strings.Split(p[1:], "/") {
			if s == "." || s == ".." || s == "" && i < strings.Count(p, "/")-1 {
				t.Fatalf("%q is %q", in, p)
			}
		}
		clean, err := PlainPath(p)
		if IsPlain(p) && (err != nil || clean != p || (&url.URL{Path: p}).EscapedPath() != out) {
			t.Fatalf("%q is %q, clean %q, sent as %q, %v", in, p, clean, out, err)
		}
		if err == nil && WidePath(p) != clean {
			t.Fatalf("%q may be %q, and is %q", in, WidePath(p), clean)
		}
		if u, err := url.ParseRequestURI(out); err != nil || u.EscapedPath() != out {
			t.Fatalf("%q is sent as %q, which net/http does not: %v", in, out, err)
		}
	})
}
