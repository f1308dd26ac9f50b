package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// The player's hls.js lacks what few streams need. A viewer of fragmented MP4 does not wait for that, and others get it.
func TestThePlayerLoadsThePartsOfItsEngineThatAStreamNeeds(t *testing.T) {
	story(t, tier.App)
	tier.Need(t, "ffmpeg")
	dir := t.TempDir()
	for name, output := range map[string]string{
		"mp4":    "-s 160x90 -hls_segment_type fmp4",
		"ts":     "-s 192x108",
		"advert": "-s 256x144 -hls_segment_type fmp4",
	} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
		args := strings.Fields("-nostdin -v error -f lavfi -i color=red:r=25:d=20 -f lavfi -i sine=d=20 -c:v libx264 -preset ultrafast " +
			"-g 50 -c:a aac -f hls -hls_playlist_type vod -hls_flags program_date_time " + output)
		plays(t, start(t, "ffmpeg making "+name, "ffmpeg", append(args, filepath.Join(dir, name, "index.m3u8"))...), time.Minute, false)
	}
	primary, err := os.ReadFile(filepath.Join(dir, "mp4", "index.m3u8"))
	if err != nil {
		t.Fatal(err)
	}

	mux := judge(t, nil, "")
	mux.Handle("/vod/", http.StripPrefix("/vod", http.FileServer(http.Dir(dir))))
	mux.HandleFunc("/vod/mp4/preroll.m3u8", func(w http.ResponseWriter, _ *http.Request) {
		const tag = `#EXT-X-DATERANGE:ID="a",CLASS="com.apple.hls.interstitial",START-DATE="2027-01-01T00:00:00Z",CUE="PRE",` +
			`X-ASSET-URI="/vod/advert/index.m3u8"`
		fmt.Fprint(w, strings.Replace(string(primary), "#EXT-X-MAP", tag+"\n#EXT-X-MAP", 1))
	})
	var refusals atomic.Int32
	base := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/hls-formats.js") && refusals.CompareAndSwap(1, 0) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		w.Header().Set("Cache-Control", "no-store")
		mux.ServeHTTP(w, r)
	}))

	p := chromium.Visit(t, "about:blank")
	f := func(path string, width int, parts string) {
		t.Helper()
		p.Go(base + "/?edge=" + base + "&path=" + path)
		p.Holds(fmt.Sprint(`video.videoWidth === `, width, ` && video.currentTime > 0.5`))
		if got := chromium.Await[[]string](p, `Object.keys(weirParts).sort()`); strings.Join(got, " ") != parts {
			t.Errorf("%s has loaded %q, want %q", path, got, parts)
		}
	}
	f("/vod/mp4/index.m3u8", 160, "hls")
	f("/vod/ts/index.m3u8", 192, "hls hls-formats")
	f("/vod/mp4/preroll.m3u8", 256, "hls hls-interstitials")
	refusals.Store(1)
	f("/vod/ts/index.m3u8", 192, "hls hls-formats")
}
