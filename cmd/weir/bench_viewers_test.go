package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"weir/token"
)

// A load test shows on the operator's page, unless it is told not to.
func TestBenchViewersSendCMCDUnlessSwitchedOff(t *testing.T) {
	sent := make(chan bool, 1)
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent <- r.URL.Query().Has("CMCD")
		http.NotFound(w, r) // which ends the viewer
	}))
	defer edge.Close()
	f := func(want bool, flags ...string) {
		t.Helper()
		_, out, errs := weir(t, "", append([]string{"bench", "viewers", "--count", "1", "--ramp", "0s", edge.URL + "/live/a/index.m3u8"}, flags...)...)
		if len(sent) != 1 || <-sent != want {
			t.Errorf("with %q: want one request, with CMCD: %v\n%s%s", flags, want, out, errs)
		}
	}
	f(true)
	f(false, "--no-cmcd")
}

// Two machines share the viewers of two channels. Each viewer has a token of their own for their channel, and the
// report of both has no token in it.
func TestBenchViewersFromTwoMachinesMakeOneReport(t *testing.T) {
	var mu sync.Mutex
	seen := map[string]string{} // the channel of each token
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		p := strings.Split(r.URL.Path, "/") // of /t/TOKEN/live/CHANNEL/FILE
		mu.Lock()
		seen[p[2]] = p[4]
		mu.Unlock()
		switch {
		case p[4] == "off":
			http.NotFound(w, r)
		case p[5] == "index.m3u8":
			fmt.Fprint(w, "#EXTM3U\n#EXT-X-STREAM-INF:BANDWIDTH=64000\nv.m3u8\n")
		default:
			fmt.Fprint(w, "#EXTM3U\n#EXT-X-TARGETDURATION:2\n#EXTINF:2,\n0.ts\n#EXT-X-ENDLIST\n")
		}
	}))
	defer edge.Close()
	dir := t.TempDir()
	save := func(name, text string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return filepath.Join(dir, name)
	}
	private, _, err := token.GenerateKey(token.ES256, "k1")
	if err != nil {
		t.Fatal(err)
	}
	key, page, on := save("k1.pem", string(private)), filepath.Join(dir, "run.html"), edge.URL+"/live/on/index.m3u8"
	args := []string{"bench", "report", "--html", page}
	for i := range 2 {
		_, out, _ := weir(t, "", "bench", "viewers", "--steps", "8", "--share", fmt.Sprintf("%d/2", i+1), "--key", key, "--json", on, edge.URL+"/live/off/index.m3u8")
		args = append(args, save(fmt.Sprint(i), out))
	}
	code, out, errs := weir(t, "", args...)
	html, _ := os.ReadFile(page)
	if code != 1 || !strings.Contains(out, "8, of whom 4 have played") || !strings.Contains(out, "4 × multivariant 404") || !strings.Contains(string(html), "4 of 8") || len(seen) != 8 {
		t.Errorf("exit code %d, %d tokens: %s%s", code, len(seen), out, errs)
	}
	for raw, channel := range seen {
		if _, claims, err := token.Inspect(raw); err != nil || !strings.Contains(fmt.Sprint(claims), "/live/"+channel+"/") || strings.Contains(out+string(html), raw) {
			t.Errorf("the token for %s has %v (%v), or is in the report", channel, claims, err)
		}
	}

	clear(seen)
	list := save("tokens", "\ufeffa.a.a\r\nb.b.b\r\n")
	if code, out, errs := weir(t, "", "bench", "viewers", "--steps", "2", "--tokens", list, on); code != 0 || seen["a.a.a"] != "on" || seen["b.b.b"] != "on" {
		t.Errorf("exit code %d, tokens %v: %s%s", code, seen, out, errs)
	}
	for want, flags := range map[string][]string{
		"has 2 tokens, and 100 viewers": {"--tokens", list},
		"URL 1 has a token":             {"--key", key, edge.URL + "/t/a.a.a/live/on/index.m3u8"},
		"--steps takes the place":       {"--steps", "5", "--count", "5"},
		"0 viewers arrive":              {"--count", "0"},
		"use several, with --share":     {"--steps", "500k"},
		"is not a share":                {"--share", "0/2"},
		"has passed":                    {"--at", "2020-01-01T00:00:00Z"},
		"--html":                        {"--html", dir},
	} {
		if code, _, errs := weir(t, "", append(append([]string{"bench", "viewers"}, flags...), on)...); code != 2 || !strings.Contains(errs, want) {
			t.Errorf("%q: exit code %d: %s", flags, code, errs)
		}
	}
}

// The live view replaces itself, and leaves nothing above the report.
func TestALiveScreenErasesWhatItDrew(t *testing.T) {
	var out strings.Builder
	s := liveScreen{w: &out}
	for _, text := range []string{"a\nb\n", "c\n", "", ""} {
		s.draw(text)
	}
	if got := strings.NewReplacer("\x1b[?7l", "", "\x1b[?7h", "").Replace(out.String()); got != "a\nb\n\r\x1b[2A\x1b[Jc\n\r\x1b[1A\x1b[J" {
		t.Errorf("%q", got)
	}
}
