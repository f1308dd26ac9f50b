package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"weir/bench/fixture/testport"
	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
	"weir/playlist"
	"weir/token"
)

// FFmpeg pushes a channel of TS and one of fMP4. Viewers with a token get every frame and the same bytes from
// two edges, and the origin sends each segment once. An expired token opens nothing, not even what is cached.
func TestSmokePushedChannelsPlayThroughTwoEdges(t *testing.T) {
	story(t, tier.Edge)
	const segments = 5
	h := smokeHouse(t, site{edges: 2}, "window: 10m")
	for _, name := range []string{"e1", "e2"} { // at the end of a ramp objects change their owner
		h.rewrite(name, "cluster: {", "cluster: {ramp: 0s, ")
		h.replace(name, weirBinary)
	}
	expired := h.expiredToken()
	for kind, connections := range map[string]string{transport: separate, fmp4: persistent} {
		encoder := h.steppedEncoder(kind, kind, connections)
		list := "/live/" + kind + "/main/index.m3u8"
		origin := &auditor{h: h, url: h.origin + list}
		edges := []*auditor{{h: h, url: h.edges[0] + "/t/" + h.token + list}, {h: h, url: h.edges[1] + "/t/" + h.token + list}}
		var players []*process
		for n := 1; n <= segments; n++ {
			encoder.pushUpTo(n)
			origin.await(n)
			edges[0].await(n)
			edges[1].await(n)
			if s := origin.media[n-1]; edges[0].fetch(s) != edges[1].fetch(s) {
				t.Errorf("the edges serve different bytes as %s", s.URI)
			}
			if n == 2 {
				for i := range edges {
					players = append(players, smokePlayer(t, h.url(i, kind), fmt.Sprint("-frames:v ", (segments-1)*smokeRate)))
				}
			}
		}
		for i, edge := range h.edges {
			decodedLive(t, players[i], (segments-1)*smokeRate)
			for _, file := range []string{"index.m3u8", "main/index.m3u8", "main/" + origin.media[0].URI} {
				if r := send(t, http.MethodGet, edge+"/t/"+expired+"/live/"+kind+"/"+file, nil); r.status != http.StatusForbidden {
					t.Errorf("an expired token gets %d for %s", r.status, file)
				}
			}
		}
	}
	published, sent := h.metric("origin", "weir_origin_segments_total"), h.metric("origin", `weir_origin_answers_total{code_class="2xx",kind="segment"}`)
	if published != 2*segments || sent != published {
		t.Errorf("the origin published %v segments and sent %v, want %d of each", published, sent, 2*segments)
	}
	if n := h.metric("e1", `weir_edge_refused_total{reason="token_expired"}`); n != 6 {
		t.Errorf("e1 refused %v expired tokens, want 6", n)
	}
}

// expiredToken returns a token that is like h.token, but expired a second ago.
func (h *house) expiredToken() string {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, "k1.pem"))
	if err != nil {
		h.t.Fatal(err)
	}
	key, err := token.ParseKey("k1", token.ES256, text)
	if err != nil {
		h.t.Fatal(err)
	}
	raw, err := token.Sign(key, token.Claims{Paths: []string{"/live/"}, Expires: time.Now().Add(-time.Second)})
	if err != nil {
		h.t.Fatal(err)
	}
	return raw
}

// FFmpeg publishes by RTMP. Viewers of an edge get a ladder: each rendition decodes at its size, with the audio.
func TestSmokeRTMPBecomesALadder(t *testing.T) {
	story(t, tier.Encoder)
	rtmp := testport.Loopback(t, 1)()
	h := smokeHouse(t, site{edges: 1, ingest: ", rtmp: " + rtmp}, "window: 10m, ladder: [144p, 90p], preset: ultrafast")
	launch(t, "ffmpeg publishing", smokeFFmpeg(smokeSource("-re", "256x144")+"-f flv rtmp://"+rtmp+"/live/news?key="+publishKey))
	url := h.url(0, "news")
	var heights []int
	var ladder *playlist.Multivariant
	h.eventually(smokeBound, "a ladder of 90p and 144p", func() error {
		text, err := h.get(url)
		if err != nil {
			return err
		}
		if ladder, err = playlist.ParseMultivariant([]byte(text)); err != nil {
			return err
		}
		heights = nil
		for _, v := range ladder.Variants {
			heights = append(heights, v.Height)
		}
		slices.Sort(heights)
		if !slices.Equal(heights, []int{90, 144}) {
			return fmt.Errorf("the heights are %v", heights)
		}
		return nil
	})
	for _, v := range ladder.Variants {
		a := &auditor{h: h, url: strings.TrimSuffix(url, "index.m3u8") + v.URI}
		a.await(3)
		player := smokePlayer(t, a.url, fmt.Sprint("-an -frames:v ", 2*smokeRate))
		code, size := player.wait(smokeBound), fmt.Sprintf("#dimensions 0: %dx%d\n", v.Width, v.Height)
		if frames := framesOf(player, 0); code != 0 || frames != 2*smokeRate || !strings.Contains(player.tail(4<<20), size) {
			t.Errorf("%s: exit code %d after %d frames, want %d of %dx%d", v.URI, code, frames, 2*smokeRate, v.Width, v.Height)
		}
	}
	hearsTheTone(t, url)
}

// From an empty directory, the page of weir serve adds a channel, and a link to it plays what is pushed.
func TestSmokeServePlaysAPushFromItsPage(t *testing.T) {
	story(t, tier.Players, tier.App)
	tier.Need(t, "ffmpeg")
	p := chromium.Visit(t, served.Start(t, served.Options{Weir: weirBinary}).LoginLink())
	p.Shows("Logged in as")
	p.Click("Add a channel")
	p.Click("Add channel")
	sendVideo(t, "-g 30 -f flv", p.Value("Server")+"/"+p.Value("Stream key"))
	p.Click("Make a link")
	p.Click("Make the link")
	p.Go(p.Value("Player page"))
	p.Plays()
}

// hls.js plays a low-latency channel with a token: by parts and blocking reloads, all over HTTP/2. The test
// runs alone, because the player rightly leaves low latency if a starved edge cannot deliver in real time.
func TestSmokeHLSJSPlaysLowLatencyOverHTTP2(t *testing.T) {
	tier.Long(t)
	tier.In(t, tier.Players, tier.App, tier.Wire)
	encrypted := testport.Loopback(t, 1)()
	h := smokeHouse(t, site{edges: 1, more: func(h *house, _ int) string {
		h.selfSigned("edge", "edge.example")
		return "tls: {listen: " + encrypted + ", cert_file: edge.pem, key_file: edge.key}\n"
	}}, "window: 30s")
	launch(t, "ffmpeg pushing chunks", smokeFFmpeg(smokeSource("-re", "128x72")+
		"-f dash -streaming 1 -ldash 1 -seg_duration 1 -frag_type duration -frag_duration 0.5 -use_template 1 -use_timeline 0 -hls_playlist 1 -window_size 10",
		"-adaptation_sets", "id=0,streams=v id=1,streams=a", "-method", "PUT", h.ingest+"/ingest/k/"+publishKey+"/live/x.mpd"))
	b := open(t, "about:blank", chromedp.Flag("ignore-certificate-errors", true))
	h.eventually(smokeBound, "the channel", func() error { _, err := h.get(h.url(0, "live")); return err })
	seen := watchAnswers(t, b, "https://"+encrypted+h.path("live"))
	page := h.lowPage(t, "live", "https://"+encrypted) + "/?engine=hls"
	if err := chromedp.Do(b.ctx, chromedp.Navigate(page)); err != nil {
		t.Fatal(err)
	}
	h.eventually(smokeBound, "parts and blocking reloads", func() error {
		seen.mu.Lock()
		defer seen.mu.Unlock()
		if seen.parts < 6 || seen.blocking < 6 {
			return fmt.Errorf("%d and %d; refused: %q", seen.parts, seen.blocking, seen.failed)
		}
		return nil
	})
	if p := b.showsFrames(); p.Engine != "hls.js" {
		t.Errorf("played by %q", p.Engine)
	}
	h.sawNoAbuse(t, "e1")
	seen.mu.Lock()
	defer seen.mu.Unlock()
	if len(seen.protocols) != 1 || seen.protocols["h2"] == 0 {
		t.Errorf("responses came by %v, want h2 alone", seen.protocols)
	}
}

// The origin is killed under its encoder and a viewer, and restarts on its store. It serves every durable segment
// with the same bytes, no playlist goes back, and the viewer misses no frame. Catch-up plays across the restart.
func TestSmokeAKilledOriginLosesNothing(t *testing.T) {
	story(t, tier.Origin)
	const before, all = 8, 11 // the window has six segments, so some are only on disk
	h := smokeHouse(t, site{edges: 1, origin: "store: {dir: data, keep_free: 16MiB}\n"}, "window: 6s, dvr: 1h")
	encoder := h.steppedEncoder("live", fmp4, separate)
	const list = "/live/live/main/index.m3u8"
	origin, edge := &auditor{h: h, url: h.origin + list}, &auditor{h: h, url: h.edges[0] + "/t/" + h.token + list}
	var player *process
	step := func(n int) {
		encoder.pushUpTo(n)
		origin.await(n)
		edge.await(n)
		if n == 2 {
			player = smokePlayer(t, h.url(0, "live"), fmt.Sprint("-frames:v ", (all-1)*smokeRate))
		}
		h.eventually(smokeBound, "the player keeps up", func() error {
			if n > 2 && framesOf(player, 0) <= (n-3)*smokeRate {
				return fmt.Errorf("%d frames of %d segments", framesOf(player, 0), n)
			}
			return nil
		})
	}
	var bodies []string
	for n := 1; n <= before; n++ {
		step(n)
		bodies = append(bodies, edge.fetch(edge.media[n-1])) // through the edge, which then has it while the origin is dead
	}
	h.eventually(smokeBound, "all segments are durable", func() error {
		if n := h.metric("origin", "weir_store_delay_seconds_count"); n < before {
			return fmt.Errorf("%v are", n)
		}
		return nil
	})

	h.nodes["origin"].kill()
	edge.await(before)
	h.run("origin", "origin", "--config", filepath.Join(h.dir, "origin.yaml"))
	h.eventually(smokeBound, "the origin", func() error { _, err := h.get(h.admin["origin"] + "/-/ready"); return err })
	origin.await(before)
	for i, want := range bodies {
		if s := origin.media[i]; origin.fetch(s) != want {
			t.Errorf("%s has other bytes after the restart", s.URI)
		}
	}
	for n := before + 1; n <= all; n++ {
		step(n)
	}
	decodedLive(t, player, (all-1)*smokeRate)
	if origin.rules.Turned > 0 || slices.ContainsFunc(origin.media, func(s playlist.Segment) bool { return s.Discontinuity }) {
		t.Errorf("%d segments became gaps, or there is a discontinuity: %+v", origin.rules.Turned, origin.media)
	}

	const form = "20060102T150405Z"
	from, to := origin.media[0].ProgramDateTime.UTC(), origin.media[all-1].ProgramDateTime.UTC()
	time.Sleep(time.Until(to)) // catch-up ends at the present, and the encoder may have run ahead of it
	past := h.url(0, "live/@"+from.Format(form)+"-"+to.Format(form))
	decodedLive(t, smokePlayer(t, past, fmt.Sprint("-frames:v ", (before+1)*smokeRate)), (before+1)*smokeRate)
}

// The edge that a browser plays from is killed. The player page moves to the other edge, and plays on.
func TestSmokeAPlayerLeavesAKilledEdge(t *testing.T) {
	story(t, tier.Edge)
	h := smokeHouse(t, site{edges: 2}, "window: 30s")
	launch(t, "ffmpeg pushing", smokeFFmpeg(smokeSource("-re", "128x72")+h.pushHLS("live", fmp4, persistent)))
	const list = "/live/live/main/index.m3u8"
	(&auditor{h: h, url: h.origin + list}).await(3)
	b := open(t, servePage(t, h.edges, h.path("live"))+"/?engine=hls")
	dead := slices.Index(h.edges, b.showsFrames().Edge)
	other := h.edges[1-dead]
	survivor := &auditor{h: h, url: other + "/t/" + h.token + list}
	survivor.await(3)

	h.nodes[fmt.Sprint("e", dead+1)].kill()
	survivor.await(len(survivor.media) + 2)
	h.eventually(smokeBound, "the player moves", func() error {
		if p := b.playback(); p.Edge != other {
			return fmt.Errorf("%+v", p)
		}
		return nil
	})
	b.showsFrames()
}

// weir vod add makes a film of a file. An edge serves all of its frames and its audio, and hls.js plays it to the end.
func TestSmokeAFileBecomesAFilm(t *testing.T) {
	story(t, tier.Encoder)
	tier.Need(t, "ffmpeg", "ffprobe")
	const length = 3 // seconds
	h := site{edges: 1, origin: "store: {keep_free: 16MiB}\nencoder: {hardware: off}\nvod: {preset: ultrafast, segment: 1s, ladder: [90p]}\n"}.build(t)
	h.onDisk(t)
	file := filepath.Join(h.dir, "tone.mp4")
	plays(t, launch(t, "ffmpeg making a file", smokeFFmpeg(smokeSource(fmt.Sprint("-t ", length), "256x144"), file)), smokeBound, true)
	h.weir("vod", "add", file, "--admin", h.admin["origin"], "--admin-token", filepath.Join(h.dir, "admin.token"))
	path := "/t/" + strings.TrimSpace(h.weir("token", "sign", "--key", filepath.Join(h.dir, "k1.pem"), "--path", "/vod/tone/")) + "/vod/tone/index.m3u8"
	hearsTheTone(t, h.edges[0]+path)
	decodedAll(t, smokePlayer(t, h.edges[0]+path, ""), length*smokeRate)

	b := open(t, servePage(t, h.edges, path)+"/?engine=hls")
	h.eventually(smokeBound, "the end of the film", func() error {
		if p := b.playback(); !p.Ended || p.Frames == 0 {
			return fmt.Errorf("%+v", p)
		}
		return nil
	})
	if n, err := chromedp.Run(b.ctx, chromedp.Evaluate[int]("video.webkitAudioDecodedByteCount")); n == 0 {
		t.Errorf("the browser decoded no audio: %v", err)
	}
}
