package link

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

func TestWithOneConfigEachOriginFindsTheOther(t *testing.T) {
	a, b := pair(t, nil)
	for range 10 {
		a.reaches(t, "b")
		b.reaches(t, "a")
		a.client.upstream.Renew()
	}
	a.isQuiet(t)
	b.isQuiet(t)

	b.stop()
	a.client.upstream.Renew()
	for range 3 {
		a.fails(t, syscall.ECONNREFUSED)
	}
	if n := a.asked.Load(); n != 10 || !strings.Contains(a.Failure().Error(), b.addr+" (peer.origins)") {
		t.Errorf("a has answered %d requests, want b's 10; failure: %v", n, a.Failure())
	}
	a.isQuiet(t)
}

func TestMistakesInOriginsAreNamed(t *testing.T) {
	a := listen(t, "a")
	a.start(t, oldKey, a.addr).fails(t, errSelf)
	a.warns(t, "peer.origins names only this origin")

	for _, start := range []func(*httptest.Server){(*httptest.Server).Start, (*httptest.Server).StartTLS} {
		other := httptest.NewUnstartedServer(http.NotFoundHandler())
		other.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)
		start(other)
		addr := other.Listener.Addr().String()
		a.reload(t, []string{a.addr, addr}, oldKey)
		a.fails(t, errNoOrigin)
		a.warns(t, "what responds at "+addr+" is no peer of an origin: peer.origins")
		other.Close()
	}

	b, c := pair(t, nil)
	a.reload(t, []string{b.addr, c.addr}, oldKey)
	if _, err := a.ask(ample, get("/peer/name")); err != nil {
		t.Fatal(err)
	}
	a.warns(t, "peer.origins names two other origins")
	if n := a.asked.Load(); n != 0 {
		t.Errorf("a has answered itself %d times", n)
	}
}

func TestAWrongKeyIsNamedOnceOnBothSides(t *testing.T) {
	a, b := listen(t, "a"), listen(t, "b")
	a.start(t, oldKey, a.addr, b.addr)
	b.start(t, newKey, a.addr)
	for range 5 {
		a.fails(t, errWrongKey)
	}
	a.warns(t, "the origin at "+b.addr+" has another key: give both origins the same peer.key_file")
	b.warns(t, "an origin at 127.0.0.1 connects with another key: give both origins the same peer.key_file")
	for _, e := range []*end{a, b} {
		until(t, "it is logged", func() bool { return e.logged() != "" })
		if log := e.logged(); strings.Count(log, "\n") != 1 || !strings.Contains(log, "peer.key_file") || strings.Contains(log, "0123456789") || e.asked.Load() != 0 {
			t.Errorf("%s has answered %d requests, and logs %s", e.name, e.asked.Load(), log)
		}
	}
	b.reload(t, []string{a.addr}, oldKey)
	a.reaches(t, "b")
	if w := a.Warnings(); len(w) > 0 {
		t.Errorf("with the same key: %q", w)
	}
	until(t, "b warns no more", func() bool { return len(b.Warnings()) == 0 })
}

// The listener does not rely on the client's check.
func TestOnlyAClientWithTheKeyIsAnswered(t *testing.T) {
	a, b := pair(t, nil)
	other := listen(t, "other").start(t, newKey, b.addr)
	f := func(want bool, change func(*tls.Config)) {
		t.Helper()
		config := a.identity.config()
		config.VerifyConnection = nil
		change(config)
		client := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}, Timeout: ample}
		resp, err := client.Get("https://" + b.addr + "/peer/name")
		if err == nil {
			resp.Body.Close()
		}
		if (err == nil) != want {
			t.Errorf("error %v; want an answer: %v", err, want)
		}
	}
	f(true, func(*tls.Config) {})
	f(false, func(c *tls.Config) { c.Certificates = nil })
	f(false, func(c *tls.Config) { c.Certificates = other.identity.config().Certificates })
	f(false, func(c *tls.Config) { c.Certificates[0].PrivateKey = other.identity.private })
	f(false, func(c *tls.Config) { c.Certificates = b.identity.config().Certificates })
	f(false, func(c *tls.Config) { c.NextProtos = nil })
	f(false, func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS12, tls.VersionTLS12 })
	if resp, err := http.Get("http://" + b.addr + "/peer/name"); err == nil {
		resp.Body.Close()
		t.Errorf("plain HTTP is answered %s", resp.Status)
	}
	until(t, "it is logged", func() bool { return strings.Contains(b.logged(), "peer.listen is for the other origin alone") })
	if n := b.asked.Load(); n != 1 {
		t.Errorf("%d requests have reached the handler, want 1", n)
	}
}

func TestIdleConnectionsDoNotKeepThePeerOut(t *testing.T) {
	a, b := pair(t, nil)
	for range maxHandshakes + 20 {
		c, err := net.Dial("tcp", b.addr)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	a.reaches(t, "b")
	b.isQuiet(t) // as of health checks
	b.gate.mu.Lock()
	defer b.gate.mu.Unlock()
	if n := len(b.gate.unproved); n > maxHandshakes {
		t.Errorf("%d connections are unproved", n)
	}
}

func TestAKeyIsRotatedWithoutAFailedRequest(t *testing.T) {
	a, b := pair(t, nil)
	both := []string{a.addr, b.addr}
	retired := listen(t, "retired").start(t, oldKey, b.addr)
	retired.reaches(t, "b")
	a.reaches(t, "b")
	b.reaches(t, "a")
	for i, step := range []struct {
		at   *end
		keys []string
	}{{a, []string{oldKey, newKey}}, {b, []string{newKey, oldKey}}, {a, []string{newKey}}, {b, []string{newKey}}} {
		settle(t, a, b)
		if i == 2 {
			until(t, "a has no connection that showed the old key alone", func() bool {
				a.gate.mu.Lock()
				defer a.gate.mu.Unlock()
				for _, state := range a.gate.proved {
					if len(state.PeerCertificates[0].Subject.OrganizationalUnit) < 2 {
						return false
					}
				}
				return true
			})
		}
		step.at.reload(t, both, step.keys...)
		for _, e := range []*end{a, b} { // a POST is not repeated on another connection
			if _, err := e.ask(ample, post(strings.NewReader("x"), 1)); err != nil {
				t.Fatalf("%s after %s took %d keys: %v", e.name, step.at.name, len(step.keys), err)
			}
		}
	}
	a.isQuiet(t)
	b.isQuiet(t)
	if got, err := retired.ask(ample, get("/peer/name")); err == nil {
		t.Errorf("the old key's kept connection is answered %q", got)
	}
}

func TestBodiesAreStreamedBothWays(t *testing.T) {
	const size = 24<<20 + 7
	media := func() io.Reader { return io.LimitReader(rand.NewChaCha8([32]byte{}), size) }
	head := make(chan struct{})
	a, _ := pair(t, func(_ context.Context, req *web.Request) (*web.Response, error) {
		if _, err := io.ReadFull(req.Body, make([]byte, len("head"))); err != nil {
			return nil, err
		}
		close(head)
		all, err := io.ReadAll(req.Body)
		return web.NewResponse(409, web.Bytes(all), "Weir-Length", req.Header.Get("Content-Length")+" "+req.Query), err
	})
	req := post(io.MultiReader(strings.NewReader("head"), readerFunc(func([]byte) (int, error) {
		select {
		case <-head:
			return 0, io.EOF
		case <-time.After(ample):
			return 0, errors.New("the head has not reached the handler")
		}
	}), media()), len("head")+size)
	req.Query = "a=b%40c"
	resp, err := a.Serve(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Close()
	got, want := sha256.New(), sha256.New()
	_, _ = io.Copy(want, media())
	if _, err := web.Copy(t.Context(), got, resp.Body, 0); err != nil || !bytes.Equal(got.Sum(nil), want.Sum(nil)) {
		t.Errorf("the body has changed on its way: %v", err)
	}
	if field := resp.Get("Weir-Length"); resp.Status != 409 || field != fmt.Sprint(len("head")+size, " a=b%40c") {
		t.Errorf("status %d, field %q", resp.Status, field)
	}
}

// An origin waits for the whole response to a viewer's request, and then returns it to its listener.
func TestAResponseThatWasAwaitedCanBeSentOn(t *testing.T) {
	a, _ := pair(t, nil)
	resp, err := a.Serve(t.Context(), get("/peer/name"))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Close()
	if _, state, err := web.Await(t.Context(), resp.Body, 1); state != web.Complete {
		t.Fatal(state, err)
	}
	if got, err := web.ReadAll(t.Context(), resp.Body, 10); string(got) != "b" {
		t.Errorf("%q, %v", got, err)
	}
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// The origin frees a request's media when Serve returns, and needs the whole of a refusal.
func TestAnEarlyResponseEndsTheUploadAndArrivesWhole(t *testing.T) {
	refusal := strings.Repeat("no", 40<<10)
	a, _ := pair(t, func(context.Context, *web.Request) (*web.Response, error) { return web.Text(409, refusal), nil })
	var returned atomic.Bool
	resp, err := a.Serve(t.Context(), post(readerFunc(func(p []byte) (int, error) {
		time.Sleep(time.Millisecond)
		if returned.Load() {
			t.Error("the body is read after Serve has returned")
		}
		return min(len(p), 100), nil
	}), 1<<30))
	returned.Store(true)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Close()
	a.reaches(t, "b") // meanwhile net/http requests more of the body
	if got, err := web.ReadAll(t.Context(), resp.Body, 1<<20); string(got) != refusal {
		t.Errorf("%d bytes of %d: %v", len(got), len(refusal), err)
	}
}

func TestManyRequestsWaitAtOnceUntilTheyAreCancelled(t *testing.T) {
	var waiting atomic.Int64
	a, _ := pair(t, func(ctx context.Context, _ *web.Request) (*web.Response, error) {
		waiting.Add(1)
		defer waiting.Add(-1)
		<-ctx.Done()
		return nil, ctx.Err()
	})
	ctx, cancel := context.WithCancel(t.Context())
	var viewers sync.WaitGroup
	for i := range 100 {
		viewers.Go(func() {
			if _, err := a.Serve(ctx, &web.Request{Method: "GET", Path: "/peer/live", Blocks: i%2 == 0}); !errors.Is(err, context.Canceled) {
				t.Errorf("a cancelled request ends with %v", err)
			}
		})
		until(t, "it waits", func() bool { return waiting.Load() > int64(i) || t.Failed() })
	}
	a.reaches(t, "b")
	cancel()
	viewers.Wait()
	until(t, "the handlers have ended", func() bool { return waiting.Load() == 0 })
}

// A network loses what is sent while it is cut, and connections from before never work again.
type network struct {
	cut   atomic.Bool
	era   atomic.Int64
	dials atomic.Int64
}

func (n *network) dial(ctx context.Context, network, address string) (net.Conn, error) {
	cut := n.cut.Load()
	n.dials.Add(1)
	if cut {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	c, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return lossy{c, n, n.era.Load()}, nil
}

type lossy struct {
	net.Conn
	n   *network
	era int64
}

func (c lossy) Write(p []byte) (int, error) {
	if c.n.era.Load() != c.era {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func TestDeadConnectionsDoNotDelayThePeersReturn(t *testing.T) {
	tier.Long(t)
	const kept = 8
	var n network
	var all sync.WaitGroup
	all.Add(kept)
	a, b := listen(t, "a"), listen(t, "b")
	a.dial, b.handler = n.dial, func(context.Context, *web.Request) (*web.Response, error) {
		all.Done()
		all.Wait()
		return web.Text(200, "ok"), nil
	}
	a.start(t, oldKey, b.addr)
	b.start(t, oldKey, a.addr)
	var asking sync.WaitGroup
	for range kept {
		asking.Go(func() { _, _ = a.ask(ample, get("/peer/together")) })
	}
	asking.Wait()

	n.cut.Store(true)
	n.era.Add(1)
	if _, err := a.ask(2*suspectAfter, get("/peer/name")); err == nil {
		t.Fatal("a request has crossed the partition")
	}
	// This request starts in the partition, and its first attempt to connect is lost.
	before := n.dials.Load()
	asking.Go(func() {
		if got, err := a.ask(ample, get("/peer/name")); got != "200 b" {
			t.Errorf("after the partition: %q, %v", got, err)
		}
	})
	until(t, "it connects anew", func() bool { return n.dials.Load() > before })
	n.cut.Store(false)
	asking.Wait()
}

func TestANameIsLookedUpForEachConnection(t *testing.T) {
	var target atomic.Value // an address, or what DNS says instead
	a, b, c := listen(t, "a"), listen(t, "b"), listen(t, "c")
	a.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == "origin2:8082" {
			address = target.Load().(string)
			switch address {
			case "not found", "failure":
				return nil, &net.DNSError{Err: address, IsNotFound: address == "not found"}
			case "silence":
				<-ctx.Done()
				return nil, ctx.Err()
			}
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	a.start(t, oldKey, a.addr, "origin2:8082")
	b.start(t, oldKey, a.addr)
	c.start(t, oldKey, a.addr)
	f := func(dns, want string) {
		t.Helper()
		target.Store(dns)
		a.client.upstream.Renew()
		if got, err := a.ask(ample, get("/peer/name")); got != want {
			t.Errorf("DNS says %s: %q, %v; want %q", dns, got, err, want)
		}
	}
	f("not found", "")
	f(b.addr, "200 b")
	f("failure", "200 b")
	f("silence", "200 b")
	b.stop()
	f(c.addr, "200 c")
	f("not found", "")
	f(a.addr, "")
	f(c.addr, "200 c")
}

// A publisher's stream that one node passes on to another is one body, which lasts for years.
func TestARequestBodyMayHaveAnyLength(t *testing.T) {
	a, _ := pair(t, func(_ context.Context, req *web.Request) (*web.Response, error) {
		_, err := io.CopyN(io.Discard, req.Body, 1000)
		return web.Text(200, "taken"), err
	})
	endless := readerFunc(func(p []byte) (int, error) { time.Sleep(time.Millisecond); return len(p), nil })
	if got, err := a.ask(time.Minute, post(endless, 1<<55)); got != "200 taken" {
		t.Errorf("%q, %v", got, err)
	}
}
