package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"weir/bench"
	"weir/internal/transport/upstream"
)

// A wall is one page of a Chromium in which players play, each in a frame.
type wall struct {
	t        *testing.T
	h        *house
	began    time.Time // before the first frame of its channels
	browser  *browser
	operator *browser          // another window of it, with the operator's page; nil: not yet
	players  []reportingPlayer // that it shows
	before   map[string]int    // the stalls that were counted of each player before the throttling
}

// age is in seconds. Nothing that a player measures can be longer.
func (w *wall) age() float64 { return time.Since(w.began).Seconds() }

// A screen is what a player says of itself.
type screen struct {
	FirstFrame float64  `json:"firstFrame"` // seconds; 0: not yet
	Stalls     int      `json:"stalls"`
	Seeks      int      `json:"seeks"` // after the first frame
	Stands     bool     `json:"stands"`
	Errors     []string `json:"errors"` // fatal ones
}

// openWall pushes a channel for each player, and opens a page that has none yet.
func openWall(t *testing.T, h *house, recipes map[string]string) *wall {
	t.Helper()
	w := &wall{t: t, h: h, began: time.Now().Add(-bench.ClipSegment), before: map[string]int{}}
	pages := serveWall(t, recipes)
	w.push()
	w.browser = open(t, pages+"/wall")
	return w
}

// show replaces the players, and returns once the new ones have begun: one at a time, as processors are few.
func (w *wall) show(players ...reportingPlayer) {
	w.t.Helper()
	w.do(`document.body.replaceChildren()`)
	w.players = players
	for i, p := range players {
		channel := p.name
		eventually(w.t, 15*time.Second, "three segments of "+channel, func() error {
			m, err := w.h.media(w.h.origin+"/live/"+channel+"/", "180p/index.m3u8")
			if err == nil && len(m.Segments) < 3 {
				err = fmt.Errorf("it has %d", len(m.Segments))
			}
			return err
		})
		page := p.page + "&" + url.Values{"edge": {w.h.edges[p.edge]}, "path": {w.h.path(channel)}}.Encode()
		if !p.isWeirs() {
			page = "/cmcd.html?" + p.page + "&" + url.Values{"src": {w.h.url(p.edge, channel)}, "then": {w.h.edges[1-p.edge]}}.Encode()
		}
		w.do(fmt.Sprintf(`document.body.append(Object.assign(document.createElement('iframe'), {src: %q, width: 340, height: 280}))`, page))
		eventually(w.t, 15*time.Second, "the first frame of "+p.name, func() error {
			if s := w.screens()[i]; s.FirstFrame == 0 {
				return fmt.Errorf("not yet: %+v", s)
			}
			return nil
		})
	}
}

func (w *wall) do(script string) {
	w.t.Helper()
	if _, err := chromedp.Run(w.browser.ctx, chromedp.Evaluate[bool](script+", true")); err != nil {
		w.t.Fatalf("%s: %v", script, err)
	}
}

// serveWall serves all pages from one origin, so that the wall can look into its frames. Players that report by
// events run their recipe.
func serveWall(t *testing.T, recipes map[string]string) (base string) {
	t.Helper()
	const shaka = "../../../ui/node_modules/shaka-player/dist"
	if _, err := os.Stat(shaka); err != nil {
		t.Fatalf("Shaka is not installed (make deps): %v", err)
	}
	mux := judge(t, []string{}, "")
	mux.HandleFunc("/wall", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<!doctype html><body>") })
	mux.HandleFunc("/cmcd.html", func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, "judge-shaka/cmcd.html") })
	mux.HandleFunc("/recipes/{player}", func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, recipes[r.PathValue("player")]) })
	mux.Handle("/shaka/", http.StripPrefix("/shaka", http.FileServer(http.Dir(shaka))))
	return serve(t, mux)
}

// push pushes the embedded clip to each player's channel until the test ends.
func (w *wall) push() {
	base, err := url.Parse(w.h.ingest)
	if err != nil {
		w.t.Fatal(err)
	}
	ingest, err := upstream.New(upstream.Options{Base: base})
	if err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	var encoders sync.WaitGroup
	w.t.Cleanup(func() { cancel(); encoders.Wait(); ingest.Close() })
	for _, p := range append([]reportingPlayer{nativePlayer}, reportingPlayers...) {
		e, err := bench.NewEncoder(bench.EncoderOptions{Ingest: ingest, Channel: p.name, Key: publishKey, Rungs: 1, Continuous: true})
		if err != nil {
			w.t.Fatal(err)
		}
		encoders.Go(func() { _ = e.Run(ctx) })
	}
}

// screens returns what the players say, in the order of their frames.
func (w *wall) screens() []screen {
	w.t.Helper()
	all, err := chromedp.Run(w.browser.ctx, chromedp.Evaluate[[]screen](`Array.from(document.querySelectorAll('iframe'), ({contentWindow: f}) => {
		const s = f.weir || {errors: []}, video = f.document.getElementById('video');
		if (video && f.seeks === undefined) { f.seeks = 0; video.addEventListener('seeking', () => { if (f.weir?.firstFrame) f.seeks++; }); }
		return {firstFrame: s.firstFrame, stalls: s.stalls, seeks: f.seeks, stands: s.stands ?? (!!video && !!video.src && video.readyState < 3),
			errors: s.engine ? s.errors.filter((e) => e.endsWith('fatal')) : s.errors};
	})`))
	if err != nil {
		w.t.Fatalf("ask the players: %v", err)
	}
	return all
}

// openOperatorsPage opens the page of the first edge.
func (w *wall) openOperatorsPage() {
	w.t.Helper()
	ctx, cancel := chromedp.NewContext(w.browser.ctx)
	w.t.Cleanup(cancel)
	link := w.h.weir("login", "--admin", w.h.admin["e1"], "--admin-token", w.h.dir+"/admin.token")
	if err := chromedp.Do(ctx, chromedp.Navigate(strings.TrimSpace(link))); err != nil {
		w.t.Fatal(err)
	}
	if _, err := chromedp.Run(ctx, chromedp.Evaluate[string](`location.hash = '#/viewers'`)); err != nil {
		w.t.Fatal(err)
	}
	w.operator = &browser{w.t, ctx, cancel}
}

// redChannels returns the channels that the operator's page marks for their stalls.
func (w *wall) redChannels() []string {
	w.t.Helper()
	if w.operator == nil {
		return nil
	}
	names, err := chromedp.Run(w.operator.ctx, chromedp.Evaluate[[]string](`Array.from(document.querySelectorAll('tbody tr:has(.bad) a[href*="channel="]'), (a) => a.textContent)`))
	if err != nil {
		w.t.Fatalf("ask the operator's page: %v", err)
	}
	return names
}

// waitUntilAllStall waits until each player has been in one stall for shortestStall.
func (w *wall) waitUntilAllStall() {
	w.t.Helper()
	eventually(w.t, 15*time.Second, "all players stall", func() error {
		before := w.screens()
		time.Sleep(shortestStall)
		for i, s := range w.screens() {
			if !before[i].Stands || !s.Stands || s.Stalls == 0 || s.Stalls != before[i].Stalls {
				return fmt.Errorf("%s says %+v", w.players[i].name, s)
			}
		}
		return nil
	})
}

// waitUntilAllPlay waits until each player has played at some time.
func (w *wall) waitUntilAllPlay() {
	w.t.Helper()
	was := make([]bool, len(w.players))
	eventually(w.t, 15*time.Second, "all players play again", func() (err error) {
		for i, s := range w.screens() {
			was[i] = was[i] || !s.Stands
			if !was[i] {
				err = fmt.Errorf("%s says %+v", w.players[i].name, s)
			}
		}
		return err
	})
}

// throttle lets segments arrive at a hundredth of the rate that the players need, or at full speed again.
func (w *wall) throttle(on bool) {
	w.t.Helper()
	slow := &network.Conditions{URLPattern: "http://*:*/*.m4s", DownloadThroughput: -1, UploadThroughput: -1}
	if on {
		slow.DownloadThroughput = 1500 // bytes a second, for all together
	}
	_, err := chromedp.Call(w.browser.ctx, network.EmulateNetworkConditionsByRule,
		network.EmulateNetworkConditionsByRuleParams{MatchedNetworkConditions: []*network.Conditions{slow}})
	if err != nil {
		w.t.Fatalf("throttle: %v", err)
	}
}

// viewersAPI returns what an edge says of the viewers of the whole cluster.
func (h *house) viewersAPI(edge string) (string, error) {
	req, err := http.NewRequestWithContext(h.t.Context(), http.MethodGet, h.admin[edge]+"/api/v1/viewers", nil)
	if err != nil {
		return "", err
	}
	req.Header.Set("Authorization", "Bearer e2e-admin-token-0123456789")
	resp, err := (&http.Client{Timeout: 30 * time.Second}).Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", resp.Status, text)
	}
	return string(text), err
}
