package origin

import (
	"encoding/base64"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

// Each upload costs one look-up of its key, also where the wire asks before the body: it was
// half of what an origin with many customers did.
func TestAnUploadIsAuthorisedOnce(t *testing.T) {
	asked := 0
	all := []Publisher{{Name: "a", Secret: "secret-of-a", Channels: []string{"c"}}}
	r := newRig(t, Options{Publishers: func() []Publisher { asked++; return all }})
	defer r.close()
	for _, method := range []string{"PUT", "GET", "DELETE"} {
		asked = 0
		resp, err := r.send(method, "/ingest/k/secret-of-a/c/x.ts", strings.NewReader("media"))
		if err != nil {
			t.Fatal(err)
		}
		resp.Close()
		if asked != 1 {
			t.Errorf("%s: publishers were asked for %d times", method, asked)
		}
	}
	req := &web.Request{Method: "PUT", Path: "/ingest/k/secret-of-a/c/y.ts", Body: strings.NewReader("media")}
	if err := r.o.BeforeBody(req); err != nil {
		t.Fatal(err)
	}
	if _, err := r.o.Ingest().Serve(t.Context(), req); err != nil {
		t.Fatal(err)
	}
	all = []Publisher{{Name: "b", Secret: "secret-of-b"}}
	req.Body = strings.NewReader("media")
	if _, err := r.o.Ingest().Serve(t.Context(), req); web.StatusOf(err) != 403 {
		t.Errorf("with a key that was taken away: %v", err)
	}
}

// Over real connections, where the wire asks about the headers and then serves the body, each
// request costs one look-up too, whatever its method and wherever its key stands; the watched
// folder costs none.
func TestARequestIsAuthorisedOnceOverSockets(t *testing.T) {
	var asked atomic.Int64
	all := []Publisher{{Name: "a", Secret: "secret-of-a", Channels: []string{"c"}}}
	r := newRig(t, Options{Publishers: func() []Publisher { asked.Add(1); return all }})
	defer r.close()
	n, err := wire.NewNet(wire.NetOptions{Handler: r.o.Ingest(), BeforeBody: r.o.BeforeBody, MaxBody: 1 << 20})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- n.Serve(ln) }()
	client := &http.Client{Transport: &http.Transport{ExpectContinueTimeout: time.Second}}
	f := func(method, prefix, authorization, expect string) {
		t.Helper()
		asked.Store(0)
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+ln.Addr().String()+prefix+"/c/x.ts", strings.NewReader("media"))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("Authorization", authorization)
		req.Header.Set("Expect", expect)
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		if n := asked.Load(); resp.StatusCode != http.StatusOK || n != 1 {
			t.Errorf("%s %s %s %s: status %d, publishers were looked up %d times", method, prefix, authorization, expect, resp.StatusCode, n)
		}
	}
	basic := "Basic " + base64.StdEncoding.EncodeToString([]byte("any:secret-of-a"))
	for _, method := range []string{"PUT", "POST", "GET", "DELETE"} {
		f(method, "/ingest/k/secret-of-a", "", "")
		f(method, "/ingest", "Bearer secret-of-a", "")
		f(method, "/ingest", basic, "100-continue")
	}
	asked.Store(0)
	if _, err := r.o.LocalIngest().Serve(t.Context(), &web.Request{Method: "PUT", Path: "/ingest/c/y.ts", Body: strings.NewReader("media")}); err != nil {
		t.Error(err)
	}
	if n := asked.Load(); n != 0 {
		t.Errorf("the watched folder: publishers were looked up %d times", n)
	}
	client.CloseIdleConnections()
	if err := n.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	<-served
}
