package devices

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// The libraries, by their names in testdata/page.html.
var libraries = map[string]string{
	"videojs": "judge/node_modules/video.js/dist/video.min.js",
	"hlsjs":   "../../../ui/node_modules/hls.js/dist/hls.min.js",
	"shaka":   "../../../ui/node_modules/shaka-player/dist/shaka-player.compiled.js",
	"dashjs":  "../e2e/judge-shaka/node_modules/dashjs/dist/modern/umd/dash.all.min.js",
}

// A page is a player that is a library in a Chromium of its own.
type page struct {
	*room
	library string
	tab     context.Context
}

func newPage(library string) func(*room) player {
	return func(r *room) player {
		if _, err := os.Stat(libraries[library]); err != nil {
			r.t.Fatalf("a player is not installed (make deps): %v", err)
		}
		mux := http.NewServeMux()
		for path, file := range map[string]string{"/{$}": "testdata/page.html", "/library.js": libraries[library]} {
			mux.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) })
		}
		site := httptest.NewServer(mux)
		r.t.Cleanup(site.Close)
		modify := chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
			cmd.SysProcAttr = tier.Leash() // chromedp ties only an unmodified command to the test
			lowerPriority(cmd)
		})
		tab, _ := chromium.Open(r.t, site.URL, modify, chromedp.Env(r.env...), chromedp.Flag("headless", false), chromedp.Flag("mute-audio", false),
			// These leave only the page on the screen, without a toolbar or a warning above it.
			chromedp.Flag("app", site.URL), chromedp.Flag("enable-automation", false), chromedp.Flag("test-type", true),
			chromedp.Flag("window-position", "0,0"), chromedp.WindowSize(width, height))
		return &page{r, library, tab}
	}
}

// evaluate returns the value of a JavaScript expression.
func evaluate[T any](p *page, format string, args ...any) T {
	value, err := chromedp.Run(p.tab, chromedp.Evaluate[T](fmt.Sprintf(format, args...), chromedp.EvalAwaitPromise))
	must(p.t, err)
	return value
}

func (p *page) open(url string) { evaluate[bool](p, "play(%q, %q)", p.library, url) }

func (p *page) seek(to int) { evaluate[bool](p, "seek(%d)", to) }

// setOffline takes the browser's line down, or brings it back.
func (p *page) setOffline(offline bool) {
	var rules network.EmulateNetworkConditionsByRuleParams
	rules.MatchedNetworkConditions = []*network.Conditions{{Offline: offline, DownloadThroughput: -1, UploadThroughput: -1}}
	// The rules leave navigator.onLine alone, by which hls.js tells an outage from a refusal.
	evaluate[bool](p, "Reflect.defineProperty(navigator, 'onLine', {value: %t, configurable: true})", !offline)
	_, err := chromedp.Call(p.tab, network.EmulateNetworkConditionsByRule, rules)
	must(p.t, err)
}

func (p *page) over() (bool, error) {
	state := evaluate[struct {
		Ended   bool
		Failure string
	}](p, "state")
	if state.Failure != "" {
		return true, errors.New(state.Failure)
	}
	return state.Ended, nil
}
