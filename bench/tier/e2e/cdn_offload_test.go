package e2e

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"weir/bench/internal/fixture/chromium"
	"weir/bench/internal/fixture/nginxcdn"
	"weir/bench/internal/fixture/served"
	"weir/bench/tier"
)

// An offloaded service is a weir serve whose subscribers get their segments from nginx.
type offloaded struct {
	*served.Node
	t     *testing.T
	weir  func(args ...string) string
	nginx *nginxcdn.Offload
}

// serveOffloaded starts one with channels as [pattern] makes them.
func serveOffloaded(t *testing.T, channels ...string) *offloaded {
	t.Helper()
	tier.Need(t, "ffmpeg", "mpv")
	config := fmt.Sprintf(`origin: {catalog: {max_age: 1s}, encoder: {hardware: "off"},
  channels: {defaults: {dvr: 1h, preset: ultrafast, segment_duration: 2s, stall: 10m}, %s}}`, strings.Join(channels, ", "))
	n := served.Start(t, served.Options{Weir: weirBinary, Config: config, OnlyWarnings: true})
	return &offloaded{n, t, commandsOf(t, n), nginxcdn.For(t, n)}
}

// subscribe returns the link of a new subscriber, once the edge knows it.
func (s *offloaded) subscribe(name string) string {
	s.t.Helper()
	link := linkIn(s.Node, s.weir("subscribers", "add", name, "--streams", "20"))
	s.awaits(link+"/playlist.m3u", "#EXTM3U")
	return link
}

func (s *offloaded) awaits(url, text string) string {
	s.t.Helper()
	return visitor{address: "127.0.0.1"}.awaits(s.t, url, http.StatusOK, text).body
}

// awaitWindow waits until a player can start a channel at its usual distance from live.
func (s *offloaded) awaitWindow(channel string) {
	s.t.Helper()
	tier.Await(s.t, "the window of "+channel, func() error {
		c, err := s.API.Channel(s.t.Context(), channel)
		if err != nil || len(c.Renditions) == 0 || c.Renditions[0].Last < c.Renditions[0].First+4 {
			return fmt.Errorf("%+v: %v", c.Renditions, err)
		}
		return nil
	})
}

// A subscriber's channel, catch-up and video play through nginx, which sees only segments.
func TestSubscribersPlayThroughASigningCDN(t *testing.T) {
	story(t, tier.Players)
	s := serveOffloaded(t, pattern("news", ""), pattern("aes", "encryption: aes-128"), pattern("cbcs", "encryption: cbcs"))
	video := filepath.Join(t.TempDir(), "red")
	readyMade(t, video, "testsrc2=r=10:d=5", "160x90")
	s.weir("vod", "add", video)
	ann := s.subscribe("ann")
	for _, channel := range []string{"news", "aes", "cbcs"} {
		s.awaitWindow(channel)
	}
	now := time.Now().Unix()
	span := fmt.Sprintf("/live/news/@%d-%d/", now-8, now-2)
	s.awaits(ann+span+"index.mpd", `type="static"`)
	s.awaits(ann+"/vod/red/index.m3u8", "")

	// The span has the same segments as its channel, so they play one after the other.
	for round, titles := range [][]string{{"/live/news/", "/live/SCHEME/", "/vod/red/"}, {span}} {
		f := func(scheme, file, segments string, play func(url string) (finish func())) {
			t.Helper()
			link := s.subscribe(fmt.Sprint(strings.ReplaceAll(file, ".", "-"), round))
			var urls, patterns []string
			for _, title := range titles {
				title = strings.Replace(title, "SCHEME", scheme, 1)
				dir, _, _ := strings.Cut(title, "@")
				urls, patterns = append(urls, link+title+file), append(patterns, "^"+dir+".*"+segments)
			}
			t.Log(file, titles)
			s.nginx.Carries(func() {
				var finishes []func()
				for _, url := range urls {
					finishes = append(finishes, play(url))
				}
				for _, finish := range finishes {
					finish()
				}
			}, patterns...)
		}
		inBrowser := func(engine string) func(string) func() {
			browser := openJury(t) // the former one has the segments in its cache
			return func(url string) func() {
				j := browser.play(engine, url, "")
				return func() {
					j.until("three seconds", func(f finding) bool { return f.Frames >= 30 && f.Audio > 0 })
					j.leave()
				}
			}
		}
		f("aes", "index.m3u8", `\.m4s`, inBrowser("hlsjs"))
		f("cbcs", "index.mpd", `\.m4s`, inBrowser("shaka"))
		f("aes", "ts.m3u8", `\.ts`, func(url string) func() {
			p := mpvPlays(t, url, 3*time.Second)
			return func() { plays(t, p, smokeBound, false) }
		})
	}
}

// The monthly limit and the cost go by weir's figure, so it has to be what nginx has logged.
func TestACDNsBytesAreThoseOfItsLog(t *testing.T) {
	story(t, tier.Players)
	dir := t.TempDir()
	still, video := filepath.Join(dir, "still.mp4"), filepath.Join(dir, "film")
	tier.Need(t, "ffmpeg")
	plays(t, start(t, "ffmpeg making a still picture", "ffmpeg", "-nostdin", "-v", "error", "-f", "lavfi", "-i", "smptebars=s=160x90:r=10:d=20",
		"-c:v", "libx264", "-preset", "ultrafast", "-pix_fmt", "yuv420p", "-g", "10", still), smokeBound, false)
	readyMade(t, video, "testsrc2=r=10:d=60", "160x90", "96x54")
	s := serveOffloaded(t, pattern("one", ""), `two: {input: ["test:320x180@10"], ladder: [180p, 144p, 90p]}`,
		fmt.Sprintf(`still: {input: [%q], ladder: ["90p:600kbit/s"]}`, "loop:"+still))
	s.weir("vod", "add", video)
	links := []string{s.subscribe("ann"), s.subscribe("bob"), s.subscribe("cat")}
	for _, channel := range []string{"one", "two", "still"} {
		s.awaitWindow(channel)
	}
	s.awaits(links[0]+"/vod/film/index.m3u8", "")

	// Each subscriber plays the paths one after the other.
	f := func(kind string, seconds float64, paths ...string) {
		t.Helper()
		const metric = "weir_cdn_estimated_bytes_total"
		requests, before := len(s.nginx.Requests()), s.nginx.Metric(metric)
		for _, path := range paths {
			var all []*progress
			var players []*process
			for _, link := range links {
				viewer, player := progressOfMPV(t, link+path)
				all, players = append(all, viewer), append(players, player)
			}
			allPlay(t, seconds, all...)
			for _, p := range players {
				p.kill()
			}
		}
		time.Sleep(5 * time.Second) // the edge counts every 2 s, and a figure that is still rising could pass on its way
		var logged, said float64
		eventually(t, smokeBound, "the bytes of "+kind, func() error {
			logged, said = 0, s.nginx.Metric(metric)-before
			for _, r := range s.nginx.Requests()[requests:] {
				logged += float64(r.Bytes)
			}
			if logged == 0 || said < 0.9*logged || said > 1.1*logged {
				return fmt.Errorf("nginx has logged %.0f, and weir says %.0f", logged, said)
			}
			return nil
		})
		t.Logf("%s: nginx has logged %.0f bytes, and weir says %.3f times that", kind, logged, said/logged)
	}
	f("steady viewers", 12, "/live/two/ts.m3u8")
	f("zapping", 0.5, "/live/two/ts.m3u8", "/live/one/ts.m3u8", "/live/two/index.m3u8")
	f("a still picture", 10, "/live/still/ts.m3u8")
	f("a video", 1, "/vod/film/index.m3u8")
}

// An operator who has made a mistake in nginx's config reads which one.
func TestTheCheckNamesMistakesInTheRecipe(t *testing.T) {
	story(t, tier.Edge)
	s := serveOffloaded(t)
	f := func(want string, change ...string) {
		t.Helper()
		o := s.nginx.Options
		o.Change = change
		s.nginx.Configure(o)
		out, err := s.Command("cdn", "check", nginxcdn.Name).CombinedOutput()
		if err == nil || !regexp.MustCompile(`FAIL.*`+want).Match(out) {
			t.Errorf("no failure matches %q:\n%s", want, out)
		}
	}
	f("check kind, key", s.nginx.Options.Keys, recipeKey)
	f("pull key", s.nginx.Options.PullKey, recipePullKey)
	f("unsigned", "js_set $signed_path weir.signedPath;", "map $uri $signed_path { default $uri; }")
	f("error caching", "proxy_no_cache $no_segment;", "", "proxy_ignore_headers Vary;", "proxy_ignore_headers Vary Cache-Control; proxy_cache_valid 200 404 503 1m;")
	f("only the path", "proxy_cache_key $signed_path;", "proxy_cache_key $request_uri;")
}

// A progress is how a live player has advanced.
type progress struct {
	name     string
	position func() float64 // in seconds; 0: it has not started
	said     func() string  // its errors

	at, played, skipped float64
	moved               time.Time
	stall               time.Duration // its longest
}

func progressOfJuror(name string, j juror) *progress {
	verdict := func() finding { return evaluate[finding](j.browser, fmt.Sprintf("verdict(jurors[%d])", j.seat)) }
	return &progress{name: name, position: func() float64 { return verdict().Time }, said: func() string { return strings.Join(verdict().Errors, "\n") }}
}

var mpvPosition = regexp.MustCompile(`at=(\d+\.\d+);`)

func progressOfMPV(t *testing.T, url string) (*progress, *process) {
	// By default mpv waits a minute for a frozen CDN, and then another on a new connection.
	p := start(t, "mpv", "mpv", "--no-config", "--vo=null", "--ao=null", "--network-timeout=5", "--term-status-msg=at=${=time-pos};", url)
	position := func() (at float64) {
		for _, m := range mpvPosition.FindAllStringSubmatch(p.tail(4000), -1) {
			at, _ = strconv.ParseFloat(m[1], 64) // it has matched
		}
		return at
	}
	said := func() string {
		return strings.Join(regexp.MustCompile(`\[ffmpeg[^?\n]*`).FindAllString(p.tail(1<<20), 20), "\n")
	}
	return &progress{name: "mpv", position: position, said: said}, p
}

func (p *progress) sample() {
	at, now := p.position(), time.Now()
	step, since := at-p.at, now.Sub(p.moved)
	p.stall = max(p.stall, since)
	if step == 0 {
		return
	}
	if step > 0 && step < 2 {
		p.played += step
	} else if p.at > 0 {
		p.skipped += step
	}
	p.at, p.moved = at, now
}

// allPlay waits until each player has played so many more seconds, and logs what its viewer has noticed.
func allPlay(t *testing.T, seconds float64, all ...*progress) {
	t.Helper()
	for _, p := range all {
		p.at, p.played, p.skipped, p.moved, p.stall = p.position(), 0, 0, time.Now(), 0
	}
	defer func() {
		t.Helper()
		for _, p := range all {
			t.Logf("%s has played %.1f s, skipped %.1f s, and stalled for at most %.1f s\n%.1500s", p.name, p.played, p.skipped, p.stall.Seconds(), p.said())
		}
	}()
	eventually(t, time.Minute, "playback", func() error {
		var behind []string
		for _, p := range all {
			p.sample()
			if p.played < seconds {
				behind = append(behind, p.name)
			}
		}
		if behind != nil {
			return fmt.Errorf("%q have not played %v s", behind, seconds)
		}
		return nil
	})
}

// beyondTheBuffer is more seconds than a live player holds.
const beyondTheBuffer = 14

// Live viewers play on from the edge if nginx crashes, and if it stops responding.
func TestViewersPlayOnWhenTheCDNFails(t *testing.T) {
	story(t, tier.Players)
	for name, fail := range map[string]func(*nginxcdn.Offload){"killed": (*nginxcdn.Offload).Kill, "frozen": (*nginxcdn.Offload).Freeze} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := serveOffloaded(t, pattern("one", ""), `two: {input: ["test:320x180@10"], ladder: [180p, 90p]}`)
			ann, cat, browser := s.subscribe("ann"), s.subscribe("cat"), openJury(t)
			app := chromium.Visit(t, s.subscribe("bob"))
			app.Allow(s.nginx.URL)
			app.Shows("On now")
			s.awaitWindow("one")
			s.awaitWindow("two")
			var all []*progress
			s.nginx.Carries(func() {
				app.Go(s.Viewers + "/play/live/two")
				inApp := func() float64 { return chromium.Await[[1]float64](app, "["+theVideo+"?.currentTime ?? 0]")[0] }
				mpv, _ := progressOfMPV(t, ann+"/live/two/ts.m3u8")
				all = []*progress{mpv,
					{name: "the app", position: inApp, said: func() string { return "" }},
					progressOfJuror("hls.js", browser.play("hlsjs", ann+"/live/two/index.m3u8", "")),
					progressOfJuror("hls.js with one rendition", browser.play("hlsjs", ann+"/live/one/index.m3u8", "")),
					progressOfJuror("Shaka", browser.play("shaka", cat+"/live/two/index.mpd", "")),
				}
				allPlay(t, 3, all...)
			}, `/one/.*m4s`, `/two/.*m4s`, `/two/.*ts`)
			fail(s.nginx)
			allPlay(t, beyondTheBuffer, all...)
			s.nginx.AwaitUsable(false)
		})
	}
}

// The operator replaces both keys as the manual says, and viewers notice nothing. A suspension then ends their streams.
func TestKeysOfACDNAreReplacedWhileViewersWatch(t *testing.T) {
	story(t, tier.Players)
	s := serveOffloaded(t, pattern("news", ""))
	ann, browser := s.subscribe("ann"), openJury(t)
	s.awaitWindow("news")
	j := browser.play("hlsjs", ann+"/live/news/index.m3u8", "")
	hlsjs := progressOfJuror("hls.js", j)
	mpv, process := progressOfMPV(t, ann+"/live/news/ts.m3u8")
	allPlay(t, 1, hlsjs, mpv)

	s.nginx.Carries(func() {
		o := s.nginx.Options
		key, pullKey := s.nginx.Set("--new-key", "--new-pull-key")
		o.Keys, o.PullKey = o.Keys+" "+key, pullKey
		s.nginx.Configure(o)
		eventually(t, time.Minute, "requests with the new key", func() error {
			all := s.nginx.Requests()
			for _, kind := range []string{".m4s", ".ts"} {
				if !slices.ContainsFunc(all, func(r nginxcdn.Request) bool { return strings.HasSuffix(r.Path, kind) && isSignedWith(key, r.Query) }) {
					return fmt.Errorf("there is none for %s", kind)
				}
			}
			return nil
		})
		allPlay(t, 2, hlsjs, mpv)
		o.Keys = key
		s.nginx.Configure(o)
		s.nginx.Set("--drop-old-pull-key")
		allPlay(t, 8, hlsjs, mpv)
	}, `\.m4s`, `\.ts`)
	j.finding()

	s.weir("subscribers", "suspend", "ann")
	process.wait(smokeBound)
	eventually(t, smokeBound, "the end of hls.js", func() error {
		if said := hlsjs.said(); !strings.Contains(said, "403") || !strings.Contains(said, "fatal") {
			return fmt.Errorf("it has reported %q", said)
		}
		return nil
	})
}

func isSignedWith(key, query string) bool {
	m := regexp.MustCompile(`token=([\w-]+\.[\w-]+)\.([\w-]+)`).FindStringSubmatch(query)
	return m != nil && m[2] == hs256Of(key, m[1])
}
