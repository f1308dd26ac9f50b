package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
	bundles "weir/ui"
)

// A browser is a Chromium with a page open in it.
type browser struct {
	t     *testing.T
	ctx   context.Context
	close func() // ends it; once is enough
}

// playback is what the page says of itself: window.weir, and the video element.
type playback struct {
	Engine     string   `json:"engine"`
	Edge       string   `json:"edge"`
	Moves      int      `json:"moves"`
	Recoveries int      `json:"recoveries"` // further loads of the stream, without leaving the edge
	Stalls     int      `json:"stalls"`
	Errors     []string `json:"errors"`
	FirstFrame *float64 `json:"firstFrame"` // seconds after the page began to load the stream
	Latency    *float64 `json:"latency"`
	Rendition  string   `json:"rendition"`
	PartTarget *float64 `json:"partTarget"` // seconds; only in low latency
	Target     *float64 `json:"target"`     // what the player aims at, in seconds; only in low latency
	Time       float64  `json:"time"`
	Frames     int      `json:"frames"`
	Paused     bool     `json:"paused"`
	Ended      bool     `json:"ended"`
	Note       string   `json:"note"` // why nothing plays
	Now        float64  `json:"now"`  // ms since the page began, as the times in Errors are
}

const readPlayback = `({...window.weir, hls: undefined, time: video.currentTime, frames: video.getVideoPlaybackQuality().totalVideoFrames,
	paused: video.paused, ended: video.ended, now: Math.round(performance.now() - started)})`

// servePage serves testdata/judge.html, which plays path from edges.
func servePage(t *testing.T, edges []string, path string) (base string) {
	t.Helper()
	return serve(t, judge(t, edges, path))
}

// judge serves testdata/judge.html at /, the player's bundle, and hls.js alone at /player/hls.min.js.
func judge(t *testing.T, edges []string, path string) *http.ServeMux {
	t.Helper()
	const hlsjs = "../../../ui/node_modules/hls.js/dist/hls.min.js"
	page, err := os.ReadFile("testdata/judge.html")
	session, err2 := json.Marshal(map[string]any{"edges": edges, "path": path})
	if _, missing := os.Stat(hlsjs); errors.Join(err, err2, missing) != nil {
		t.Fatalf("the player is not bundled (make pages): %v", errors.Join(err, err2, missing))
	}
	pages := bundles.Files()
	if dir := os.Getenv(tier.PagesKey); dir != "" {
		pages = os.DirFS(dir)
	}
	mux := http.NewServeMux()
	mux.HandleFunc("/{$}", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, strings.Replace(string(page), "SESSION", string(session), 1))
	})
	mux.HandleFunc("/play/files/{name}", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFileFS(w, r, pages, "player/"+r.PathValue("name"))
	})
	mux.HandleFunc("/player/hls.min.js", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, hlsjs) })
	return mux
}

// serve serves pages until the test ends.
func serve(t *testing.T, h http.Handler) (base string) {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

// open starts a Chromium with more flags and opens url in it.
func open(t *testing.T, url string, more ...chromedp.ExecAllocatorOption) *browser {
	t.Helper()
	tier.Need(t, chromium.Program())
	ctx, end := chromium.Open(t, url, more...)
	return &browser{t, ctx, end}
}

// navigate loads another page, which costs far less than another browser.
func (b *browser) navigate(url string) {
	b.t.Helper()
	if err := chromedp.Do(b.ctx, chromedp.Navigate(url)); err != nil {
		b.t.Fatalf("open %s: %v", maskedText(url), err)
	}
}

// hiccup matches the errors that hls.js reports on any server when it lacks processor time.
var hiccup = regexp.MustCompile(`bufferStalledError|bufferNudgeOnStall|aborted`)

// playerFaults returns those of a player's errors that a slow machine does not explain.
func playerFaults(all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(e string) bool {
		return hiccup.MatchString(e) && !strings.HasSuffix(e, " fatal")
	})
}

// awaitListed waits until the first edge lists so many segments of each rendition of a channel.
func (h *house) awaitListed(channel string, segments int) {
	h.t.Helper()
	base := strings.TrimSuffix(h.url(0, channel), "index.m3u8")
	h.eventually(30*time.Second, fmt.Sprint(segments, " segments of ", channel), func() error {
		text, err := h.get(base + "index.m3u8")
		if err != nil {
			return err
		}
		uris, err := renditions(text)
		for _, uri := range uris {
			if m, err := h.media(base, uri); err != nil || len(m.Segments) < segments {
				return fmt.Errorf("%s: too few, %v", uri, err)
			}
		}
		return err
	})
}

func (b *browser) playback() playback {
	b.t.Helper()
	p, err := chromedp.Run(b.ctx, chromedp.Evaluate[playback](readPlayback))
	if err != nil {
		b.t.Fatalf("ask the page: %v", err)
	}
	return p
}

// firstFrame waits until there is a frame, and returns when that was, in seconds.
func (b *browser) firstFrame(bound time.Duration) (after float64) {
	b.t.Helper()
	eventually(b.t, bound, "the first frame", func() error {
		p := b.playback()
		if p.FirstFrame == nil {
			return fmt.Errorf("not yet: %+v", p)
		}
		after = *p.FirstFrame
		return nil
	})
	return after
}

// advance waits until the video has gone on by at least so much.
func (b *browser) advance(by, bound time.Duration) playback {
	b.t.Helper()
	from := b.playback().Time
	var p playback
	eventually(b.t, bound, "playback goes on", func() error {
		p = b.playback()
		if p.Time < from+by.Seconds() {
			return fmt.Errorf("it stands: %+v", p)
		}
		return nil
	})
	return p
}

// screenshot keeps what the browser shows as a test artefact.
func (b *browser) screenshot(name string) {
	b.t.Helper()
	png, err := chromedp.Run(b.ctx, chromedp.CaptureScreenshot())
	if err == nil {
		err = os.WriteFile(filepath.Join(artefacts(b.t), name+".png"), png, 0o644)
	}
	if err != nil {
		b.t.Errorf("screenshot: %v", err)
	}
}
