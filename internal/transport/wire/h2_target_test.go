package wire

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"testing"

	"weir/internal/transport/upstream"
)

// A path of HTTP/2 may have a space in it: the origin must not take that for the path's end.
func TestAPathOfHTTP2IsOnePathToAnOrigin(t *testing.T) {
	asked := make(chan string, 1)
	origin := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { asked <- r.RequestURI }))
	defer origin.Close()
	base, _ := url.Parse(origin.URL)
	up, err := upstream.New(upstream.Options{Base: base})
	if err != nil {
		t.Fatal(err)
	}
	defer up.Close()
	_, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{AnyPath: true, Handler: up}})
	c := dialH2(t, addr)
	if err := c.get(1, "/a HTTP/1.1?b HTTP/1.0"); err != nil {
		t.Fatal(err)
	}
	if s := c.await("the answer", func(s seen) bool { return s.status != "" }); s.status != "200" {
		t.Fatalf("the origin says %s", s.status)
	}
	if path := <-asked; path != "/a%20HTTP/1.1?b%20HTTP/1.0" {
		t.Errorf("the origin was asked for %q", path)
	}
}
