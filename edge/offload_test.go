package edge

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cdn"
	"weir/internal/protocol/api"
	"weir/internal/protocol/streams"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/wire"
	"weir/token"
)

const newsIndex = "/live/news/index.m3u8"

var fromPage = []string{"Origin", "http://page.example"}

// Subscribers share one signed playlist, whose URLs open one segment each for a day. The edge still ends their right.
func TestALiveViewerGetsSignedURLsAndTheSteadyForm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOffloadRig(t, Options{}, cdn.Options{})
		r.configure(provider("a", cdn.Always))
		want(t, "before the check", r.tune(r.ann+newsIndex, 1).uri, "index.m3u8")
		wait(3 * time.Second)
		bob := r.register.put(subscriber.Subscriber{Name: "bob"})[0]
		first := r.tune(r.ann+newsIndex, 1)
		wait(time.Second)
		second := r.tune(bob+newsIndex, 2)
		if !strings.HasPrefix(first.uri, "steady.m3u8?weir_cdn=") {
			t.Fatal(first.uri)
		}
		g := first.get(first.dir + first.uri)
		want(t, "another viewer's playlist", second.get(second.dir+second.uri).text, g.text)
		want(t, "gzipped", gunzipped(t, r, first.dir+first.uri).text, g.text)
		want(t, "caching", g.Get("Cache-Control"), "private, no-store")
		if strings.Contains(g.text, r.ann[3:]) || !strings.Contains(g.text, `URI="init.mp4"`) {
			t.Errorf("the CDN would see the link, or the init segment:\n%s", g.text)
		}
		for _, uri := range urisIn(g.text) {
			want(t, uri, r.load("", uri), http.StatusOK)
		}
		copied := first.reload()
		want(t, "another rendition", r.load("", strings.Replace(copied, "/hd/", "/sd/", 1)), http.StatusForbidden)
		want(t, "sources", first.watch(2*time.Minute), "[a]")
		want(t, "a copy after two minutes", r.load("", copied), http.StatusOK)
		later, _, _ := strings.Cut(first.reload(), "?")
		_, query, _ := strings.Cut(copied, "?")
		want(t, "a later segment", r.load("", later+"?"+query), http.StatusForbidden)

		r.register.put(subscriber.Subscriber{Name: "ann", Suspended: true})
		want(t, "a suspended viewer", first.reload(), http.StatusForbidden)
	})
}

// A token in the query reaches what stays on the edge, and never the CDN.
func TestATokenInTheQueryStaysOffTheCDN(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens, sign := signer(t)
		r := newOffloadRig(t, Options{Tokens: tokens}, cdn.Options{})
		r.use(provider("a", cdn.Always))
		raw := sign(time.Hour, "/live/news/")
		v := r.tune(newsIndex+"?token="+raw, 1)
		g := gunzipped(t, r, v.dir+v.uri)
		if strings.Count(g.text, raw) != 1 || !strings.Contains(g.text, "init.mp4?token="+raw) || len(urisIn(g.text)) != 15 {
			t.Error(g.text)
		}
		want(t, "source", v.source(), "a")
		want(t, "caching", g.Get("Cache-Control"), "private, no-store")
	})
}

// DASH, catch-up and videos are admitted for each segment, so a pause of any length costs nothing.
func TestOtherSegmentsAreRedirectedAndOpenNoMoreThanTheViewerMayWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens, _, sign := signerOf(t)
		r := newOffloadRig(t, Options{Tokens: tokens}, cdn.Options{})
		r.use(provider("a", cdn.Always))
		link := func(most token.Quality, paths ...string) string {
			return "/t/" + sign(token.Claims{Expires: time.Now().Add(48 * time.Hour), Paths: paths, Most: most})
		}
		all, few := link(token.Quality{}, "/"), link(token.Quality{Height: 360}, "/")
		f := func(prefix, segment, sibling string, opensSibling bool) {
			t.Helper()
			g := get(t, r, prefix+segment)
			location := g.Get("Location")
			if g.Status != http.StatusFound || !strings.HasPrefix(location, "http://a.cdn/") || strings.Contains(location, prefix) {
				t.Fatalf("%s: %d %s %s", segment, g.Status, location, g.text)
			}
			want(t, segment, r.load("", location), http.StatusOK)
			_, query, _ := strings.Cut(location, "?")
			want(t, "it opens "+sibling, r.load("", "http://a.cdn"+sibling+"?"+query) == http.StatusOK, opensSibling)
		}
		f(all, "/live/news/hd/e-7.m4s", "/live/news/hd/e-8.m4s", true)
		f(all, filmDir+"hd/é 1.m4s", filmDir+"hd/e-2.m4s", true)
		f(few, filmDir+"sd/e-90.m4s", filmDir+"sd/e-91.m4s", true)
		f(few, filmDir+"sd/e-90.m4s", filmDir+"hd/e-91.m4s", false)
		f(few, "/vod/flat/0123456789abcdef/hd/e-90.m4s", "/vod/flat/0123456789abcdef/hd/best.m4s", false)
		says(t, r, all+"/live/news/made-up/e-1.m4s", http.StatusOK, "")
		f(link(token.Quality{}, filmDir+"hd/e-1.m4s"), filmDir+"hd/e-1.m4s", filmDir+"hd/e-2.m4s", false)
		says(t, r, few+filmDir+"hd/e-90.m4s", http.StatusForbidden, "")
		says(t, r, all+"/live/nothing/hd/e-1.m4s", http.StatusNotFound, "")
		wait(10 * time.Minute)
		f(all, filmDir+"hd/e-3.m4s", filmDir+"sd/e-3.m4s", false)

		g := says(t, r, all+"/live/news/index.mpd?weir_cmsd=1", http.StatusFound, "")
		want(t, "the MPD", g.Get("Location"), "steady.mpd?weir_cmsd=1")
		says(t, r, all+"/live/news/steady.mpd", http.StatusOK, "")
		says(t, r, r.ann+"/live/news/hd/e-7.m4s", http.StatusFound, "")
		says(t, r, r.ann+"/live/news/index.mpd", http.StatusFound, "") // she has reloaded her page
		says(t, r, r.ann+"/live/news/hd/e-7.p1.m4s", http.StatusOK, "")
		says(t, r, r.ann+"/live/news/index.mpd", http.StatusOK, "") // she plays in low latency
		says(t, r, r.ann+"/live/news/hd/e-8.m4s", http.StatusFound, "")
		says(t, r, r.ann+"/live/news/index.mpd", http.StatusOK, "") // her player keeps its MPD when she is moved
	})
}

// What a CDN cannot carry, or a player could not load there, comes from the edge.
func TestSomeRequestsStayOnTheEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens, sign := signer(t)
		r := newOffloadRig(t, Options{Tokens: tokens}, cdn.Options{})
		r.use(provider("a", cdn.Always))
		raw, segment := sign(time.Hour, "/"), "/live/news/hd/e-7.m4s"
		for target, fields := range map[string][]string{
			r.ann + "/live/news/hd/init.mp4":   nil,
			r.ann + "/live/news/hd/e-7.p1.m4s": nil,
			r.ann + segment + "?" + cdn.Direct: nil,
			r.ann + segment + "?range":         {"Range", "bytes=0-3"},
			r.ann + segment + "?apple":         {"User-Agent", "AppleCoreMedia/1.0"},
			r.ann + segment + "?video":         {"Referer", "http://page.example/", "Accept-Encoding", "identity;q=1, *;q=0", "Range", "bytes=0-"},
			r.ann + segment + "?edge":          {"CDN-Loop", "outer; node=e9"},
			r.ann + segment + "?cookies":       {"Origin", "http://page.example", "Cookie", "a=b"},
			segment + "?bearer":                {"Origin", "http://page.example", "Authorization", "Bearer " + raw},
		} {
			if g := get(t, r, target, fields...); g.Status >= http.StatusMultipleChoices {
				t.Errorf("%s: %d %s", target, g.Status, g.text)
			}
		}
		secure := newRequest(http.MethodGet, r.ann+segment)
		secure.TLS = true
		want(t, "from HTTPS to HTTP", ask(t, r, secure).Status, http.StatusOK)
		says(t, r, segment, http.StatusFound, "", "Authorization", "Bearer "+raw)
	})
}

// Apple's player gets no redirects. Its video's URLs outlast a night, but not its token, and its audio tells that it plays.
func TestApplesPlayerGetsAFinishedPlaylistWithSignedURLs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens, sign := signer(t)
		r := newOffloadRig(t, Options{Tokens: tokens}, cdn.Options{})
		r.use(provider("a", cdn.Always))
		first := func(target string) string {
			return urisIn(gunzippedOrPlain(t, r, target, "User-Agent", "AppleCoreMedia/1.0"))[0]
		}
		long, short := "/t/"+sign(72*time.Hour, "/"), "/t/"+sign(time.Hour, "/")
		video, brief := first(long+filmDir+"hd/index.m3u8"), first(short+filmDir+"hd/index.m3u8")
		want(t, "catch-up", first(r.ann+"/live/news/@1-60/hd/index.m3u8"), "../../hd/e-86.m4s")
		want(t, "audio", first(long+filmDir+"audio/index.m3u8"), "e-86.m4s")
		want(t, "a short token", r.load("", brief), http.StatusOK)
		r.a.set(cdnFaults{skew: time.Hour})
		want(t, "after that token", r.load("", brief), http.StatusForbidden)
		r.a.set(cdnFaults{skew: 16 * time.Hour})
		want(t, video, r.load("", video), http.StatusOK)
		r.a.set(cdnFaults{skew: 25 * time.Hour})
		want(t, "after a day", r.load("", video), http.StatusForbidden)
	})
}

func gunzippedOrPlain(t *testing.T, r *offloadRig, target string, fields ...string) string {
	t.Helper()
	if g := get(t, r, target, append(fields, "Accept-Encoding", "gzip")...); g.Get("Content-Encoding") == "" {
		return g.text
	}
	return gunzipped(t, r, target, fields...).text
}

func TestThePullKeyOpensOnlyMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOffloadRig(t, Options{CORSOrigins: []string{"https://page.example"}}, cdn.Options{})
		r.use(provider("a", cdn.Overflow))
		const segment = "/live/news/hd/e-7.m4s"
		for range 2 { // a miss and a hit
			g := says(t, r, segment+"?token=any", http.StatusOK, "bytes of "+segment, cdn.KeyField, cdnPullKey)
			want(t, "header", []string{g.Get("Cache-Control"), g.Get("Access-Control-Allow-Origin"), g.Get("Vary")},
				[]string{"max-age=3600, immutable", "*", cdn.KeyField})
		}
		says(t, r, segment, http.StatusForbidden, "", cdn.KeyField, cdnPullKey+"x")
		for _, path := range []string{newsIndex, "/live/news/index.mpd", "/live/news/index.ts", filmDir + "video.mp4", "/live/news/hd/weir-1-2.ts",
			"/live/news/hd/weir-00000000000000000000000000000000.key", "/catalog/lineup.json", "/playlist.m3u", "/player_api.php", "/-/subscribers",
			"/private/a.ts", r.ann + segment, "/live/news/sd/../hd/e-7.m4s", "/live/news/sd/..%2Fhd/e-7.m4s"} {
			want(t, path, r.pullStatus(path), http.StatusForbidden)
		}
		r.configure()
		says(t, r, segment, http.StatusOK, "", cdn.KeyField, cdnPullKey)
		wait(61 * time.Second)
		says(t, r, segment, http.StatusForbidden, "", cdn.KeyField, cdnPullKey)
	})
}

// The next CDN takes over, and then the edge. Pages skip what is listed at the failed one, and other players get all anew.
func TestAFailedCDNLosesItsViewers(t *testing.T) {
	for _, fault := range []cdnFaults{{down: true}, {silent: true}, {key: strings.Repeat("x", 32)}, {pullKey: "none"}} {
		synctest.Test(t, func(t *testing.T) {
			r := newOffloadRig(t, Options{}, cdn.Options{})
			r.use(provider("a", cdn.Always), provider("b", cdn.Always))
			page, app := r.tune(r.ann+newsIndex, 1, fromPage...), r.tune(r.ann+newsIndex, 2)
			app.mayMove = true
			want(t, "at first", page.watch(10*time.Second), "[a]")
			r.a.set(fault)
			page.watch(6 * time.Second)
			want(t, "the page", page.watch(2*time.Second), "[b]")
			if page.gaps == 0 {
				t.Error("the page would wait for segments at the failed CDN")
			}
			for _, v := range []*hlsViewer{app, r.tune(r.ann+newsIndex, 3, fromPage...)} {
				for _, uri := range urisIn(v.get(v.dir + v.uri).text) {
					want(t, uri, r.load(v.dir, uri), http.StatusOK)
				}
			}
			want(t, "warnings", len(r.cdns.Warnings()), 1)
			r.b.set(fault)
			page.watch(6 * time.Second)
			want(t, "without CDNs", page.watch(40*time.Second), "[edge]")
			want(t, "gaps", page.gaps, 0)
			r.a.set(cdnFaults{})
			want(t, "after a repair", page.watch(time.Minute), "[edge a]")
			want(t, "failures", counted(r.Edge, "weir_cdn_failures_total", "a", "probe"), 1)
		})
	}
}

// After the loss of a zone the CDN tries lost edges for some seconds, just when the other edges need it most.
func TestACDNThatWaitsForLostEdgesKeepsItsViewers(t *testing.T) {
	for hangs, failures := range map[time.Duration]float64{6 * time.Second: 0, 20 * time.Second: 1} {
		synctest.Test(t, func(t *testing.T) {
			r := newOffloadRig(t, Options{}, cdn.Options{})
			r.use(provider("a", cdn.Always))
			want(t, "at first", r.tune(r.ann+newsIndex, 1).watch(10*time.Second), "[a]")
			r.a.set(cdnFaults{lostEdges: true})
			time.Sleep(hangs)
			r.a.set(cdnFaults{})
			time.Sleep(20 * time.Second)
			want(t, "failures after "+hangs.String(), counted(r.Edge, "weir_cdn_failures_total", "a", "probe"), failures)
		})
	}
}

// A CDN can be broken for viewers and well for the edge. One household cannot claim that.
func TestPlayersReportsTakeViewersOffACDN(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOffloadRig(t, Options{}, cdn.Options{})
		r.use(provider("a", cdn.Always))
		var all []*hlsViewer
		for i := range 10 {
			all = append(all, r.tune(r.ann+newsIndex, i, fromPage...))
		}
		report := func(code string, viewers ...*hlsViewer) []string {
			for _, v := range viewers {
				v.reload()
				req := newRequest(http.MethodPost, r.ann+"/live/news/_cmcd", v.fields...)
				req.Remote, req.Body = v.address, strings.NewReader(`e=e,ec=("`+code+`"),v=2`)
				want(t, "the report", ask(t, r, req).Status, http.StatusNoContent)
			}
			return all[9].watch(8 * time.Second)
		}
		want(t, "stalls", report("bufferStalledError", all[:9]...), "[a]")
		want(t, "two addresses", report("fragLoadError", all[:2]...), "[a]")
		says(t, r, "/live/news/hd/broken.m4s", http.StatusServiceUnavailable, "", cdn.KeyField, cdnPullKey)
		want(t, "while the origin fails", report("fragLoadError", all[:9]...), "[a]")
		all[9].watch(30 * time.Second)
		report("fragLoadTimeOut", all[:4]...)
		want(t, "four addresses", all[9].watch(50*time.Second), "[edge]")
		want(t, "failures", counted(r.Edge, "weir_cdn_failures_total", "players"), 1)
		want(t, "after a minute", all[9].watch(20*time.Second), "[edge a]")
	})
}

// A mistyped key costs no viewer, and the right one takes over without moving a listed segment.
func TestAKeyIsReplacedWhileViewersWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOffloadRig(t, Options{}, cdn.Options{})
		p := provider("a", cdn.Always)
		r.use(p)
		v := r.tune(r.ann+newsIndex, 1, fromPage...)
		v.reload()
		p.Key = strings.Repeat("n", 32)
		r.configure(p)
		want(t, "with a key that the CDN lacks", v.watch(time.Minute), "[a]")
		want(t, "the newest segment", r.load("", v.reload()), http.StatusOK)
		if warnings := fmt.Sprint(r.cdns.Warnings()); !strings.Contains(warnings, "keeps its former settings") || strings.Contains(warnings, p.Key) {
			t.Error(warnings)
		}
		r.a.set(cdnFaults{key: p.Key}) // as at Bunny, the former key ends at once
		v.mayMove = true
		want(t, "with the new key", v.watch(10*time.Second), "[a]")
		want(t, "gaps", v.gaps, 0)
		for _, uri := range urisIn(v.get(v.dir + v.uri).text) {
			want(t, uri, r.load(v.dir, uri), http.StatusOK)
		}
		want(t, "warnings", r.cdns.Warnings(), "[]")

		p.PullKeys = []string{"a pull key with a typing error"}
		r.configure(p)
		want(t, "with a pull key that the CDN lacks", v.watch(2*time.Minute), "[a]")
		want(t, "the newest segment", r.load("", v.reload()), http.StatusOK)
		want(t, "failures", counted(r.Edge, "weir_cdn_failures_total"), 0)
	})
}

func TestViewersPlayWhenClocksDiffer(t *testing.T) {
	for _, skew := range []time.Duration{time.Minute, -time.Minute, time.Hour, -time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			r := newOffloadRig(t, Options{}, cdn.Options{})
			r.a.set(cdnFaults{skew: skew})
			r.use(provider("a", cdn.Always))
			v := r.tune(r.ann+newsIndex, 1)
			want(t, "sources", v.watch(time.Minute), "[a]")
			oldest := urisIn(v.get(v.dir + v.uri).text)[0]
			want(t, "the oldest segment", r.load("", oldest), http.StatusOK)
			redirected := v.get(v.dir + "e-7.m4s").Get("Location")
			want(t, "a redirect", r.load("", redirected), http.StatusOK)
			wait(2 * time.Minute)
			want(t, "two minutes later", r.load("", redirected), http.StatusForbidden)
			if warnings := fmt.Sprint(r.cdns.Warnings()); !strings.Contains(warnings, skew.Abs().String()+" apart") {
				t.Error(warnings)
			}
		})
	}
}

// Viewers notice neither that an edge restarts, nor that their CDN is switched off or removed.
func TestListedURLsOutlastARestartAndARemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := cdn.Options{File: filepath.Join(t.TempDir(), "cdns.json")}
		r := newOffloadRig(t, Options{}, file)
		r.use(provider("a", cdn.Always))
		v := r.tune(r.ann+newsIndex, 1, fromPage...)
		v.watch(20 * time.Second)
		next := newOffloadRig(t, Options{}, file)
		next.configure(provider("a", cdn.Always))
		v.rig = next
		want(t, "at once", v.source(), "a")
		next.configure(provider("a", cdn.Off))
		want(t, "off", v.watch(4*time.Second), "[edge]")
		third := newOffloadRig(t, Options{}, file)
		third.configure(provider("a", cdn.Off))
		want(t, "off after a restart", third.cdns.CanTake(&cdn.Viewer{}), false)
		want(t, "a pull", third.pullStatus("/live/news/hd/e-7.m4s"), http.StatusForbidden)
		next.configure()
		want(t, "removed", v.watch(time.Minute), "[edge]")
		wait(11 * time.Minute) // the edge forgets what it has listed
		want(t, "in use", next.cdns.InUse(), false)
	})
}

type evenInGermany struct{}

func (evenInGermany) Loaded() bool { return true }

func (evenInGermany) Lookup(a netip.Addr) string { return [...]string{"DE", "BR"}[a.As4()[3]%2] }

func TestACDNServesOnlyItsCountries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newOffloadRig(t, Options{Countries: evenInGermany{}}, cdn.Options{})
		p := provider("a", cdn.Always)
		p.Countries = []string{"BR"}
		r.use(p)
		home, abroad := r.tune(r.ann+newsIndex, 2), r.tune(r.ann+newsIndex, 3)
		want(t, "at home", []string{home.uri, home.source()}, "[index.m3u8 edge]")
		want(t, "abroad", abroad.source(), "a")
	})
}

// The edge sees no segment of them, and still counts them, their bytes and their streams.
func TestViewersOnACDNAreCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		plays := streams.NewPlays(100, 1)
		r := newOffloadRig(t, Options{Plays: plays}, cdn.Options{})
		r.use(provider("a", cdn.Always))
		r.sizeOf.Store(new(func(path string) int { return 1000 * strings.Count(path, "/hd/") }))
		bob := r.register.put(subscriber.Subscriber{Name: "bob", Streams: 1})[0]
		first, second := r.tune(bob+newsIndex, 1), r.tune(bob+newsIndex, 2)
		judge, everybody := streams.NewJudge(100), func(streams.ID) bool { return true }
		for range 51 {
			first.reload()
			second.reload()
			second.get(bob + "/live/news/audio/" + second.uri)
			notes := plays.DueOf(time.Now(), everybody)
			plays.Judged(notes, judge.Count(notes, false, time.Now()), time.Now())
			wait(2 * time.Second)
		}
		if (first.reload() == "403") == (second.reload() == "403") {
			t.Error("not exactly one of two streams was ended")
		}
		synctest.Wait()
		s := r.audience.Count()
		want(t, "viewers of the CDN and of the channel", []int{s.CDNs[0].Viewers, s.Channels[len(s.Channels)-1].Viewers}, "[1 1]")
		const atTheirStarts = 2 * 3
		if seconds := 2 * (s.CDNs[0].Bytes/1000 - atTheirStarts); seconds < 102 || seconds > 112 {
			t.Errorf("the bytes are those of %d s", seconds)
		}
	})
}

// BenchmarkSignedPlaylist has two edges serve a subscriber's steady playlist in turns, one of them with signed URLs. It
// reports their CPU time for a request over plain HTTP, with the kernel's and without the client's.
func BenchmarkSignedPlaylist(b *testing.B) {
	plain, signed := newOffloadRig(b, Options{}, cdn.Options{}), newOffloadRig(b, Options{}, cdn.Options{})
	signed.configure(provider("a", cdn.Always))
	if result, err := signed.cdns.Check(b.Context(), api.CDNCheckRequest{CDN: "a"}); !result.Passed {
		b.Fatal(result, err)
	}
	reloads := []func(){playlistReloader(b, plain), playlistReloader(b, signed)}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var spent [2]time.Duration
	for b.Loop() {
		for i, reload := range reloads {
			before := cpuOfOtherThreads(b)
			for range reloadsInTurn {
				reload()
			}
			spent[i] += cpuOfOtherThreads(b) - before
		}
	}
	requests := float64(b.N * reloadsInTurn * reloadingViewers)
	b.ReportMetric(float64(spent[0])/requests, "ns/plain")
	b.ReportMetric(float64(spent[1])/requests, "ns/signed")
	b.ReportMetric(float64(spent[1])/float64(spent[0]), "ratio")
}

const reloadingViewers, reloadsInTurn = 64, 100

// playlistReloader returns a function that requests the playlist once on each of some connections.
func playlistReloader(b *testing.B, r *offloadRig) func() {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	server, err := wire.NewFast(wire.FastOptions{Handler: r.Edge, Log: slog.New(slog.DiscardHandler)})
	must(err)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	go func() { _ = server.Serve(ln) }()
	b.Cleanup(func() { _ = server.Shutdown(context.Background()) })
	conns := make([]net.Conn, reloadingViewers)
	for i := range conns {
		conns[i], err = net.Dial("tcp", ln.Addr().String())
		must(err)
		b.Cleanup(func() { _ = conns[i].Close() })
	}
	v := r.tune(r.ann+"/live/news/steady.m3u8", 1)
	request := []byte("GET " + v.dir + v.uri + " HTTP/1.1\r\nHost: edge.example\r\nUser-Agent: Mozilla/5.0\r\nAccept: */*\r\nAccept-Encoding: gzip\r\n\r\n")
	response := make([]byte, 64<<10)
	return func() {
		for _, conn := range conns {
			_, err := conn.Write(request)
			must(err)
		}
		for _, conn := range conns {
			n, err := conn.Read(response) // it was written at once
			must(err)
			if !bytes.HasPrefix(response[:n], []byte("HTTP/1.1 200")) {
				b.Fatalf("%q", response[:n])
			}
		}
	}
}

func cpuOfOtherThreads(b *testing.B) time.Duration {
	cpu := func(who int) time.Duration {
		var usage syscall.Rusage
		if err := syscall.Getrusage(who, &usage); err != nil {
			b.Fatal(err)
		}
		return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
	}
	return cpu(syscall.RUSAGE_SELF) - cpu(syscall.RUSAGE_THREAD)
}
