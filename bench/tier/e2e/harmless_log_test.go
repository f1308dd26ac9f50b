package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// harmlessConfig logs all that weir can log. Its routes lead to an origin that is down, and to one that has every path.
const harmlessConfig = `origin: {encoder: {hardware: "off"}}
edge:
  log: {level: debug, requests: true, harmless_paths: [/images/]}
  xtream: {serve: true}
  routes:
    - {name: down, paths: [/down/], origins: ["http://%s"], tokens: {open: true}}
    - {name: site, paths: [/site/, /images/], origins: [%q], tokens: {open: true}}
`

// A password is in no line of the log and in no status, wherever an app or a provider has put it.
func TestNoFormOfURLBringsAPasswordIntoTheLog(t *testing.T) {
	story(t, tier.Edge, tier.Encoder)
	tier.Need(t, "ffmpeg")
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case strings.HasPrefix(r.URL.Path, "/site/"), strings.HasPrefix(r.URL.Path, "/images/"):
		case strings.HasPrefix(r.URL.Path, "/moved/"):
			http.Redirect(w, r, "/session/tulips2/1.ts", http.StatusFound)
		case strings.HasSuffix(r.URL.Path, "/index.m3u8"):
			fmt.Fprint(w, "#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n/session/tulips2/1.ts\n#EXT-X-ENDLIST\n")
		default:
			http.Error(w, "there is no "+r.URL.Path, http.StatusNotFound)
		}
	}))
	defer provider.Close()
	gone := httptest.NewServer(nil)
	gone.Close()
	closed := gone.Listener.Addr().String()

	inputs := map[string]string{
		"short": provider.URL + "/ann/tulips/1.ts",
		"moved": provider.URL + "/moved/tulips",
		"hls":   provider.URL + "/live/tulips/index.m3u8",
		"rtsp":  "rtsp://" + closed + "/tulips/stream1",
		"rtmp":  "rtmp://" + closed + "/live/tulips",
	}
	n := served.Start(t, served.Options{Weir: weirBinary, Config: fmt.Sprintf(harmlessConfig, closed, provider.URL)})
	for name, input := range inputs {
		if _, err := n.API.Define(t.Context(), name, map[string]any{"input": input}); err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{"/playlist/ann/tulips/m3u_plus", "/live/ann/tulips/1.ts", "/live/ann/tulips", "/vod/ann/tulips/index.m3u8",
		"/ann/tulips", "//ann/tulips/../1.ts", "/down/ann/tulips/1.m3u8", "/site/ann/tulips/index.m3u8", "/ingest/tulips"} {
		for _, listener := range []string{n.Viewers, n.Admin, n.Ingest} {
			send(t, "GET", listener+path, nil)
		}
	}
	send(t, "GET", n.Viewers+"/live/news/hd/index.m3u8", nil)
	send(t, "GET", n.Viewers+"/images/beach.png", nil)
	n.AwaitLog(`path=/live/news/hd/index.m3u8`)
	n.AwaitLog(`path=/images/beach.png`)

	for name := range inputs {
		n.AwaitLog(`level=WARN.*channel=` + name + ` .*input=\w+://127\.0\.0\.1:\d+/`)
		status, err := n.Command("channel", "show", name, "--json").CombinedOutput()
		if err != nil || strings.Contains(string(status), "tulips") {
			t.Errorf("%v: the status is %s", err, status)
		}
	}
	n.Stop()
	for line := range strings.Lines(n.Log()) {
		if strings.Contains(line, "tulips") {
			t.Errorf("the log has %s", line)
		}
	}
}
