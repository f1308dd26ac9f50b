package player

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/edge/routing"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

// teapot stands for the edge.
type teapot struct{ resp *web.Response }

func (e teapot) Serve(context.Context, *web.Request) (*web.Response, error) { return e.resp, nil }
func (e teapot) Start(*web.Request, func()) (*web.Response, web.PendingRequest) {
	return e.resp, nil
}

func newHandler(t testing.TB, o Options, hosts ...string) *Handler {
	o.Next = teapot{web.Text(http.StatusTeapot, "edge")}
	if o.Files == nil {
		o.Files = fstest.MapFS{"player/index.html": {Data: []byte("VERSION/main.js")}, "player/main.js": {Data: []byte("script")},
			"player/main.js.br": {Data: []byte("brotli")}, "licences.txt": {Data: []byte("MIT")}, "admin/admin.js": {}, "player/worker.js": {}}
	}
	table, err := routing.New([]routing.Rule{{Name: "player", Hosts: hosts}})
	if err != nil {
		t.Fatal(err)
	}
	h := New(o)
	h.Set(Settings{Hosts: table})
	return h
}

// send takes a request as "GET tv.example.com/play/?token=x".
func send(t *testing.T, h *Handler, request string, fields ...string) (*web.Response, string) {
	t.Helper()
	method, url, _ := strings.Cut(request, " ")
	url, query, _ := strings.Cut(url, "?")
	host, path, _ := strings.Cut(url, "/")
	resp, err := h.Serve(t.Context(), &web.Request{Method: method, Host: host, Path: "/" + path, Query: query, Header: web.NewHeader(fields...),
		Remote: netip.MustParseAddrPort("192.0.2.1:1")})
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	if resp.Body == nil {
		return resp, ""
	}
	body, err := web.ReadAll(t.Context(), resp.Body, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	return resp, string(body)
}

// The pages hide only their own paths, only on their hosts, and only while they are on.
func TestThePagesStandBeforeTheEdge(t *testing.T) {
	h := newHandler(t, Options{}, "tv.example.com")
	f := func(request string, status int) {
		t.Helper()
		if resp, body := send(t, h, request); resp.Status != status {
			t.Errorf("%s: %d %s, want %d", request, resp.Status, body, status)
		}
	}
	for _, path := range []string{"/play", "/play/?token=x", "/play/live/news", "/play/vod/sintel/", "/embed/live/news", "/play/files/licences.txt"} {
		f("GET TV.example.com:443"+path, 200)
		f("GET www.example.com"+path, 418)
	}
	for _, path := range []string{"/embed/", "/play/live/", "/play/other/news", "/play/live/news/index.m3u8", "/play/files/admin.js",
		"/play/files/1/2/main.js", "/play/files/1/worker.js"} {
		f("GET tv.example.com"+path, 404)
	}
	for _, path := range []string{"/", "/playlist.m3u", "/embedded/x", "/live/news/index.m3u8"} {
		f("GET tv.example.com"+path, 418)
	}
	f("POST tv.example.com/play/", 405)
	h.Set(Settings{})
	f("GET tv.example.com/play/", 418)
	for kind, want := range map[string]float64{kindCatalog: 2, kindPage: 2, kindEmbed: 1, kindFile: 1, kindRefused: 8} {
		if got := testutil.ToFloat64(h.requests.WithLabelValues(kind)); got != want {
			t.Errorf("%v requests of kind %s, want %v", got, kind, want)
		}
	}
}

// Browsers get the Brotli that the build has made. Each coding has an ETag of its own.
func TestFilesComeInTheCodingThatAClientPrefers(t *testing.T) {
	h, tags := newHandler(t, Options{}), map[string]string{}
	f := func(accepted, want string) {
		t.Helper()
		resp, body := send(t, h, "GET tv/play/files/main.js", "Accept-Encoding", accepted)
		if got := resp.Get("Content-Encoding"); got != want || (body == "brotli") != (want == "br") || resp.Get("Vary") != "Accept-Encoding" {
			t.Errorf("for %q: %q with %v, want the coding %q", accepted, body, resp.Header, want)
		}
		tags[resp.Get("ETag")] = want
		if again, _ := send(t, h, "GET tv/play/files/main.js", "Accept-Encoding", accepted, "If-None-Match", resp.Get("ETag")); again.Status != 304 {
			t.Errorf("for %q, a revalidation has status %d", accepted, again.Status)
		}
	}
	f("gzip, deflate, br, zstd", "br")
	f("BR", "br")
	f("gzip;q=0.5, br ; q=0.5", "br")
	f("br, *;q=0", "br")
	f("gzip, deflate", "gzip")
	f("br;q=0, gzip", "gzip")
	f("br;q=0.5, gzip", "gzip")
	f("br;q=0.5, *", "gzip")
	f("*", "gzip")
	for _, accepted := range []string{"", "identity", "br;q=0", "br;q=", "br;q=NaN", "br;q=2", "br;level=1", "brotli"} {
		f(accepted, "")
	}
	if len(tags) != 3 {
		t.Errorf("the ETags are %v", tags)
	}
	if resp, _ := send(t, h, "GET tv/play/files/licences.txt", "Accept-Encoding", "gzip, br"); resp.Get("Content-Encoding") != "gzip" {
		t.Errorf("a file without Brotli has %v", resp.Header)
	}
	if resp, _ := send(t, h, "GET tv/play/files/main.js.br"); resp.Status != 404 {
		t.Errorf("the Brotli is a file of its own, with status %d", resp.Status)
	}
}

// A browser keeps the files of the version that its page names, and checks the page each time.
func TestFilesAreCompressedAndKept(t *testing.T) {
	h := newHandler(t, Options{})
	page, script := send(t, h, "GET tv/play/")
	if again, _ := send(t, h, "GET tv/play/", "If-None-Match", page.Get("ETag")); again.Status != 304 || page.Get("Cache-Control") != "no-cache" {
		t.Errorf("the page has %q, and then status %d", page.Get("Cache-Control"), again.Status)
	}
	resp, body := send(t, h, "GET tv/play/files/"+script, "Accept-Encoding", "gzip")
	z, err := gzip.NewReader(strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if text, _ := io.ReadAll(z); string(text) != "script" || !strings.HasSuffix(resp.Get("Cache-Control"), "immutable") || resp.Get("ETag") == page.Get("ETag") {
		t.Errorf("%s is %q, with %v", script, text, resp.Header)
	}
	// A CDN that leaves the query out of its key would keep the last of these beyond an upgrade.
	version, _, _ := strings.Cut(script, "/")
	for _, url := range []string{"other/main.js", "other/main.js?v=" + version, "main.js", "main.js?v=other", "main.js?v=" + version} {
		resp, body := send(t, h, "GET tv/play/files/"+url)
		if body != "script" || resp.Get("Cache-Control") != "no-cache" {
			t.Errorf("%s is %q, with %v", url, body, resp.Header)
		}
	}
}

func TestThePolicyFollowsTheSettings(t *testing.T) {
	h := newHandler(t, Options{})
	resp, _ := send(t, h, "GET tv/embed/live/news?token=x")
	if p := resp.Get("Content-Security-Policy"); strings.Contains(p, "frame-ancestors") || strings.Contains(p, "*") || resp.Get("Referrer-Policy") != "no-referrer" {
		t.Errorf("by default: %v", resp.Header)
	}
	h.Set(Settings{Hosts: h.settings.Load().Hosts, Licensers: []string{"https://drm.example"}})
	resp, _ = send(t, h, "GET tv/embed/live/news")
	if p := resp.Get("Content-Security-Policy"); !strings.HasSuffix(p, "connect-src 'self' https://drm.example; media-src blob: data: 'self'") {
		t.Error(p)
	}
	h.Set(Settings{Hosts: h.settings.Load().Hosts, FrameOrigins: []string{"https://a.example", "https://b.example"}, Steered: true})
	resp, _ = send(t, h, "GET tv/embed/live/news")
	if p := resp.Get("Content-Security-Policy"); !strings.HasSuffix(p, "connect-src *; media-src blob: data: *; frame-ancestors 'self' https://a.example https://b.example") {
		t.Error(p)
	}
}

func TestPagesCountAgainstTheRateOfAnAddress(t *testing.T) {
	h := newHandler(t, Options{Clients: limit.New(limit.Rules{Address: limit.Rate{PerSecond: 0.001, Burst: 1}})})
	first, _ := send(t, h, "GET tv/play/")
	if second, _ := send(t, h, "GET tv/play/"); first.Status != 200 || second.Status != 429 {
		t.Errorf("statuses %d and %d", first.Status, second.Status)
	}
}

func TestABinaryWithoutPagesSaysSo(t *testing.T) {
	if resp, body := send(t, newHandler(t, Options{Files: fstest.MapFS{}}), "GET tv/play/"); resp.Status != 501 || !strings.Contains(body, "without npm") {
		t.Errorf("%d %s", resp.Status, body)
	}
}

// BenchmarkPassOn measures what the player adds to each request for the edge.
func BenchmarkPassOn(b *testing.B) {
	h, req := newHandler(b, Options{}), &web.Request{Method: "GET", Host: "tv", Path: "/live/news/720p/1.m4s"}
	b.ReportAllocs()
	for b.Loop() {
		h.Start(req, nil)
	}
}
