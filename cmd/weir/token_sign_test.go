package main

import (
	"regexp"
	"strings"
	"testing"
)

// A link that weir prints opens, however its path is written; where it never would, an error says
// which two things do not fit.
func TestSignedLinksOpen(t *testing.T) {
	t.Chdir(t.TempDir())
	if code, _, errs := weir(t, "", "token", "keygen", "--out", "k1"); code != 0 {
		t.Fatal(errs)
	}
	sign := func(url string, args ...string) (int, string, string) {
		return weir(t, "", append([]string{"token", "sign", "--key", "k1.pem", "--url", url}, args...)...)
	}
	opens := func(url string, args ...string) string {
		t.Helper()
		code, out, errs := sign(url, args...)
		if code != 0 {
			t.Errorf("%s %q: %s", url, args, errs)
			return ""
		}
		out = strings.TrimSpace(out)
		if code, _, errs := weir(t, "", "token", "explain", "--key", "k1.pub.pem", out); code != 0 {
			t.Errorf("%s %q: %s", url, args, errs)
		}
		return out
	}
	opens("http://e:8090/my%20film/a.ts", "--path", "/my%20film/")
	opens("http://e:8090/my%20film/a.ts", "--path", "/my film/")
	opens("http://e:8090/my film/ü.ts", "--path", "/vod/", "--path", "/my%20film/%C3%BC.ts")
	opens("http://e:8090/my%2520film/a.ts", "--path", "/my%20film/")
	opens("http://e:8090/100%25/a.ts", "--path", "/100%/")
	opens("http://e:8090/vod/film.m3u8", "--path", "/vod/", "--from", "2126-01-01T00:00:00Z")
	if got := opens("http://e:8090", "--path", "/"); !strings.HasSuffix(got, "/") {
		t.Error(got)
	}
	capped := opens("http://e:8090/a.m3u8", "--path", "/", "--max-bitrate", "2.5Mbit/s")
	if _, out, _ := weir(t, "", "token", "explain", "--key", "k1.pub.pem", capped); !strings.Contains(out, "2500000") {
		t.Errorf("the token lacks its bit rate: %s", out)
	}
	old := opens("http://e:8090/my%20film/a.ts?x=1", "--path", "/")
	if got := opens(old, "--path", "/my film/"); strings.Count(got, "/t/") != 1 || !strings.HasSuffix(got, "/my%20film/a.ts?x=1") {
		t.Errorf("%s from %s", got, old)
	}

	// A proxy removes /tv, and the edge looks for the token at the start of the rest, or in the query.
	becomes := func(want, url string, args ...string) {
		t.Helper()
		if got := regexp.MustCompile(`eyJ[\w.-]+`).ReplaceAllString(opens(url, args...), "TOKEN"); got != want {
			t.Errorf("%s %q became %s, want %s", url, args, got, want)
		}
	}
	const site, list = "https://tv.example.com/tv", "/live/news/index.m3u8"
	becomes(site+"/t/TOKEN"+list, site+list, "--path", "/live/news/")
	becomes(site+"/t/TOKEN"+list, site+"/t/eyJh.eyJl.c2ln"+list, "--path", "/")
	becomes(site+"/a%20b/t/TOKEN/playlist.m3u", site+"/a%20b/playlist.m3u", "--path", "/live/news/")
	becomes(site+list+"?x=1&token=TOKEN", site+list+"?x=1", "--path", "/")
	becomes("http://e/t/TOKEN/hls"+list, "http://e/hls"+list, "--path", "/hls/")

	refused := func(want, url string, args ...string) {
		t.Helper()
		if code, out, errs := sign(url, args...); code != 2 || out != "" || !strings.Contains(errs, want) {
			t.Errorf("%s %q: %d %s%s", url, args, code, out, errs)
		}
	}
	refused(`its path "/live/a.ts" is not below --path "/vod/"`, "http://e:8090/live/a.ts", "--path", "/vod/")
	refused(`is not below --path "/live/"`, "http://e:8090/vod/live/index.m3u8", "--path", "/live/")
	refused(`"/live2/a.ts" is not below --path "/vod/" "/live/"`, "http://e:8090/live2/a.ts", "--path", "/vod/", "--path", "/live/")
	refused("never between --from and --until", "http://e:8090/live/a/index.m3u8", "--path", "/", "--until", "2026-01-01T00:00:00Z")
	refused("--ttl", "http://e:8090/live/a/index.m3u8", "--path", "/", "--from", "2126-01-01T00:00:00Z")
	refused("--ttl", "http://e:8090/live/a/index.m3u8", "--path", "/", "--not-before", "2h")
	refused("refuse paths like /a%2Fb", "http://e:8090/a%2Fb", "--path", "/")
	refused("is not a URL", "/live/a.ts", "--path", "/")
}

// Support sees why a path that looks the same is another one, and what an encoded one stands for.
func TestEncodedPathsAreExplained(t *testing.T) {
	t.Chdir(t.TempDir())
	if code, _, errs := weir(t, "", "token", "keygen", "--alg", "HS256", "--out", "k1"); code != 0 {
		t.Fatal(errs)
	}
	// {"alg":"HS256","typ":"JWT"} and {"path":["/my%20film/"],"exp":1}, signed by nobody
	code, out, errs := weir(t, "", "token", "explain", "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9.eyJwYXRoIjpbIi9teSUyMGZpbG0vIl0sImV4cCI6MX0.eA\n")
	if code != 0 || !strings.Contains(out, `to open "/my film/" sign that, not percent-encoded`) {
		t.Error(code, out, errs)
	}
	code, raw, errs := weir(t, "", "token", "sign", "--key", "k1.secret", "--path", "/my%2520film/")
	if code != 0 {
		t.Fatal(errs)
	}
	for path, want := range map[string]string{"/my%2520film/a.ts": "valid", "/my%20film/a.ts": `it opens "/my%2520film/" "/my%20film/", and this is "/my film/a.ts"`} {
		if _, _, errs := weir(t, "", "token", "explain", "--key", "k1.secret", "--path", path, raw); !strings.Contains(errs, want) {
			t.Errorf("%s: %s", path, errs)
		}
	}
}
