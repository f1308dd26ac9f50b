package link

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"weir/bench/fixture/testport"
	"weir/internal/transport/web"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	oldKey = "0123456789abcdef-old"
	newKey = "0123456789abcdef-new"
	ample  = 30 * time.Second // for what takes a moment on a quiet machine
)

// An end is a Link with its server on a port of this machine.
type end struct {
	*Link
	name, addr string
	ln         net.Listener
	stop       func()
	handler    web.HandlerFunc // nil: it answers with its name
	dial       func(ctx context.Context, network, address string) (net.Conn, error)
	asked      atomic.Int64

	mu  sync.Mutex
	log bytes.Buffer
}

func listenAt(t testing.TB, name, addr string) *end {
	t.Helper()
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return &end{name: name, addr: ln.Addr().String(), ln: ln}
}

// listen takes a port that stays reserved after the end has stopped.
func listen(t testing.TB, name string) *end { return listenAt(t, name, testport.Loopback(t, 1)()) }

func (e *end) start(t testing.TB, key string, origins ...string) *end {
	t.Helper()
	var err error
	if e.Link, err = New(Options{Settings: Settings{origins, []string{key}}, Log: slog.New(slog.NewTextHandler(e, nil)), Dial: e.dial}); err != nil {
		t.Fatal(err)
	}
	s, err := e.NewServer(web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		e.asked.Add(1)
		if e.handler != nil && req.Path != "/peer/name" {
			return e.handler(ctx, req)
		}
		if req.Body != nil {
			_, _ = io.Copy(io.Discard, req.Body) // else the connection is not kept
		}
		return web.Text(200, e.name), nil
	}))
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- s.Serve(e.ln) }()
	e.stop = sync.OnceFunc(func() {
		e.Close()
		if err := errors.Join(s.Shutdown(context.Background()), <-served); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(e.stop)
	return e
}

// pair returns two ends with the same config, of which b answers with h.
func pair(t testing.TB, h web.HandlerFunc) (a, b *end) {
	a, b = listen(t, "a"), listen(t, "b")
	b.handler = h
	return a.start(t, oldKey, a.addr, b.addr), b.start(t, oldKey, a.addr, b.addr)
}

func (e *end) Write(p []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.log.Write(p)
}

func (e *end) logged() string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.log.String()
}

func (e *end) reload(t *testing.T, origins []string, keys ...string) {
	t.Helper()
	apply, err := e.Prepare(Settings{origins, keys})
	if err != nil {
		t.Fatal(err)
	}
	apply()
}

// ask sends a request, and returns the status and the body of the response.
func (e *end) ask(within time.Duration, req *web.Request) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	resp, err := e.Serve(ctx, req)
	if err != nil {
		return "", err
	}
	defer resp.Close()
	var text strings.Builder
	if resp.Body != nil {
		_, err = web.Copy(ctx, &text, resp.Body, 0)
	}
	return strconv.Itoa(resp.Status) + " " + text.String(), err
}

func get(path string) *web.Request { return &web.Request{Method: "GET", Path: path} }

func post(body io.Reader, n int) *web.Request {
	return &web.Request{Method: "POST", Path: "/peer/change", Body: body, Header: web.NewHeader("Content-Length", strconv.Itoa(n))}
}

func (e *end) reaches(t *testing.T, name string) {
	t.Helper()
	if got, err := e.ask(ample, get("/peer/name")); got != "200 "+name {
		t.Fatalf("%s is answered %q, %v; want %s", e.name, got, err, name)
	}
}

func (e *end) fails(t *testing.T, want error) {
	t.Helper()
	if got, err := e.ask(ample, get("/peer/name")); !errors.Is(err, want) || strings.Contains(err.Error(), "http://") {
		t.Fatalf("%s is answered %q, %v; want %v", e.name, got, err, want)
	}
}

func (e *end) warns(t *testing.T, want string) {
	t.Helper()
	until(t, e.name+" warns: "+want, func() bool { return strings.Contains(strings.Join(e.Warnings().Texts(), "\n"), want) })
}

func (e *end) isQuiet(t *testing.T) {
	t.Helper()
	if w := e.Warnings(); len(w) > 0 || e.logged() != "" {
		t.Errorf("%s warns %q, and logs %s", e.name, w, e.logged())
	}
}

// settle waits until no handshake is under way. An attempt to connect goes on after another has won,
// with the keys that were in force when it started.
func settle(t *testing.T, ends ...*end) {
	t.Helper()
	for _, e := range ends {
		e.dialer.attempts.Wait()
	}
	for _, e := range ends {
		until(t, e.name+" has ended its handshakes", func() bool {
			e.gate.mu.Lock()
			defer e.gate.mu.Unlock()
			return len(e.gate.unproved) == 0
		})
	}
}

func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	for limit := time.Now().Add(ample); !ok(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(limit) {
			t.Fatalf("waited in vain until %s", what)
		}
	}
}
