package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/tier"
)

// startingPath matches a multivariant playlist or an MPD.
const startingPath = `/(live|vod)/\w+/(index|steady)\.(m3u8|mpd)`

// withEachEngine runs a subtest with hls.js, Shaka and the native player. open starts a browser at the first gate.
func withEachEngine(t *testing.T, h *house, f func(t *testing.T, engine string, open func(page string, gates ...*gate) spectator)) {
	for _, engine := range []string{"hls", "dash", "native"} {
		t.Run(engine, func(t *testing.T) {
			f(t, engine, func(page string, gates ...*gate) spectator {
				s := spectate(t, "about:blank")
				for _, g := range gates {
					s.Allow(g.url)
				}
				if engine == "native" {
					s.atEachLoad(t, "delete window.MediaSource")
				}
				// The event load would wait for a video that cannot start.
				s.Holds(fmt.Sprintf(`setTimeout(() => location.assign(%q))`, gates[0].url+page+"?format="+engine+"&token="+h.token))
				s.Holds(theVideo)
				return s
			})
		})
	}
}

// A refused viewer reads that the service is busy, waits as they are told, and then plays although lists are still refused.
func TestThePlayerWaitsForABusyService(t *testing.T) {
	story(t, tier.App)
	h := keyedHouse(t, "none", pattern("news", ""))
	h.awaitListed("news", 3)
	refuse := func(seconds string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", seconds)
			http.Error(w, "overload_joining: this edge is overloaded", http.StatusServiceUnavailable)
		}
	}
	withEachEngine(t, h, func(t *testing.T, _ string, open func(string, ...*gate) spectator) {
		g := newGate(t, h.edges[0])
		g.on("/catalog/", refuse("600"))
		g.on(startingPath, refuse("4"))
		s := open("/play/live/news", g)
		s.Shows("The service is busy")
		g.await(t, startingPath, 2)
		g.on(startingPath, nil)
		s.playsOn(10)
		starts := g.asked(startingPath)
		for i := range 2 {
			if waited := starts[i+1].at.Sub(starts[i].at); waited < 4*time.Second {
				t.Errorf("the player has tried again after %v", waited)
			}
		}
		if lists := g.asked("/v1/(service|title)"); len(lists) != 2 {
			t.Errorf("the page has requested %v", lists)
		}
	})
}

// A viewer's first edge is dead when they arrive, their second goes silent and their third crashes. Nothing steers them.
func TestARedirectedPlayerOutlivesItsEdges(t *testing.T) {
	story(t, tier.App, tier.Timing)
	h := keyedHouse(t, "none", pattern("news", ""))
	h.awaitListed("news", 4)
	withEachEngine(t, h, func(t *testing.T, _ string, open func(string, ...*gate) spectator) {
		var gates []*gate
		for range 5 {
			gates = append(gates, newGate(t, h.edges[0]))
		}
		first := gates[0]
		first.on(startingPath, gates[1].takeOver)
		gates[1].on("", staySilent)
		s := open("/embed/live/news", gates...)
		gates[1].await(t, startingPath, 1)
		for i, death := range []http.HandlerFunc{staySilent, staySilent, dropConnection} {
			lost, next := gates[i+1], gates[i+2]
			buffer := chromium.Await[[1]float64](s.Page, `[`+theVideo+`].map(({buffered: b, currentTime}) => b.length && b.end(b.length - 1) - currentTime)`)[0]
			first.on(startingPath, next.takeOver)
			lost.on("", death)
			died := time.Now()
			took := next.await(t, `\.m4s`, 1)[0].at.Sub(died).Seconds()
			t.Logf("with %.1f s in its buffer, the player was at the next edge after %.1f s", buffer, took)
			tier.AtMost(t, "time without media, s", took-buffer, 4)
			s.playsOn(30)
			next.await(t, "POST .*/_cmcd", 1)
		}
	})
}

// The first address gets one request for a video. Its keys, subtitles and reports use the other edge.
func TestARedirectedPlayerLeavesTheFirstAddressAlone(t *testing.T) {
	story(t, tier.App, tier.Timing)
	h := keyedHouse(t, "cbcs", pattern("news", ""))
	h.operate("vod", "add", h.twoLanguages())
	h.awaitListed("news", 3)
	withEachEngine(t, h, func(t *testing.T, engine string, open func(string, ...*gate) spectator) {
		first, second := newGate(t, h.edges[0]), newGate(t, h.edges[0])
		first.on(startingPath, second.takeOver)
		if engine == "native" { // Chromium's has neither licences nor subtitles
			open("/play/live/news", first, second).playsOn(30)
		} else {
			s := open("/play/vod/tones", first, second)
			s.playsOn(10)
			s.choose("captions", "Deutsch")
			s.Holds(`[...` + theVideo + `.textTracks].some((t) => t.mode === 'showing' && t.activeCues?.[0]?.text.startsWith('Es '))`)
			second.await(t, `\.(clear)?key`, 1)
		}
		second.await(t, "POST .*/_cmcd", 1)
		if strays := first.asked(`\.(m4s|mp4|key|clearkey)|/_cmcd`); len(strays) > 0 {
			t.Errorf("the first address was asked for %v", strays)
		}
		if engine == "dash" && len(second.asked(startingPath)) > len(first.asked(startingPath)) {
			t.Error("Shaka has requested the MPD again")
		}
		tier.AtMost(t, "playlists at the first address", len(first.asked(`\.(m3u8|mpd)`)), 1) // a slow start is repeated
	})
}

// pairOfEdges is a house whose two edges send viewers to each other. It has the channels news and sport.
func pairOfEdges(t *testing.T) *house {
	t.Helper()
	tier.Need(t, "ffmpeg")
	origin := "encoder: {hardware: off}\nchannels: {sport: {title: Sport}, " + pattern("news", "preset: ultrafast, segment_duration: 2s") + "}\n"
	h := site{edges: 2, origin: origin}.steered(t, "5m")
	h.token = h.sign("--path /live/ --ttl 1h")
	h.awaitListed("news", 3)
	h.eventually(time.Minute, "the first edge has reached the second", func() error {
		if list, err := h.get(h.link("/live/news/weir-edges.json")); err != nil || !strings.Contains(list, h.edges[1]) {
			return fmt.Errorf("%s, %v", list, err)
		}
		return nil
	})
	return h
}

// isPrepared is true once the browser has a list of edges and a copy of the app.
const isPrepared = `JSON.parse(localStorage['weir-edges']).at`

// A drained edge sends the app to its neighbour. After the edge has been killed, its address still opens the app.
func TestTheAppOutlivesADrainedEdge(t *testing.T) {
	story(t, tier.App)
	h := pairOfEdges(t)
	h.weir("cluster", "drain", "--admin", h.admin["e1"], "--admin-token", h.dir+"/admin.token")
	s := spectate(t, "about:blank")
	s.Allow(h.edges[1])
	playsAtSecond := func() {
		s.playsOn(10)
		s.Holds(fmt.Sprintf("%s.edge === %q && %s", thePlayback, h.edges[1], requested(h.edges[1]+".*/weir-steering.json")))
	}
	for _, format := range []string{"hls", "dash"} {
		s.Go(h.edges[0] + "/play/live/news?format=" + format + "&token=" + h.sign("--path /live/ --subject "+format))
		playsAtSecond()
		s.Holds(isPrepared)
	}
	s.Holds(`navigator.serviceWorker.ready.then(Boolean)`)
	h.nodes["e1"].kill()
	s.Go(h.edges[0] + "/?token=" + h.token)
	s.Click("news")
	playsAtSecond()
}

// A viewer returns while the first address is silent, and the best remembered address has passed to a stranger. Once the
// first address is back, they get its new page.
func TestAReturningViewerStartsWithoutTheFirstAddress(t *testing.T) {
	story(t, tier.App)
	h := pairOfEdges(t)
	f := func(name, host, latency string) {
		t.Run(name, func(t *testing.T) {
			first, stranger, spare := newGate(t, h.edges[0]), newGate(t, h.edges[0]), newGate(t, h.edges[0])
			const entry = `{"url": %q, "check": "/weir-edge?challenge=01", "proof": "ab"}`
			first.on("weir-edges.json", sendText(fmt.Sprintf(`{"edges": [`+entry+","+entry+"]}", stranger.url, spare.url)))
			stranger.on("", sendText("welcome"))
			spare.on("/weir-edge$", sendText("ab\n"))
			s := spectator{chromium.Visit(t, "about:blank", chromedp.Flag("host-resolver-rules", "MAP tv.example.com 127.0.0.1"))}
			s.Allow(stranger.url)
			s.Allow(spare.url)
			site := strings.Replace(first.url, "127.0.0.1", host, 1)
			link := site + "/play/live/news?token=" + h.token
			s.Go(link)
			s.Holds(isPrepared + ` && (!isSecureContext || navigator.serviceWorker.ready.then(Boolean))`)
			first.on("^/s/", func(w http.ResponseWriter, r *http.Request) {
				http.Redirect(w, r, "/shown?browser="+r.Header.Get("Upgrade-Insecure-Requests"), http.StatusFound)
			})
			first.on("^/shown", sendText("shown"))
			s.Go(site + "/s/bcdfghjkmnpqrs") // without that field, a subscriber's link would download their M3U list
			s.Holds(`location.search === '?browser=1'`)

			first.on("", staySilent)
			began := time.Now()
			s.Go(link)
			s.playsOn(1)
			t.Logf("the viewer has started after %.1f s", time.Since(began).Seconds())
			s.Holds(control("play-button"))
			spare.await(t, "/v1/title", 1)
			if all := stranger.asked(""); len(all) == 0 || len(all) != len(stranger.asked(`^GET /weir-edge\?challenge=01$`)) {
				t.Errorf("the stranger was asked for %v", all)
			}

			s.Do(chromedp.Navigate("about:blank"))
			h.reload(t, "e1", "serve: true}", "serve: true, latency: "+latency+"}")
			defer h.reload(t, "e1", ", latency: "+latency, "")
			first.on("", nil)
			first.server.CloseClientConnections()                               // as a machine does that has restarted
			s.Holds(fmt.Sprintf(`setTimeout(() => location.assign(%q))`, link)) // s.Go fails if a page reloads itself
			s.Holds(`document.documentElement.dataset.latency === '` + latency + `'`)
			s.playsOn(50)
			if lists := first.asked("weir-edges.json"); len(lists) != 1 {
				t.Errorf("the list was requested %d times", len(lists))
			}
		})
	}
	f("service worker", "127.0.0.1", "steady")
	f("HTTP cache", "tv.example.com", "lowest")
}
