package trial

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
	"weir/internal/protocol/api"
)

// dash.js and Shaka watch a channel through an edge. Its origin is stopped, as in a rolling upgrade, and the next one is
// killed. dash.js stops for good if the period that it plays vanishes from the MPD.
func TestDASHPlayersFollowAChannelThroughAFleet(t *testing.T) {
	story(t)
	tier.In(t, tier.Players)
	f := newFleet(t)
	f.startOrigins(3, "")
	first, other := f.named(f.add(f.origins[0], "news", nil).Origin)
	f.edge.awaitLive("news", time.Now().Add(8*time.Second))
	show := watchDASH(t, f.edge.view+"/live/news/index.mpd", "dashjs", "shaka")
	show("the first origin", time.Now())

	first.stopped()
	second, _ := f.named(other.placement("news", func(p api.Placement) bool { return p.Origin != first.name }).Origin)
	show("the origin after a stop", time.Now().Add(4*time.Second))

	second.end(syscall.SIGKILL)
	show("the origin after a death", time.Now().Add(4*time.Second))
}

// watchDASH starts players in a Chromium. The result waits until each shows frames that are dated after a time.
func watchDASH(t *testing.T, url string, engines ...string) (show func(what string, after time.Time)) {
	t.Helper()
	const judges = "../e2e/judge-shaka/"
	files := http.NewServeMux()
	for path, file := range map[string]string{
		"/{$}":      judges + "jury.html",
		"/shaka.js": "../../../ui/node_modules/shaka-player/dist/shaka-player.compiled.js",
		"/dash.js":  judges + "node_modules/dashjs/dist/modern/umd/dash.all.min.js",
	} {
		files.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) })
	}
	page := httptest.NewServer(files)
	t.Cleanup(page.Close)
	tab, _ := chromium.Open(t, page.URL)
	for _, engine := range engines {
		if _, err := chromedp.Run(tab, chromedp.Evaluate[int](fmt.Sprintf("seat(%q, %q, {})", engine, url), chromedp.EvalAwaitPromise)); err != nil {
			t.Fatal(err)
		}
	}
	type verdict struct {
		Errors []string
		Buffer string
		Date   float64
		Frames int
	}
	return func(what string, after time.Time) {
		t.Helper()
		for seat, engine := range engines {
			var reached verdict
			tier.Await(t, engine+" showing "+what, func() error {
				v, err := chromedp.Run(tab, chromedp.Evaluate[verdict](fmt.Sprintf("verdict(jurors[%d])", seat)))
				if err != nil {
					t.Fatal(err)
				}
				if reached.Date < float64(after.Unix()) {
					reached = v
				}
				if v.Frames < reached.Frames+25 {
					return fmt.Errorf("%+v", v)
				}
				return nil
			})
		}
	}
}
