package upstream

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// While an upstream hangs a bounded number of requests waits for it, and a few more for a connection. All others
// fail at once.
func TestExhaustedPoolQueuesFewRequestsAndRefusesTheRest(t *testing.T) {
	tier.Long(t)
	release := make(chan struct{})
	var once sync.Once
	base, opened := connections(t, func(http.ResponseWriter, *http.Request) { <-release })
	defer once.Do(func() { close(release) })
	var log bytes.Buffer
	c := newClient(t, base, Options{Name: "o1", MaxConns: 2, MaxWaiting: 1, WaitTimeout: 3 * time.Second,
		Log: slog.New(slog.NewTextHandler(&log, nil))})
	ended := make(chan error, 4)
	ask := func() {
		resp, err := c.Serve(context.Background(), get("/"))
		if err == nil {
			resp.Close()
		}
		ended <- err
	}
	go ask()
	go ask()
	await(t, "two requests under way", func() bool { return testutil.ToFloat64(c.metrics.inFlight) == 2 })
	go ask()
	await(t, "one to wait", func() bool { return testutil.ToFloat64(c.metrics.waiting) == 1 })
	_, err := c.Serve(context.Background(), get("/"))
	if web.StatusOf(err) != 503 || web.ReasonOf(err) != reasonBusy || len(ended) > 0 {
		t.Errorf("the fourth: %v, and the third did not wait longer", err)
	}
	if !strings.Contains(log.String(), "fetch.connections") || strings.Contains(err.Error(), "fetch.") {
		t.Errorf("the operator reads %q, the viewer %q", log.String(), err)
	}
	if err := <-ended; web.ReasonOf(err) != reasonBusy {
		t.Errorf("the third, which waited: %v", err)
	}
	once.Do(func() { close(release) })
	for range 2 {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
	go ask()
	if err := <-ended; err != nil {
		t.Errorf("after it: %v", err)
	}
	if n := testutil.ToFloat64(c.metrics.requests.WithLabelValues(reasonBusy)); n != 2 || opened.Load() > 2 || testutil.ToFloat64(c.metrics.waiting) != 0 {
		t.Errorf("%v refused, %d connections, %v wait", n, opened.Load(), testutil.ToFloat64(c.metrics.waiting))
	}
}

// Blocking playlist requests wait at the origin all the time. However many there are, segments are fetched, and
// when all are answered at once their connections are reused.
func TestBlockingRequestsTakeNoConnectionsFromOthers(t *testing.T) {
	let := make(chan struct{})
	defer close(let) // nobody stays held where this fails
	base, opened := connections(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/held" {
			<-let
		}
		_, _ = io.WriteString(w, "x")
	})
	c := newClient(t, base, keeping(t, Options{MaxConns: 1, MaxIdle: 1, MaxHeld: 8, MaxWaiting: 1, WaitTimeout: 50 * time.Millisecond}))
	ask := func(path string, blocks bool) error {
		req := get(path)
		req.Blocks = blocks
		ctx, cancel := context.WithTimeout(context.Background(), soon)
		defer cancel()
		resp, err := c.Serve(ctx, req)
		if err == nil {
			_, err = web.ReadAll(context.Background(), resp.Body, 10)
			resp.Close()
		}
		return err
	}
	for range 2 {
		ended := make(chan error, 8)
		for range 8 {
			go func() { ended <- ask("/held", true) }()
		}
		await(t, "all to be held", func() bool { return testutil.ToFloat64(c.metrics.inFlight) == 8 })
		if err := ask("/media", false); err != nil {
			t.Error(err)
		}
		if err := ask("/held", true); web.ReasonOf(err) != reasonBusy {
			t.Errorf("one more than may be held: %v", err)
		}
		for range 8 {
			let <- struct{}{}
		}
		for range 8 {
			select {
			case err := <-ended:
				if err != nil {
					t.Error(err)
				}
			case <-time.After(soon):
				t.Fatal("who was let go has no answer")
			}
		}
		await(t, "the places to be free", func() bool { return len(c.plain.limiter.slots)+len(c.held.limiter.slots) == 0 })
	}
	if n := opened.Load(); n > 9 {
		t.Errorf("%d connections, want 9", n)
	}
}

func TestQueuedRequestTakesTheNextFreeConnection(t *testing.T) {
	base, opened := connections(t, func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(5 * time.Millisecond)
		_, _ = w.Write(make([]byte, 100))
	})
	c := newClient(t, base, keeping(t, Options{MaxConns: 2, WaitTimeout: soon}))
	var all sync.WaitGroup
	for range 50 {
		all.Go(func() {
			resp, err := c.Serve(context.Background(), get("/"))
			if err != nil {
				t.Error(err)
				return
			}
			_, _ = web.Copy(context.Background(), io.Discard, resp.Body, 0)
			resp.Close()
		})
	}
	all.Wait()
	if n := testutil.ToFloat64(c.metrics.connections); n > 2 || n < 1 {
		t.Errorf("the gauge says %v connections", n)
	}
	c.Close()
	await(t, "the connections to close", func() bool { return testutil.ToFloat64(c.metrics.connections) == 0 })
	if n := opened.Load(); n > 2 {
		t.Errorf("%d connections, want 2", n)
	}
}

// A request that is cancelled in the queue leaves it, and fails with the reason for which it was cancelled.
func TestRequestCancelledInTheQueueDoesNotBlameTheUpstream(t *testing.T) {
	release := make(chan struct{})
	base, _ := connections(t, func(http.ResponseWriter, *http.Request) { <-release })
	defer close(release)
	c := newClient(t, base, Options{MaxConns: 1, MaxWaiting: 1, WaitTimeout: time.Minute})
	held, leave := context.WithCancel(context.Background())
	go func() { _, _ = c.Serve(held, get("/")) }()
	await(t, "one under way", func() bool { return testutil.ToFloat64(c.metrics.inFlight) == 1 })
	for range 2 {
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		if _, err := c.Serve(ctx, get("/")); web.ReasonOf(err) != reasonBusy {
			t.Error(err)
		}
		cancel()
	}
	ctx, cancel := context.WithCancelCause(context.Background())
	why := errors.New("nobody waits")
	time.AfterFunc(50*time.Millisecond, func() { cancel(why) })
	if _, err := c.Serve(ctx, get("/")); !errors.Is(err, why) {
		t.Error(err)
	}
	if n := testutil.ToFloat64(c.metrics.waiting); n != 0 {
		t.Errorf("%v wait", n)
	}
	leave()
}

// The connection is reused after an error page that nobody read.
func TestConnectionIsReusedAfterAnUnreadShortBody(t *testing.T) {
	tier.Long(t)
	base, opened := connections(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/chunked":
			w.WriteHeader(503)
			w.(http.Flusher).Flush()
			_, _ = io.WriteString(w, "overloaded")
		case "/long":
			_, _ = w.Write(make([]byte, 1<<20))
		default:
			w.WriteHeader(404)
			_, _ = w.Write(make([]byte, 1000))
		}
	})
	c := newClient(t, base, keeping(t, Options{}))
	f := func(path string) int32 {
		t.Helper()
		resp, err := c.Serve(context.Background(), get(path))
		if err != nil {
			t.Fatal(err)
		}
		resp.Close()
		await(t, "the exchange to end", func() bool { return testutil.ToFloat64(c.metrics.inFlight) == 0 })
		return opened.Load()
	}
	f("/404")
	f("/chunked")
	if n := f("/long"); n != 1 {
		t.Fatalf("%d connections, want 1", n)
	}
	if n := f("/404"); n < 2 {
		t.Error("a megabyte is read for a connection")
	}
	if n := f("/404"); n > 2 {
		t.Errorf("%d connections, want 2", n)
	}
	if n := testutil.ToFloat64(c.metrics.requests.WithLabelValues("cancelled")); n != 5 {
		t.Errorf("%v counted as given up", n)
	}
}

// Old connections are replaced, and no response is cut by that.
func TestConnectionsAreReplacedWhenTheyAreOld(t *testing.T) {
	var c *Client
	base, opened := connections(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			w.(http.Flusher).Flush()
			c.plain.mu.Lock()
			c.plain.expires = time.Now() // as if the connection had grown old meanwhile
			c.plain.mu.Unlock()
		}
		_, _ = io.WriteString(w, "whole")
	})
	c = newClient(t, base, keeping(t, Options{}))
	fetch := func(path string) {
		t.Helper()
		resp, err := c.Serve(context.Background(), get(path))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Close()
		if b, err := web.ReadAll(context.Background(), resp.Body, 10); err != nil || string(b) != "whole" {
			t.Errorf("%q %v", b, err)
		}
	}
	fetch("/")
	fetch("/")
	if n := opened.Load(); n != 1 {
		t.Fatalf("%d connections, want 1", n)
	}
	fetch("/slow") // older than its connection may be, and whole
	fetch("/")
	if opened.Load() < 2 {
		t.Error("the old connection is used on")
	}
	await(t, "the old connection to close", func() bool { return testutil.ToFloat64(c.metrics.connections) == 1 })
	if n := opened.Load(); n > 2 {
		t.Errorf("%d connections, want 2", n)
	}
}

func TestIdleConnectionsAreBounded(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		time.Sleep(20 * time.Millisecond)
		_, _ = io.WriteString(w, "x")
	}))
	defer srv.Close()
	c := newClient(t, srv.URL, Options{MaxIdle: 2, IdleTimeout: 300 * time.Millisecond})
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			if resp, err := c.Serve(context.Background(), get("/")); err != nil {
				t.Error(err)
			} else {
				_, _ = web.ReadAll(context.Background(), resp.Body, 10)
				resp.Close()
			}
		})
	}
	all.Wait()
	await(t, "all but two to close", func() bool { return testutil.ToFloat64(c.metrics.connections) <= 2 })
	await(t, "the last two to close", func() bool { return testutil.ToFloat64(c.metrics.connections) == 0 })
}

// An edge that may open no more files, as in a flood of viewers, does not mark its origins as failed.
func TestTooManyOpenFilesDoesNotBlameTheUpstream(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.EMFILE, syscall.ENFILE} {
		c := newClient(t, "http://127.0.0.1:1", Options{Dial: func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("socket", errno)}
		}})
		_, err := c.Serve(t.Context(), &web.Request{Method: "GET", Path: "/a"})
		if web.StatusOf(err) != 503 || web.ReasonOf(err) != reasonBusy || !errors.Is(err, errno) {
			t.Errorf("%v: %d %v", errno, web.StatusOf(err), err)
		}
		if n := len(c.plain.limiter.slots); n != 0 {
			t.Errorf("%v: %d places of the pool are taken", errno, n)
		}
	}
}

// readingConn calls came when data has arrived.
type readingConn struct {
	net.Conn
	came func()
}

func (c readingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.came()
	}
	return n, err
}

// The context of a request may end at the very moment that its response comes, as those of hedged requests do.
// Its slot is released once all the same.
func TestContextEndingWithTheResponseReleasesOneSlot(t *testing.T) {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write([]byte("ok")) }))
	defer srv.Close()
	var end atomic.Pointer[context.CancelFunc]
	c := newClient(t, srv.URL, Options{MaxConns: 1, Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return readingConn{conn, func() { (*end.Load())() }}, err
	}})
	for range 500 {
		ctx, cancel := context.WithCancel(t.Context())
		end.Store(&cancel)
		if resp, err := c.Serve(ctx, &web.Request{Method: "GET", Path: "/"}); !errors.Is(err, context.Canceled) {
			t.Fatalf("%v, %v", resp, err)
		}
		if n := len(c.plain.limiter.slots); n != 0 {
			t.Fatalf("%d places are in use", n)
		}
	}
}
