package admin

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

const (
	edgeToken = "edge-token-0123456789"
	asAdmin   = "Authorization: Bearer " + edgeToken
	fromAfar  = "X-Forwarded-For: 192.0.2.7"
)

// listenerWith returns the handler of a listener that has edgeToken, and trusts this machine.
func listenerWith(p Page, routes ...Route) http.Handler {
	return New(Options{Access: func() Access { return Access{Token: edgeToken, TrustLocal: true} }, Metrics: prometheus.NewRegistry(),
		Status: func() Status { return Status{State: "ready"} }, API: routes, Page: p}).http.Handler
}

// send makes a request from this machine; fields are "Name: value".
func send(h http.Handler, method, target string, fields ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	r.RemoteAddr, r.Host = "127.0.0.1:5", "localhost"
	for _, f := range fields {
		name, value, _ := strings.Cut(f, ": ")
		r.Header.Set(name, value)
		if name == "Host" {
			r.Host = value
		}
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func answers(t *testing.T, w *httptest.ResponseRecorder, status int, text string) {
	t.Helper()
	if w.Code != status || !strings.Contains(w.Body.String(), text) {
		t.Errorf("%d %.400q, want %d with %q", w.Code, w.Body, status, text)
	}
}

const asBrowser = "Accept: text/html,*/*;q=0.8"

// A browser gets the page at /, and curl the list of paths. From another machine the page loads, so that
// it can ask for the token.
func TestTheRootIsAPageOnlyForBrowsers(t *testing.T) {
	h := listenerWith(Page{files: fstest.MapFS{"admin/index.html": {Data: []byte("<!doctype html>")}, "admin/main.js": {Data: []byte("import")},
		"licences.txt": {Data: []byte("MIT")}, "README.md": {}, "player/embed.js": {}}})
	answers(t, send(h, "GET", "/", "Accept: */*"), 200, "/-/healthy\n/-/ready\n")
	answers(t, send(h, "GET", "/debug/", asBrowser), 200, "/-/healthy\n/-/ready\n")
	answers(t, send(h, "GET", "/", asBrowser, "Host: other.example"), 421, "admin.hosts")
	answers(t, send(h, "GET", "/page/main.js", fromAfar), 200, "import")
	answers(t, send(h, "GET", "/page/licences.txt"), 200, "MIT")
	for _, missing := range []string{"README.md", "..%2FREADME.md", "embed.js", "live/news/index.m3u8"} {
		answers(t, send(h, "GET", "/page/"+missing), 404, "")
	}

	w := send(h, "GET", "/", asBrowser, fromAfar)
	answers(t, w, 200, "<!doctype html>")
	policy := w.Header().Get("Content-Security-Policy")
	for _, want := range []string{"default-src 'none'", "connect-src 'self';", "script-src 'self';", "frame-ancestors 'none'", "form-action 'none'",
		"base-uri 'none'", "require-trusted-types-for 'script'", "trusted-types 'none'"} {
		if !strings.Contains(policy, want) || regexp.MustCompile(`unsafe|http|\*`).MatchString(policy) {
			t.Errorf("the policy is %q, want a strict one with %q", policy, want)
		}
	}
	if vary := strings.Join(w.Header().Values("Vary"), ", "); vary != "Accept, Accept-Encoding" {
		t.Errorf("Vary: %s", vary)
	}
	answers(t, send(h, "GET", "/", asBrowser, "If-None-Match: "+w.Header().Get("ETag")), 304, "")

	// The gzipped file has a validator of its own.
	w = send(h, "GET", "/", asBrowser, "Accept-Encoding: gzip", "If-None-Match: "+w.Header().Get("ETag"))
	z, err := gzip.NewReader(w.Body)
	if err != nil {
		t.Fatal(w.Code, err)
	}
	if got, err := io.ReadAll(z); err != nil || string(got) != "<!doctype html>" || w.Header().Get("Content-Encoding") != "gzip" {
		t.Errorf("%v, %q, %v", w.Header(), got, err)
	}
	answers(t, send(h, "GET", "/", asBrowser, "Accept-Encoding: gzip", "If-None-Match: "+w.Header().Get("ETag")), 304, "")
}

// An operator who built weir without npm reads why there is no page.
func TestABinaryWithoutThePageSaysSo(t *testing.T) {
	h := listenerWith(Page{files: fstest.MapFS{"README.md": {}}})
	answers(t, send(h, "GET", "/", asBrowser), 501, "built without npm")
	answers(t, send(h, "GET", "/"), 200, "/-/ready\n")
	answers(t, send(h, "GET", "/page/licences.txt"), 404, "")
}

// The page plays only /live/ and /vod/, is no way round viewers' tokens, tells origins nothing of the operator,
// and lets nothing that an origin sends run as the listener's own page.
func TestThePagesMediaAreGuarded(t *testing.T) {
	var asked []*web.Request
	restricted := false
	h := listenerWith(Page{Restricted: func() bool { return restricted }, Media: web.HandlerFunc(func(_ context.Context, r *web.Request) (*web.Response, error) {
		asked = append(asked, r)
		status := map[string]int{"/live/gone/index.m3u8": 404, "/live/moved/index.m3u8": 302}[r.Path]
		return web.NewResponse(max(status, 200), web.String("<script>"), "Content-Type", "text/html", "Set-Cookie", "a=b"), nil
	})})
	w := send(h, "GET", "/page/live/news/a.html?x=1", asAdmin, "Cookie: c=d", "Range: bytes=0-")
	answers(t, w, 200, "<script>")
	if w.Header().Get("Content-Type") != "application/octet-stream" || w.Header().Get("Set-Cookie") != "" {
		t.Errorf("fields: %v", w.Header())
	}
	if r := asked[0]; r.Path != "/live/news/a.html" || r.Query != "" || r.Header.Len() != 1 || r.Header.Get("Range") != "bytes=0-" {
		t.Errorf("the origin was asked %+v", r)
	}
	answers(t, send(h, "GET", "/page/live/gone/index.m3u8"), 404, "")
	answers(t, send(h, "GET", "/page/live/moved/index.m3u8"), 502, "")

	asked = nil
	answers(t, send(h, "GET", "/page/live/%2e%2e/secret"), 404, "")
	answers(t, send(h, "GET", "/page/live/%252e%252e/secret"), 404, "")
	answers(t, send(h, "GET", "/page/%6cive/%2e%2e/secret"), 404, "")
	answers(t, send(h, "POST", "/page/live/news/index.m3u8", asAdmin), 405, "")
	answers(t, send(h, "GET", "/page/live/news/index.m3u8", fromAfar), 401, "other machines")
	restricted = true
	answers(t, send(h, "GET", "/page/live/news/index.m3u8"), 401, "need a permission")
	answers(t, send(h, "GET", "/page/vod/sintel/index.m3u8"), 401, "need a permission")
	if len(asked) > 0 {
		t.Errorf("the origin was asked %+v", asked[0])
	}
	answers(t, send(h, "GET", "/page/live/news/index.m3u8", asAdmin), 200, "")
	answers(t, send(h, "GET", "/page/vod/sintel/index.m3u8", asAdmin), 200, "")
}

// However many pages play, an origin has few of their requests at once.
func TestThePagesMediaRequestsAreBounded(t *testing.T) {
	came, leave := make(chan struct{}), make(chan struct{})
	h := listenerWith(Page{Restricted: func() bool { return false }, Media: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		select {
		case came <- struct{}{}:
			<-leave
		case <-leave:
		}
		return web.Text(200, "x"), nil
	})})
	var playing sync.WaitGroup
	for range maxMediaRequests {
		playing.Go(func() { send(h, "GET", "/page/live/a/1.m4s") })
		<-came
	}
	answers(t, send(h, "GET", "/page/live/a/1.m4s"), 503, "too many")
	close(leave)
	playing.Wait()
	answers(t, send(h, "GET", "/page/live/a/1.m4s"), 200, "x")
}

// A phone gets a long list compressed; a client that does not ask for that gets what it always got.
func TestLargeAnswersAreCompressed(t *testing.T) {
	text := func(id string, n int) Route {
		return Route{id, func(*http.Request) (int, any, error) { return 202, strings.Repeat("a", n), nil }}
	}
	h := listenerWith(Page{}, text("listVOD", minGzip), text("listJobs", 3))
	answers(t, send(h, "GET", api.JobsPath, "Accept-Encoding: gzip"), 202, `"aaa"`)
	answers(t, send(h, "GET", api.AssetsPath, "Accept-Encoding: gzip;q=0"), 202, `"aaa`)
	w := send(h, "GET", api.AssetsPath, "Accept-Encoding: br, gzip")
	z, err := gzip.NewReader(w.Body)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := io.ReadAll(z); err != nil || len(got) != minGzip+3 || w.Code != 202 || w.Result().Header.Get("Content-Encoding") != "gzip" {
		t.Errorf("%d, %v, %d bytes, %v", w.Code, w.Header(), len(got), err)
	}
}
