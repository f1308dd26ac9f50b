package admin

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

func handlerFor(a Access) http.Handler {
	return New(Options{
		Access:  func() Access { return a },
		Metrics: prometheus.NewRegistry(),
		Config:  func() []byte { return []byte("listen: :8090\n") },
		Status:  func() Status { return Status{State: "starting", Reasons: []string{"starting"}} },
		Reload:  func() (any, error) { return []string{"log.level"}, nil },
		Debug:   map[string]func() any{"cache": func() any { return 1 }},
	}).http.Handler
}

// Who may do what on the operator's listener: nobody changes anything without
// the token, nobody sees /debug without it unless admin.trust_local is set, and a web page
// whose name was pointed at 127.0.0.1 gets nothing at all.
func TestAdminAccess(t *testing.T) {
	const here, there = "127.0.0.1:5", "192.0.2.7:5"
	open := handlerFor(Access{TrustLocal: true})
	locked := handlerFor(Access{Token: "0123456789abcdef", Hosts: []string{"Weir.example."}})
	f := func(h http.Handler, want int, method, path, from, host, auth string) {
		t.Helper()
		r := httptest.NewRequest(method, path, nil)
		r.RemoteAddr, r.Host = from, host
		if auth != "" {
			r.Header.Set("Authorization", auth)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("%s %s from %s for %s with %q: %d, want %d: %s", method, path, from, host, auth, w.Code, want, w.Body)
		}
	}
	const good = "Bearer 0123456789abcdef"
	for _, path := range []string{"/metrics", "/-/healthy", "/debug/config", "/debug/cache", "/debug/pprof/", "/debug/pprof/cmdline", "/"} {
		f(open, 200, "GET", path, here, "localhost:9190", "")
		f(open, 200, "GET", path, here, "127.0.0.1:9190", "")
		f(open, 200, "GET", path, "[::1]:5", "[::1]:9190", "")
		f(open, 421, "GET", path, here, "evil.example", "")
		f(open, 421, "GET", path, here, "localhost.evil.example:9190", "")
		f(locked, 421, "GET", path, here, "evil.example", good)
		f(locked, map[bool]int{false: 200, true: 401}[strings.HasPrefix(path, "/debug/")], "GET", path, here, "WEIR.example:9190", "")
	}
	f(open, 503, "GET", "/-/ready", here, "localhost", "")
	f(open, 404, "GET", "/debug/cluster", here, "localhost", "")
	f(open, 421, "GET", "/", here, "", "")
	f(open, 421, "GET", "/metrics", here, "", "")
	f(open, 200, "GET", "/-/healthy", here, "", "")

	// Reading from elsewhere: numbers and health yes, the inside only with the token.
	f(locked, 200, "GET", "/metrics", there, "weir.example", "")
	f(locked, 200, "GET", "/-/healthy", there, "192.0.2.1:9190", "")
	for _, path := range []string{"/debug/config", "/debug/cache", "/debug/pprof/", "/debug/pprof/profile", "/debug/pprof/heap"} {
		f(locked, 401, "GET", path, there, "weir.example", "")
	}
	f(locked, 200, "GET", "/debug/config", there, "weir.example", good)
	f(locked, 200, "GET", "/debug/config", there, "weir.example", "bearer 0123456789abcdef")

	// Changing.
	f(open, 403, "POST", "/-/reload", here, "localhost", "")
	f(open, 403, "POST", "/-/reload", here, "localhost", "Bearer ")
	f(locked, 401, "POST", "/-/reload", here, "localhost", "")
	f(locked, 401, "POST", "/-/reload", here, "localhost", "Bearer 0123456789abcdee")
	f(locked, 401, "POST", "/-/reload", here, "localhost", "Basic 0123456789abcdef")
	f(locked, 401, "POST", "/-/reload", here, "localhost", "Bearer ")
	f(locked, 405, "GET", "/-/reload", here, "localhost", good)
	f(locked, 200, "POST", "/-/reload", here, "localhost", good)
	f(locked, 200, "POST", "/-/reload", there, "weir.example", good)
	f(locked, 421, "POST", "/-/reload", here, "evil.example", good)
}

// A page that names an endpoint that is not there sends an operator astray.
func TestAdminIndexListsExistingPages(t *testing.T) {
	h := handlerFor(Access{})
	w := httptest.NewRecorder()
	r := httptest.NewRequest("GET", "/", nil)
	r.Host, r.RemoteAddr = "localhost", "127.0.0.1:1"
	h.ServeHTTP(w, r)
	for line := range strings.Lines(w.Body.String()) {
		path := strings.Fields(line)[0]
		r := httptest.NewRequest("GET", path, nil)
		r.Host, r.RemoteAddr = "localhost", "127.0.0.1:1"
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		if w.Code == http.StatusNotFound {
			t.Errorf("%s is not there", path)
		}
	}
}

// A client requests metrics and does not read them: what it holds is free again after a while. One that
// reads has all of it.
func TestStalledAdminResponsesAreCutOff(t *testing.T) {
	page := bytes.Repeat([]byte("x"), 16<<20)
	serve := func(stall time.Duration) (addr string, ended chan error) {
		ended = make(chan error, 1)
		s := httptest.NewServer(cutOffStalled(stall, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, err := w.Write(page)
			ended <- err
		})))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String(), ended
	}
	addr, ended := serve(100 * time.Millisecond)
	hangs, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer hangs.Close()
	if _, err := io.WriteString(hangs, "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-ended:
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Error(err)
		}
	case <-time.After(30 * time.Second):
		t.Fatal("the answer is kept for somebody who does not read it")
	}
	addr, ended = serve(30 * time.Second)
	resp, err := http.Get("http://" + addr)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); len(text) != len(page) || err != nil || <-ended != nil {
		t.Errorf("%d bytes, %v", len(text), err)
	}
}
