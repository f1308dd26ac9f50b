package bench

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
)

// A viewer keeps one connection, opens another without a failure when the edge has closed it, and never takes a
// broken response for a whole one.
func TestAClientKeepsItsConnectionAndNoticesFaults(t *testing.T) {
	waiting, leave := context.WithCancel(t.Context())
	defer leave()
	edge := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/cut":
			w.Header().Set("Content-Length", "1000")
		case "/header":
			w.Header().Set("X", strings.Repeat("x", maxHeader))
		case "/hints":
			w.WriteHeader(http.StatusEarlyHints)
		case "/long":
			_, _ = w.Write(make([]byte, 1<<20))
			return
		case "/silent":
			leave()
			<-r.Context().Done()
			panic(http.ErrAbortHandler) // a response could reach the client between the end of its TLS and of its socket
		}
		_, _ = io.WriteString(w, r.RemoteAddr)
	}))
	defer edge.Close()
	u, _ := url.Parse(edge.URL)
	roots, refused := x509.NewCertPool(), 0
	roots.AddCert(edge.Certificate())
	c := &Client{Edge: u, TLS: &tls.Config{RootCAs: roots}, NoSocket: func(error) { refused++ }}
	defer c.Close()
	f := func(ctx context.Context, path string, status int) string {
		t.Helper()
		a, err := request{target: path, keep: 1 << 20}.send(ctx, c, nil)
		if err != nil || a.status != status {
			t.Fatalf("%s: %+v, %v; want status %d", path, a, err, status)
		}
		return string(a.body)
	}
	first := f(t.Context(), "/", 200)
	if n := len(f(t.Context(), "/long", 200)); n != 1<<20 || f(t.Context(), "/hints", 200) != first {
		t.Errorf("%d bytes, or another connection", n)
	}
	edge.CloseClientConnections()
	if f(t.Context(), "/", 200) == first {
		t.Error("the closed connection has answered")
	}
	if _, err := (request{target: "/cut?token=secret"}).send(t.Context(), c, nil); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("a body that is cut: %v", err)
	}
	f(t.Context(), "/header", 502)
	f(waiting, "/silent", 502)
	c.TLS = nil
	f(t.Context(), "/", 502)
	if refused != 1 {
		t.Errorf("%d connections were refused, want the one whose certificate is not trusted", refused)
	}
}

// A load test of ts.m3u8 goes on when the edge lowers the quality.
func TestAViewerFollowsASegmentToALowerRendition(t *testing.T) {
	edge := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/hd/") {
			w.Header().Set("Location", "../sd/weir-ts-2.ts?token=a")
			w.WriteHeader(http.StatusFound)
		}
		_, _ = io.WriteString(w, r.RequestURI)
	}))
	defer edge.Close()
	u, _ := url.Parse(edge.URL)
	c := &Client{Edge: u}
	defer c.Close()
	v, err := NewViewer(ViewerOptions{Clients: []*Client{c}, Path: "/live/c/ts.m3u8", Stats: new(Stats)})
	if err != nil {
		t.Fatal(err)
	}
	a, err := v.sendOnce(t.Context(), "segment", request{target: "/live/c/hd/weir-ts-2.ts?token=a", keep: 100})
	if err != nil || string(a.body) != "/live/c/sd/weir-ts-2.ts?token=a" {
		t.Errorf("%+v, %v", a, err)
	}
}

// Segments come from a CDN by the playlist's URLs and by redirects, over one connection. A viewer skips what it lacks.
func TestAViewerLoadsSegmentsFromACDN(t *testing.T) {
	var asked, peers []string
	cdn := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked, peers = append(asked, r.RequestURI), append(peers, r.RemoteAddr)
		if r.URL.Path == "/lost.m4s" {
			w.WriteHeader(http.StatusBadGateway)
		}
	}))
	edge := httptest.NewServer(http.RedirectHandler(cdn.URL+"/b.m4s?token=b", http.StatusFound))
	defer edge.Close()
	u, _ := url.Parse(edge.URL)
	c := &Client{Edge: u}
	v, err := NewViewer(ViewerOptions{Clients: []*Client{c}, Path: "/live/c/index.m3u8", Stats: new(Stats)})
	if err != nil {
		t.Fatal(err)
	}
	v.ladder = &ladder{renditions: []rendition{{}}}
	for _, uri := range []string{cdn.URL + "/a.m4s?token=a", "b.m4s", cdn.URL + "/lost.m4s"} {
		if err := v.media(t.Context(), "/live/c/hd/index.m3u8", uri, "segment"); (err != nil) != strings.Contains(uri, "lost") {
			t.Error(uri, err)
		}
	}
	c.Close()
	cdn.Close()
	if !slices.Equal(asked, []string{"/a.m4s?token=a", "/b.m4s?token=b", "/lost.m4s"}) || len(slices.Compact(peers)) != 1 {
		t.Errorf("the CDN was asked for %q, by %q", asked, peers)
	}
}
