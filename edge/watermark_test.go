package edge

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/cdn"
	"weir/edge/internal/live"
	"weir/edge/internal/picking"
	"weir/edge/internal/request"
	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/lineup/lineuptest"
	"weir/internal/protocol/progressive"
	"weir/internal/protocol/rights"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/watermark"
	"weir/internal/transport/web"
	"weir/token"
)

var codeKey, otherKey = watermark.CodeKey{1, 2, 3}, watermark.CodeKey{9, 9, 9, 9}

// withCodes returns a directory with a key that was made at a Unix time, for the edges of these tests.
func withCodes(key watermark.CodeKey, made int64) *directory.Directory {
	sealed := directory.SealCodeKey(watermark.Key{Codes: key, Made: time.Unix(made, 0)}, []string{"another edge's", edgesSecret})
	return &directory.Directory{Watermarks: sealed, Rights: &rights.Rules{}}
}

// A marker is an origin of weir with the titles of [broadcast]. It watermarks the video of news from a segment on, with the
// segment's number for a pattern. The body of such a segment is the letter of its variant, size times.
type marker struct {
	web.Handler
	from             atomic.Int64
	lacksB, lacksAll atomic.Bool
	isEarlyForB      atomic.Bool
	directory        atomic.Pointer[directory.Directory]
	size, sizeOfB    int
	delay            time.Duration

	mu    sync.Mutex
	asked map[string]int // by method and path
}

var segmentNumber = regexp.MustCompile(`/(?:e|weir)-(\d+)[-.]`)

func newMarker() *marker {
	m := &marker{size: 1, sizeOfB: 1, asked: map[string]int{}}
	m.directory.Store(withCodes(codeKey, 1))
	m.Handler = directory.NewServer(m.directory.Load).Before(web.HandlerFunc(m.serve))
	return m
}

func (m *marker) serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	m.mu.Lock()
	m.asked[req.Method+" "+req.Path]++
	m.mu.Unlock()
	time.Sleep(m.delay)
	own := *req
	var variant watermark.Variant
	own.Path, variant = watermark.ListedPath(strings.ToLower(web.WidePath(req.Path))) // as the most lenient server
	if variant == watermark.B && m.lacksB.Load() || m.lacksAll.Load() {
		return web.Text(http.StatusServiceUnavailable, "the disk has failed"), nil
	}
	if variant == watermark.B && m.isEarlyForB.Load() {
		return web.NewResponse(http.StatusNotFound, web.String("not yet"), "Cache-Control", "max-age=1"), nil
	}
	resp, err := withChunks(web.HandlerFunc(broadcast), "h264").Serve(ctx, &own)
	resp.Header.Set(web.ExposeHeaders, web.ExposedHeaders)
	if !strings.Contains(own.Path, "/news/") || strings.Contains(own.Path, "/audio/") {
		return resp, err
	}
	if strings.HasSuffix(own.Path, ".m3u8") && newestSegment() >= m.from.Load() {
		resp.Header.Set(watermark.ListingField, "1")
	}
	found := segmentNumber.FindStringSubmatch(own.Path)
	if found == nil {
		return resp, err
	}
	if n, _ := strconv.ParseInt(found[1], 10, 64); n >= m.from.Load() {
		text := [...]string{strings.Repeat("A", m.size), strings.Repeat("B", m.sizeOfB)}[variant]
		resp.Body = web.String(text)
		resp.Header.Set("ETag", fmt.Sprintf(`"%d%s"`, n, text[:1]))
		resp.Header.Set("Accept-Ranges", "bytes")
		resp.Header.Set(watermark.Field, watermark.Pattern(n).String())
	}
	return web.Select(req, resp), err
}

func (m *marker) count(method, path string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.asked[method+" "+path]
}

// lettersOf returns a viewer's variants of n segments.
func lettersOf(v watermark.Viewer, first int64, n int) (letters string) {
	code := codeKey.Code(v)
	for i := range int64(n) {
		letters += string(rune('A' + code.Variant(watermark.Pattern(first+i))))
	}
	return letters
}

func hdSegment(n int64) string { return fmt.Sprintf("/live/news/hd/e-%d.m4s", n) }

// captured returns the first letter of each of the first 16 segments that a viewer gets.
func captured(t *testing.T, e web.Handler, prefix, query string, fields ...string) (letters string) {
	t.Helper()
	for n := range int64(16) {
		g := get(t, e, prefix+hdSegment(n)+query, fields...)
		want(t, "the pattern", g.Get(watermark.Field), "")
		letters += (g.text + "?")[:1]
	}
	return letters
}

var bob = watermark.ViewerOfToken("k1", "bob", "")

// markedEdge returns an edge that requires tokens, and the token of bob.
func markedEdge(t *testing.T, o Options, origins ...web.Handler) (*Edge, string) {
	src, _, sign := signerOf(t)
	o.Tokens = src
	return following(t, o, origins...), sign(token.Claims{Subject: "bob", Expires: time.Now().Add(time.Hour), Paths: []string{"/live/news/hd/"}})
}

// A capture spells the code of its viewer, from misses as from hits, and the origin sends each variant once.
func TestEachViewerGetsTheVariantsOfTheirCode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, r := newMarker(), newRegister(t)
		src, _, sign := signerOf(t)
		e := following(t, Options{Tokens: src, Subscribers: r.Copy}, m)
		link := func(sub, jti string) string {
			return "/t/" + sign(token.Claims{Subject: sub, ID: jti, Expires: time.Now().Add(time.Hour), Paths: []string{"/live/news/hd/"}})
		}
		viewers := map[string]watermark.Viewer{
			r.put(subscriber.Subscriber{Name: "Ann", Created: 7})[0]: {Kind: watermark.Subscriber, Name: "ann", Created: 7},
			link("bob", "1"): bob,
			link("bob", "2"): bob,
			link("", "3"):    {Kind: watermark.TokenID, Issuer: "k1", Name: "3"},
			"/t/" + sign(token.Claims{Subject: "bob", Issuer: "reseller", Expires: time.Now().Add(time.Hour), Paths: []string{"/live/"}}): {
				Kind: watermark.Subject, Issuer: "reseller", Name: "bob"},
		}
		for range 2 {
			for prefix, v := range viewers {
				want(t, fmt.Sprint("the variants of ", v), captured(t, e, prefix, ""), lettersOf(v, 0, 16))
			}
		}
		for n := range int64(16) {
			if a, b := m.count("GET", hdSegment(n)), m.count("GET", watermark.SecondPath(hdSegment(n))); a != 1 || b > 1 {
				t.Errorf("the origin has sent segment %d %d times as A, and %d times as B", n, a, b)
			}
		}
		want(t, "counted", counted(e, "weir_edge_watermarked_total"), 2*5*16)
		want(t, "warnings", len(e.Warnings()), 0)
	})
}

// Viewers who wait for one fetch in an event loop each get their own variant, whether B is cached by then or not.
func TestWaitingViewersGetTheirVariants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMarker()
		m.delay = time.Second
		src, _, sign := signerOf(t)
		e := following(t, Options{Tokens: src}, m)
		var waiting []web.PendingRequest
		for i := range 16 {
			raw := sign(token.Claims{Subject: fmt.Sprint(i), Expires: time.Now().Add(time.Hour), Paths: []string{"/"}})
			_, p := e.Start(newRequest("GET", "/t/"+raw+hdSegment(5)), func() {})
			waiting = append(waiting, p)
		}
		wait(10 * time.Second)
		blocked := 0
		for i, p := range waiting {
			resp, ok := p.TryAnswer()
			if !ok {
				blocked++
				resp, _ = p.Answer(t.Context())
			}
			want(t, "the variant", read(resp).text, lettersOf(watermark.ViewerOfToken("k1", fmt.Sprint(i), ""), 5, 1))
		}
		want(t, "viewers, and those who needed a goroutine", []int{len(waiting), blocked}, "[16 1]")
	})
}

func TestNothingInARequestChoosesTheVariant(t *testing.T) {
	for _, o := range []Options{{}, {HonourRequests: true}, {QueryAll: true, HonourRequests: true}, inSlices()} {
		synctest.Test(t, func(t *testing.T) {
			m := newMarker()
			if o.Slice > 0 {
				m.size, m.sizeOfB = 150_000, 150_000
			}
			e, raw := markedEdge(t, o, m)
			own, letters := "/t/"+raw, lettersOf(bob, 0, 16)
			for _, fields := range [][]string{{"Cache-Control", "no-store"}, {"Range", "bytes=0-0"}, {"Cache-Control", "no-cache"},
				{"Cache-Control", "max-stale=9"}, {"Cache-Control", "only-if-cached"}, {"If-Match", "*"}, {watermark.Field, "1"}} {
				want(t, fmt.Sprint("with ", fields), captured(t, e, own, "", fields...), letters)
			}
			want(t, "with a query", captured(t, e, "", "?variant=a&token="+raw), letters)
			n := int64(strings.Index(letters, "B"))
			want(t, "all of B", get(t, e, own+hdSegment(n)).text == strings.Repeat("B", m.sizeOfB), true)
			tag := fmt.Sprintf(`"%dB"`, n)
			want(t, "HEAD", ask(t, e, newRequest("HEAD", own+hdSegment(n)+"?new")).Get("ETag"), tag)
			want(t, "with the tag of B", get(t, e, own+hdSegment(n), "If-None-Match", tag).Status, http.StatusNotModified)
			want(t, "with that of A", get(t, e, own+hdSegment(n), "If-None-Match", strings.Replace(tag, "B", "A", 1)).Status, http.StatusOK)
		})
	}
}

func TestAViewerIsRefusedEverySpellingOfASecondPath(t *testing.T) {
	for _, o := range []Options{{}, {QueryAll: true, HonourRequests: true}} {
		synctest.Test(t, func(t *testing.T) {
			e := following(t, o, newMarker())
			for _, dir := range []string{"hd~b/", "hd%7Eb/", "hd%7e%62/", "hd~B/", "hd~b/./", "hd~b//", "hd~b/x/../", "hd~b%2F", "hd/x/..%2F"} {
				for _, fields := range [][]string{{"Cache-Control", "no-store"}, nil} {
					req := newRequest("GET", "/?a=b", fields...)
					req.Path, req.Sent, _ = web.ParsePath("/live/news/" + dir + "e-1.m4s")
					if g := ask(t, e, req); g.Status != http.StatusForbidden && g.Status != http.StatusBadRequest {
						t.Errorf("%s with %v: %d %s", dir, fields, g.Status, g.text)
					}
				}
			}
			want(t, "an unmarked file of such a name", get(t, e, "/vod/other/hd~b/e-1.m4s").Status, http.StatusOK)
		})
	}
}

func TestAViewerOfVariantBGetsItsErrorAndNotA(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMarker()
		m.lacksB.Store(true)
		e, raw := markedEdge(t, Options{}, m)
		for range 2 {
			for n, letter := range lettersOf(bob, 0, 8) {
				want(t, "it plays", get(t, e, "/t/"+raw+hdSegment(int64(n))).Status == http.StatusOK, letter == 'A')
			}
		}
	})
}

// A cache that gave one viewer's variant to another would have a trace name the wrong one.
func TestSharedCachesGetOnlyTheVariantsOfTheZeroViewer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		open := following(t, Options{}, newMarker())
		get(t, open, newsIndex)
		want(t, "at an open edge", captured(t, open, "", ""), lettersOf(watermark.Viewer{}, 0, 16))
		want(t, "shared", isShared(get(t, open, hdSegment(1))), true)

		e, raw := markedEdge(t, Options{CDNChecksViewers: func() bool { return true }}, newMarker())
		want(t, "shared behind a CDN that checks viewers", isShared(get(t, e, "/t/"+raw+hdSegment(1))), false)
	})
}

func TestACacheInFrontHasAKeyForEachVariant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, _, sign := signerOf(t)
		e, stored := following(t, Options{Tokens: src}, newMarker()), map[string]string{}
		for i := range 8 {
			target := "/t/" + sign(token.Claims{Subject: fmt.Sprint(i), Expires: time.Now().Add(time.Hour), Paths: []string{"/"}}) + hdSegment(3)
			key := get(t, e, target, request.CacheField, wantsKey).Get(request.CacheField)
			if stored[key] == "" {
				stored[key] = get(t, e, target, request.CacheField, key).text
			}
			want(t, "the variant", stored[key], lettersOf(watermark.ViewerOfToken("k1", fmt.Sprint(i), ""), 3, 1))
		}
		want(t, "keys", len(stored), 2)
	})
}

func TestEndlessMPEGTSSpellsTheCode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		link, ann := r.put(subscriber.Subscriber{Name: "ann"})[0], subscriber.ViewerOf("ann", 0)
		e := following(t, Options{Subscribers: r.Copy}, newMarker())
		want(t, "the chunks", tuneIn(t, e, link)(16), lettersOf(ann, 0, 16))

		req := newRequest(http.MethodGet, link+"/live/news/index.ts")
		req.Position = `{"path":"/live/news/sd/` + progressive.ChunkName(20, 0) + `","live":true}`
		want(t, "after a restart", chunksOf(t, openStream(t, e, req))(16), lettersOf(ann, 20, 16))
	})
}

func TestPeersShareBothVariants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMarker()
		owner := func(_, key string) string {
			return map[bool]string{false: "e1", true: "e2"}[strings.Contains(key, "~b/")]
		}
		edges, _ := cluster(t, 3, owner, Options{}, m)
		for _, e := range edges {
			readDirectories(t, e)
		}
		synctest.Wait()
		letters := lettersOf(watermark.Viewer{}, 0, 16)
		for _, e := range edges {
			want(t, "the variants", captured(t, e, "", ""), letters)
		}
		first := hdSegment(int64(strings.Index(letters, "B")))
		want(t, "fetches", []int{m.count("GET", first), m.count("GET", watermark.SecondPath(first))}, "[1 1]")
	})
}

// One viewer takes only half of what is fetched ahead. That must not use up the budget for fetching in vain.
func TestBothVariantsAreFetchedAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMarker()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, m)
		readDirectories(t, e)
		for i := range 30 {
			wait(2 * time.Second)
			get(t, e, "/live/news/hd/steady.m3u8")
			newest := hdSegment(newestSegment())
			if i > 2 {
				want(t, "fetched ahead", []int{m.count("GET", newest), m.count("GET", watermark.SecondPath(newest))}, "[1 1]")
			}
			want(t, "the variant", get(t, e, newest).text, lettersOf(watermark.Viewer{}, newestSegment(), 1))
		}
		want(t, "in vain", e.opts.Aware.Stats().UnwantedSegs, 0)
	})
}

func TestAnEdgeKeepsTheKeyOfWatermarksOverARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, file := newMarker(), filepath.Join(t.TempDir(), "rights.json")
		e, raw := markedEdge(t, Options{RightsFile: file}, m)
		want(t, "at first", captured(t, e, "/t/"+raw, ""), lettersOf(bob, 0, 16))

		m = newMarker()
		m.directory.Store(&directory.Directory{Rights: &rights.Rules{}})
		e, raw = markedEdge(t, Options{RightsFile: file}, m)
		want(t, "while no origin states it", captured(t, e, "/t/"+raw, ""), lettersOf(bob, 0, 16))

		e, raw = markedEdge(t, Options{}, m)
		want(t, "without the file", captured(t, e, "/t/"+raw, ""), strings.Repeat("A", 16))
		if all := e.Warnings(); len(all) != 1 || all[0].Code != problem.WatermarkKeyMissing {
			t.Errorf("the warnings are %v", all)
		}
		m.directory.Store(withCodes(codeKey, 1))
		wait(time.Minute)
		want(t, "once it has come", captured(t, e, "/t/"+raw, ""), lettersOf(bob, 0, 16))
		want(t, "warnings", len(e.Warnings()), 0)
	})
}

func newMarkedRig(t *testing.T, m *marker, o Options) *offloadRig {
	o.Origins = func() []Origin { return originsOf(m) }
	r := newOffloadRig(t, o, cdn.Options{})
	readDirectories(t, r.Edge)
	r.use(provider("a", cdn.Always))
	return r
}

func (r *offloadRig) fromCDN(location string) got {
	r.t.Helper()
	req, err := http.NewRequestWithContext(r.t.Context(), http.MethodGet, location, nil)
	if err != nil || req.URL.Host != "a.cdn" {
		r.t.Fatalf("%q leads to no CDN", location)
	}
	g, _ := r.a.roundTrip(req)
	return g
}

// The channel is marked while its viewers are on a CDN. No listed URL changes, and no signature opens another segment.
func TestACDNSendsEachViewerTheirVariant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMarker()
		m.from.Store(newestSegment() + 10)
		r, ann := newMarkedRig(t, m, Options{}), subscriber.ViewerOf("ann", 0)
		v, apple := r.tune(r.ann+newsIndex, 1, asMPV...), r.tune(r.ann+newsIndex, 2, asIPhone...)
		for range 30 {
			wait(2 * time.Second)
			n, uri, applesURI := newestSegment(), v.reload(), apple.reload()
			isMarked := n >= m.from.Load()
			want(t, "listed at the CDN", []bool{strings.Contains(uri, "://"), strings.Contains(applesURI, "://")}, []bool{!isMarked, !isMarked})
			location := v.get(r.ann + hdSegment(n)).Get("Location")
			signed, _ := url.Parse(location)
			listed, _ := watermark.ListedPath(signed.Path)
			for _, other := range []string{listed, watermark.SecondPath(listed), hdSegment(n + 1)} {
				want(t, other+" opens", r.fromCDN("http://a.cdn"+other+"?"+signed.RawQuery).Status == http.StatusOK, other == signed.Path)
			}
			if isMarked {
				g := r.fromCDN(location)
				want(t, "from the CDN", g.text+g.Get(watermark.Field), lettersOf(ann, n, 1))
				want(t, "for Apple's player", apple.get(apple.dir+applesURI).text, lettersOf(ann, n, 1))
				want(t, "fetches", []int{m.count("GET", listed), m.count("GET", signed.Path)}, "[1 1]")
			}
		}
		want(t, "a new iPhone is placed on the CDN", r.tune(r.ann+newsIndex, 3, asIPhone...).uri != "index.m3u8", false)
		want(t, "a second path is redirected", v.get(r.ann+watermark.SecondPath(hdSegment(newestSegment()))).Get("Location"), "")
	})
}

func TestACDNsBytesAreThoseOfTheViewersVariants(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMarker()
		m.size, m.sizeOfB = 1000, 3000
		r, sent := newMarkedRig(t, m, Options{}), 0
		v := r.tune(r.ann+newsIndex, 1, asMPV...)
		for range 16 {
			wait(2 * time.Second)
			sent += len(r.fromCDN(v.signedURL()).text)
		}
		wait(10 * time.Second)
		want(t, "bytes", r.audience.Snapshot().CDNs[0].Bytes, sent)
	})
}

func TestAnAutoscaledEdgeSendsTheVariantThatIsSigned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMarker()
		origins := func() []Origin { return originsOf(m) }
		r := newScaledRig(t, Options{Origins: origins}, "x")
		readDirectories(t, r.Edge)
		r.edges["x"].Edge = awareEdge(t, live.PlaylistsOptions{NoPrefetch: true},
			Options{Subscribers: r.register.Copy, Redirects: r.edges["x"].opts.Redirects}, m)
		v := r.fill(asMPV...)
		for range 8 {
			r.run(2*time.Second, nil)
			g := r.fetch(v.signedURL())
			want(t, "the variant", g.text+g.Get(watermark.Field), lettersOf(subscriber.ViewerOf("ann", 0), newestSegment(), 1))
		}
	})
}

// The origins of a pair learn of a new key one after the other, and one of 1.2 still states its own in the clear.
func TestAnEdgeTakesTheNewestKeyThatItCanOpen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := newMarker(), newMarker()
		first.directory.Store(&directory.Directory{CodeKey: &otherKey, Rights: &rights.Rules{}})
		second.directory.Store(&directory.Directory{Rights: &rights.Rules{}})
		e, _ := markedEdge(t, Options{}, first, second)
		has := func(when string, key watermark.CodeKey, warnings int) {
			t.Helper()
			wait(time.Second)
			want(t, "the key "+when, *e.router.defaultRoute.origins.CodeKey(), key)
			want(t, "the warnings "+when, len(e.Warnings()), warnings)
		}
		has("beside 1.2", otherKey, 0)
		second.directory.Store(withCodes(codeKey, 1))
		has("after the upgrade", codeKey, 0)
		first.directory.Store(withCodes(otherKey, 2))
		has("after a replacement", otherKey, 0)
		locked := directory.SealCodeKey(watermark.Key{Codes: codeKey, Made: time.Unix(3, 0)}, []string{"another edge's"})
		second.directory.Store(&directory.Directory{Watermarks: locked, Rights: &rights.Rules{}})
		has("without the secret", otherKey, 1)
	})
}

// Two routes may lead to two services, and admit the same token.
func TestEachServiceHasItsOwnCodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := newMarker()
		other.directory.Store(withCodes(otherKey, 1))
		e, raw := markedEdge(t, Options{}, newMarker())
		second := following(t, Options{Tokens: e.opts.Tokens}, other)
		code := otherKey.Code(bob)
		for n := range int64(16) {
			want(t, "of the first", get(t, e, "/t/"+raw+hdSegment(n)).text, lettersOf(bob, n, 1))
			want(t, "of the second", get(t, second, "/t/"+raw+hdSegment(n)).text, string(rune('A'+code.Variant(watermark.Pattern(n)))))
		}
	})
}

// The edge asks the origin for the header of a recorded segment, once for its pattern and its size.
func TestARecordingIsRedirectedByItsPatterns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const dir = "/vod/news/hd/"
		m := newMarker()
		src, _, sign := signerOf(t)
		r := newMarkedRig(t, m, Options{Tokens: src})
		link := "/t/" + sign(token.Claims{Subject: "bob", Expires: time.Now().Add(48 * time.Hour), Paths: []string{"/"}})
		if list := get(t, r, link+dir+"index.m3u8", append(asIPhone, "Accept-Encoding", "gzip")...).text; !strings.Contains(list, "\ne-100.m4s\n") {
			t.Errorf("Apple's player gets signed URLs: %q", list)
		}
		for n := range int64(8) {
			path := fmt.Sprintf("%se-%d.m4s", dir, n)
			location := get(t, r, link+path, asMPV...).Get("Location")
			wait(5 * time.Second)
			want(t, "fetches and HEAD requests", []int{m.count("GET", path), m.count("HEAD", path)}, "[0 1]")
			want(t, "the variant", r.fromCDN(location).text, lettersOf(bob, n, 1))
		}
		m.lacksAll.Store(true)
		want(t, "with no pattern known", get(t, r, link+dir+"e-9.m4s", asMPV...).Status, http.StatusServiceUnavailable)
	})
}

// No playlist lists variant B, so it has to come and go with A. Else one early request would stall half of the viewers.
func TestVariantBIsListedAndExpiresWithItsSegment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const list = "/live/news/hd/steady.m3u8"
		m := newMarker()
		e := awareEdge(t, live.PlaylistsOptions{}, Options{}, m)
		readDirectories(t, e)
		get(t, e, list)
		n := newestSegment() + 2
		n += int64(strings.Index(lettersOf(watermark.Viewer{}, n, 16), "B"))
		second := watermark.SecondPath(hdSegment(n))
		wait(time.Until(time.Unix(2*n+2, 0)) - time.Second/2)
		m.isEarlyForB.Store(true)
		want(t, "too early", get(t, e, second).Status, http.StatusNotFound)
		m.isEarlyForB.Store(false)
		wait(time.Second / 2)
		get(t, e, list)
		want(t, "once it is listed", get(t, e, hdSegment(n)).text, "B")

		for range 90 {
			wait(2 * time.Second)
			get(t, e, list)
		}
		objects := e.router.defaultRoute.objects
		want(t, "cached sizes", []int64{objects.CachedSize(hdSegment(n)), objects.CachedSize(second)}, "[-1 -1]")
	})
}

// An edge that keeps whole queries passes HEAD on to the origin.
func TestACDNGetsTheHeaderOfTheVariantThatItNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newMarkedRig(t, newMarker(), Options{QueryAll: true})
		get(t, r, r.ann+newsIndex)
		n := int64(strings.Index(lettersOf(watermark.Viewer{}, 0, 16), "B"))
		for letter, path := range map[string]string{"A": hdSegment(n), "B": watermark.SecondPath(hdSegment(n))} {
			g := ask(t, r, newRequest("HEAD", path, cdn.KeyField, cdnPullKey))
			want(t, "the tag", g.Get("ETag")+g.Get(watermark.Field), fmt.Sprintf(`"%d%s"`, n, letter))
		}
	})
}

// This origin's 304 has no pattern.
func TestARevalidatedSegmentKeepsItsPattern(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, confirmed := newMarker(), atomic.Int32{}
		e := following(t, Options{}, web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			resp, err := m.Serve(ctx, req)
			if err != nil || req.Path == directory.Path {
				return resp, err
			}
			resp.Header.Set("Cache-Control", "max-age=10")
			if resp.Status == http.StatusNotModified {
				confirmed.Add(1)
				picking.Hide(resp)
			}
			return resp, nil
		}))
		get(t, e, newsIndex)
		letters := lettersOf(watermark.Viewer{}, 0, 16)
		want(t, "fetched", captured(t, e, "", ""), letters)
		wait(time.Minute)
		want(t, "revalidated", captured(t, e, "", ""), letters)
		want(t, "cached again", captured(t, e, "", ""), letters)
		want(t, "304s", confirmed.Load(), 16+strings.Count(letters, "B"))
	})
}

func TestAChildsLinkAndAnXtreamLoginHaveTheSubscribersCode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRegister(t)
		parent := r.put(subscriber.Subscriber{Name: "ann", Created: 7})[0]
		m, letters := newMarker(), lettersOf(subscriber.ViewerOf("ann", 7), 0, 16)
		origin := web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			text, ok := lineuptest.Documents(`{"videos": [], "channels": [{"dir": "/live/news/", "id": 1, "age_rating": "6"}]}`)[req.Path]
			if !ok {
				return m.Serve(ctx, req)
			}
			return web.NewResponse(http.StatusOK, web.String(text), request.CatalogField, "1"), nil
		})
		e := following(t, Options{Subscribers: r.Copy, Xtream: func() *time.Location { return time.UTC }}, origin)
		r.lineup = e.Lineup
		go func() { _ = e.RunLineup(t.Context()) }()
		wait(5 * time.Second)
		child := r.LinkOf(r.Holder(strings.TrimPrefix(parent, subscriber.LinkPrefix), time.Now()), &subscriber.Child{AgeLimit: 18})
		want(t, "the child's variants", captured(t, e, child, ""), letters)
		want(t, "those by Xtream", chunksOf(t, openStream(t, e, newRequest("GET", "/live/ann/pw/1.ts")))(16), letters)
	})
}

func TestARouteThatStripsPicksByItsOwnKeyAndHidesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := newMarker()
		other.directory.Store(withCodes(otherKey, 1))
		e := following(t, Options{QueryAll: true, HonourRequests: true}, other)
		setRoutes(t, e, Route{Name: "tv", Paths: []string{"/tv/"}, Strip: "/tv", QueryAll: true, Origins: originsOf(newMarker())})
		synctest.Wait() // until the route follows its origin
		get(t, e, "/tv"+newsIndex)
		want(t, "the variants", captured(t, e, "/tv", ""), lettersOf(watermark.Viewer{}, 0, 16))
		want(t, "a second path", get(t, e, "/tv"+watermark.SecondPath(hdSegment(1))).Status, http.StatusForbidden)

		for _, path := range []string{"/-/directory", "/-/%64irectory", "/tv/-/directory", "/tv/-/%64irectory"} {
			for _, fields := range [][]string{nil, {"Cache-Control", "no-store", "Connection", "CDN-Loop"}} {
				req := newRequest("GET", "/?a=b", fields...)
				req.Path, req.Sent, _ = web.ParsePath(path)
				want(t, "the status of "+path, ask(t, e, req).Status, http.StatusNotFound)
			}
		}
	})
}

func TestAStreamKeepsItsCodeWhenItsQualityIsLowered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, r, began := newMarker(), newRegister(t), time.Now()
		link := r.put(subscriber.Subscriber{Name: "ann"})[0]
		usage := func() Usage { return Usage{Sent: 85 * time.Since(began).Milliseconds(), MaxRate: 100_000} }
		e, _ := governed(t, Options{Usage: usage, Subscribers: r.Copy}, m)
		readDirectories(t, e)
		want(t, "the chunks", tuneIn(t, e, link)(16), lettersOf(subscriber.ViewerOf("ann", 0), 0, 16))
		first, last := progressive.ChunkName(0, 0), progressive.ChunkName(15, 15*180000)
		want(t, "fetches of each rendition", []int{m.count("GET", "/live/news/hd/"+first), m.count("GET", "/live/news/sd/"+last)}, "[1 1]")
	})
}
