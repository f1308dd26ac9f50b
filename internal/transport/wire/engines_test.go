package wire

import (
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

// onEngines runs a test over both engines of a [Fast]: its loops and fasthttp.
func onEngines(t *testing.T, o FastOptions, test func(t *testing.T, f *Fast, addr string, stop func())) {
	for name, loops := range map[string]int{"loops": 1, "fasthttp": -1} {
		t.Run(name, func(t *testing.T) {
			o.Loops = loops
			f := newFast(t, o)
			addr, stop := run(t, f)
			defer stop()
			test(t, f, addr, stop)
		})
	}
}

// piecemeal is a body that has to be drained.
type piecemeal struct {
	web.Body
	drain func(ctx context.Context, w io.Writer) (int64, error)
}

func (p piecemeal) Drain(ctx context.Context, w io.Writer) (int64, error) { return p.drain(ctx, w) }

// A handler's context ends with the exchange, also where its body is drained.
func TestAHandlersContextEndsWithTheAnswer(t *testing.T) {
	got := make(chan context.Context, 1)
	onEngines(t, FastOptions{Handler: web.HandlerFunc(func(ctx context.Context, _ *web.Request) (*web.Response, error) {
		got <- ctx
		return web.NewResponse(200, piecemeal{web.String("abc"), func(_ context.Context, w io.Writer) (int64, error) {
			n, err := io.WriteString(w, "abc")
			return int64(n), err
		}}), nil
	})}, func(t *testing.T, _ *Fast, addr string, _ func()) {
		c, _ := dialRaw(t, addr)
		say(t, c, "GET /a HTTP/1.1\nHost: weir\nConnection: close\n\n")
		if b, err := io.ReadAll(c); err != nil || !strings.HasSuffix(string(b), "abc") {
			t.Errorf("%q %v", b, err)
		}
		select {
		case <-(<-got).Done():
		case <-time.After(soon):
			t.Error("it goes on")
		}
	})
}

// A client that leaves while a body waits to be drained is noticed.
func TestAClientThatLeavesADrainedBodyIsNoticed(t *testing.T) {
	tier.Long(t)
	ended := make(chan struct{}, 1)
	onEngines(t, FastOptions{Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(200, piecemeal{web.String("abc"), func(ctx context.Context, _ io.Writer) (int64, error) {
			<-ctx.Done()
			ended <- struct{}{}
			return 0, context.Cause(ctx)
		}}), nil
	})}, func(t *testing.T, _ *Fast, addr string, _ func()) {
		c, r := dialRaw(t, addr)
		say(t, c, "GET /a HTTP/1.1\nHost: weir\n\n")
		if _, err := r.ReadString('\n'); err != nil { // the header is out
			t.Error(err)
		}
		_ = c.Close()
		select {
		case <-ended:
		case <-time.After(soon):
			t.Error("nobody notices")
		}
	})
}

type slowGate struct {
	in   chan struct{}
	left atomic.Int32
}

func (g *slowGate) Enter(netip.Addr) bool {
	g.in <- struct{}{}
	time.Sleep(100 * time.Millisecond)
	return true
}

func (g *slowGate) Leave(netip.Addr) { g.left.Add(1) }

// A connection that is being let in when the listener closes is answered, and counted out.
func TestAConnectionAcceptedLastIsAnswered(t *testing.T) {
	g := &slowGate{in: make(chan struct{}, 1)}
	onEngines(t, FastOptions{Gate: g, Handler: immediateHandler(func(*web.Request) *web.Response { return web.Text(200, "here") })},
		func(t *testing.T, _ *Fast, addr string, stop func()) {
			g.left.Store(0)
			c, _ := dialRaw(t, addr)
			say(t, c, "GET /a HTTP/1.1\nHost: weir\n\n")
			<-g.in
			stop()
			if b, err := io.ReadAll(c); err != nil || !strings.HasSuffix(string(b), "here") {
				t.Errorf("%q %v", b, err)
			}
			if n := g.left.Load(); n != 1 {
				t.Errorf("counted out %d times", n)
			}
		})
}

// A handler that does not heed its context holds up no shutdown beyond its time.
func TestAShutdownEndsInTime(t *testing.T) {
	tier.Long(t)
	for name, loops := range map[string]int{"loops": 1, "fasthttp": -1} {
		t.Run(name, func(t *testing.T) {
			release, in := make(chan struct{}), make(chan struct{})
			f := newFast(t, FastOptions{Loops: loops, Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
				close(in)
				<-release
				return web.Text(200, "late"), nil
			})})
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			served := make(chan error, 1)
			go func() { served <- f.Serve(ln) }()
			c, _ := dialRaw(t, ln.Addr().String())
			say(t, c, "GET /a HTTP/1.1\nHost: weir\n\n")
			<-in
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			if err := f.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("shutdown: %v", err)
			}
			close(release)
			<-served
			if err := f.Shutdown(t.Context()); err != nil { // and a second one does no harm
				t.Errorf("second shutdown: %v", err)
			}
		})
	}
}

type broken struct{ web.Body }

func (broken) View(int64) ([]byte, web.State) { panic("boom") }

// A body that panics before its first byte is an error of this one exchange.
func TestABodyThatPanicsAtOnceIsA500(t *testing.T) {
	onEngines(t, FastOptions{Handler: immediateHandler(func(*web.Request) *web.Response { return web.NewResponse(200, broken{web.String("x")}) })},
		func(t *testing.T, _ *Fast, addr string, _ func()) {
			c, _ := dialRaw(t, addr)
			say(t, c, "GET /a HTTP/1.1\nHost: weir\n\n")
			if b, err := io.ReadAll(c); err != nil || !strings.HasPrefix(string(b), "HTTP/1.1 500 ") {
				t.Errorf("%q %v", b, err)
			}
		})
}

// One who sends requests without an end and takes all answers leaves room for others.
func TestAFloodOfRequestsDoesNotStopOthers(t *testing.T) {
	tier.Long(t)
	onEngines(t, FastOptions{Handler: immediateHandler(func(*web.Request) *web.Response { return web.NewResponse(204, nil) })},
		func(t *testing.T, _ *Fast, addr string, _ func()) {
			flood, _ := dialRaw(t, addr)
			go func() { _, _ = io.Copy(io.Discard, flood) }()
			go func() {
				for all := []byte(strings.Repeat("GET / HTTP/1.1\r\nHost: a\r\n\r\n", 4000)); ; {
					if _, err := flood.Write(all); err != nil {
						return
					}
				}
			}()
			c, r := dialRaw(t, addr)
			for range 20 {
				say(t, c, "GET /a HTTP/1.1\nHost: weir\n\n")
				for line := ""; line != "\r\n"; {
					var err error
					if line, err = r.ReadString('\n'); err != nil {
						t.Fatal(err)
					}
				}
			}
			_ = flood.Close()
		})
}

// immediateHandler answers everything at once.
type immediateHandler func(*web.Request) *web.Response

func (q immediateHandler) Start(req *web.Request, _ func()) (*web.Response, web.PendingRequest) {
	return q(req), nil
}

func (q immediateHandler) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	return q(req), nil
}

// A handler that panics in Start fails this one request. One that sends an interim answer before it
// returns the response disturbs neither this response nor another.
func TestStartPanicsOrInforms(t *testing.T) {
	onEngines(t, FastOptions{Handler: immediateHandler(func(req *web.Request) *web.Response {
		if req.Path == "/panic" {
			panic("boom")
		}
		req.Inform(103, &web.Header{})
		return web.Text(200, "here")
	})}, func(t *testing.T, _ *Fast, addr string, _ func()) {
		for path, want := range map[string]string{"/panic": "HTTP/1.1 500 ", "/": "HTTP/1.1 "} {
			c, _ := dialRaw(t, addr)
			say(t, c, "GET "+path+" HTTP/1.1\nHost: weir\nConnection: close\n\n")
			if b, err := io.ReadAll(c); err != nil || !strings.HasPrefix(string(b), want) || path == "/" && !strings.HasSuffix(string(b), "here") {
				t.Errorf("%s: %q %v", path, b, err)
			}
		}
	})
}
