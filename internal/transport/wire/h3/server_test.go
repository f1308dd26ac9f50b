package h3

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"weir/bench/tier"
	"weir/internal/transport/web"
	"weir/internal/transport/wire/adapter"
)

// The bodies that handlers hold are bounded together, and what a request held is free when it ends.
func TestUploadsAreBoundedTogether(t *testing.T) {
	t.Parallel()
	read, release := make(chan struct{}), make(chan struct{})
	s := start(t, Options{Handler: web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		if _, err := io.ReadAll(req.Body); err != nil {
			return nil, err
		}
		if req.Path == "/held" {
			close(read)
			<-release
		}
		return web.Text(200, "ok"), nil
	})})
	small := *s.settings.Load()
	small.maxBodies = 1500
	s.settings.Store(&small)
	post := func(c *client, path string) int {
		req, _ := http.NewRequest(http.MethodPost, "https://weir.example"+path, strings.NewReader(strings.Repeat("a", 1000)))
		resp, err := c.RoundTrip(req)
		if err != nil {
			return 0
		}
		defer resp.Body.Close()
		_, _ = io.Copy(io.Discard, resp.Body)
		return resp.StatusCode
	}
	one, other, held := s.dial(nil), s.dial(nil), make(chan int)
	go func() { held <- post(one, "/held") }()
	<-read
	beside := post(other, "/")
	close(release)
	first := <-held
	eventually(t, "the bytes of both", func() bool { return s.uploaded.Load() == 0 })
	if after := post(other, "/"); first != 200 || beside != 503 || after != 200 {
		t.Errorf("the first got %d, one beside it %d, one after it %d", first, beside, after)
	}
}

func TestLargeHeadersAre431(t *testing.T) {
	t.Parallel()
	c := start(t, Options{}).dial(nil)
	for _, header := range [][]string{{"X", strings.Repeat("a", 24<<10)}, slices.Repeat([]string{"A", "b"}, 300)} {
		if got := c.status("/", header...); got != http.StatusRequestHeaderFieldsTooLarge {
			t.Errorf("%d fields: status %d", len(header)/2, got)
		}
	}
	if got := c.status("/"); got != 200 {
		t.Errorf("the next request of the connection: status %d", got)
	}
}

// request sends a request's header on a stream that stays open.
func (c *client) request(t *testing.T) *http3.RequestStream {
	t.Helper()
	stream, err := c.OpenRequestStream(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	req, _ := http.NewRequest(http.MethodGet, "https://weir.example/", nil)
	if err := stream.SendRequestHeader(req); err != nil {
		t.Fatal(err)
	}
	_ = stream.SetReadDeadline(time.Now().Add(soon))
	return stream
}

func TestInterimResponsesAreBounded(t *testing.T) {
	t.Parallel()
	stream := start(t, Options{Handler: web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		for range 100 {
			req.Inform(http.StatusEarlyHints, new(web.Header))
		}
		return web.Text(200, "ok"), nil
	})}).dial(nil).request(t)
	for n := 0; ; n++ {
		resp, err := stream.ReadResponse()
		if err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode == 200 {
			if n != adapter.MaxInterim {
				t.Errorf("%d interim responses", n)
			}
			return
		}
	}
}

// A request whose header or body never comes holds nothing for long, and neither does an idle connection.
func TestSilentClientsAreCut(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := start(t, Options{Limits: Limits{HeaderTimeout: 4 * time.Second, IdleTimeout: 2 * time.Second},
		Handler: web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
			_, err := io.ReadAll(req.Body)
			return nil, err
		})})
	c := s.dial(nil)
	raw, err := c.qc.OpenStream()
	if err != nil {
		t.Fatal(err)
	}
	_, _ = raw.Write([]byte{1, 20, 0}) // one byte of a HEADERS frame of twenty
	_ = raw.SetReadDeadline(time.Now().Add(soon))
	body, never := io.Pipe()
	defer never.Close()
	upload, _ := http.NewRequest(http.MethodPost, "https://weir.example/", body)
	resp, err := c.RoundTrip(upload)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusRequestTimeout {
		t.Errorf("a body that never comes: status %d", resp.StatusCode)
	}
	if _, err := raw.Read(make([]byte, 1)); !errors.Is(err, &quic.StreamError{StreamID: raw.StreamID(), ErrorCode: quic.StreamErrorCode(http3.ErrCodeRequestIncomplete), Remote: true}) {
		t.Errorf("a header that never ends: %v", err)
	}
	reaches(t, "the idle connection to be closed", s.metrics.open, 0)
}

// long answers /long with more than a client's window takes, and the rest at once.
func long(_ context.Context, req *web.Request) (*web.Response, error) {
	if req.Path == "/long" {
		return web.NewResponse(200, web.Bytes(make([]byte, 8<<20))), nil
	}
	return web.Text(200, "ok"), nil
}

// A player that stops reading one segment keeps its connection and its other requests.
func TestSlowReaderLosesOnlyItsStream(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := start(t, Options{Handler: web.HandlerFunc(long), Limits: Limits{WriteStall: 2 * time.Second}})
	c := s.dial(&quic.Config{InitialStreamReceiveWindow: 64 << 10, InitialConnectionReceiveWindow: 1 << 20})
	resp, err := c.open(t.Context(), "/long")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	reaches(t, "the slow reader to be counted", s.settings.Load().account.Slow, 1)
	if _, err := io.Copy(io.Discard, resp.Body); err == nil {
		t.Error("the response looks complete")
	}
	if got := c.status("/"); got != 200 {
		t.Errorf("the next request of the connection: status %d", got)
	}
}

// On a slow line the response that the handler marks as urgent, as it does playlists and sound, overtakes an
// earlier one; and the earlier one is not starved until it is cut.
func TestUrgentResponsesGoFirst(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	const size, stall = 256 << 10, 6 * time.Second
	s := start(t, Options{Limits: Limits{WriteStall: stall}, Handler: web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == "/urgent" {
			return web.NewResponse(200, web.Bytes(make([]byte, 64<<20)), "Priority", "u=1"), nil
		}
		return web.NewResponse(200, web.Bytes(make([]byte, 64*size)), "Priority", "u=5"), nil
	})})
	c := s.dial(&quic.Config{InitialConnectionReceiveWindow: 32 << 10, MaxConnectionReceiveWindow: 32 << 10})
	var got [2]atomic.Int64
	for i, path := range []string{"/picture", "/urgent"} {
		resp, err := c.open(t.Context(), path)
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			for buf := make([]byte, 8<<10); ; time.Sleep(10 * time.Millisecond) {
				n, err := resp.Body.Read(buf)
				got[i].Add(int64(n))
				if err != nil {
					return
				}
			}
		}()
	}
	before := got[0].Load()
	eventually(t, "the urgent response to advance", func() bool { return got[1].Load() > size })
	if n := got[0].Load() - before; n > size/2 {
		t.Errorf("the other response got %d bytes meanwhile", n)
	}
	eventually(t, "the other response to advance", func() bool { return got[0].Load()-before > 2*size })
}

// resetting starts a server whose handler gives up after its client has and release is closed. abandon
// sends a request and resets it once it has arrived; it reports false if it did not arrive in time.
func resetting(t *testing.T, release <-chan struct{}) (s *running, abandon func(c *client, within time.Duration) bool) {
	arrived := make(chan struct{}, 1)
	s = start(t, Options{Limits: Limits{Streams: 16}, Handler: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path == "/" {
			return web.Text(200, "ok"), nil
		}
		arrived <- struct{}{}
		<-ctx.Done()
		<-release
		return nil, ctx.Err()
	})})
	return s, func(c *client, within time.Duration) bool {
		ctx, cancel := context.WithTimeout(c.qc.Context(), within)
		defer cancel()
		go func() { _, _ = c.open(ctx, "/held") }()
		select {
		case <-arrived:
			return true
		case <-ctx.Done():
			return false
		}
	}
}

// A client that opens and resets streams without end loses its connection, and others keep theirs.
func TestRapidResetEndsTheConnection(t *testing.T) {
	tier.Long(t)
	released := make(chan struct{})
	close(released)
	s, abandon := resetting(t, released)
	c, other, n := s.dial(nil), s.dial(nil), 0
	for n < 10*maxResets && abandon(c, soon) {
		n++
	}
	reaches(t, "the abuse to be counted", s.metrics.abuse, 1)
	if n < maxResets || other.status("/") != 200 {
		t.Errorf("cut after %d requests, or another client was", n)
	}
}

// Handlers that are slow to give up do not pile up behind streams that were reset.
func TestResetStreamsCountUntilTheirHandlersReturn(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	release := make(chan struct{})
	defer close(release)
	s, abandon := resetting(t, release)
	c := s.dial(nil)
	for n := range 16 {
		if !abandon(c, soon) {
			t.Fatalf("only %d requests arrived", n)
		}
	}
	if abandon(c, time.Second) {
		t.Error("a 17th request reached the handler")
	}
}

// Early data can be replayed by whoever recorded it: a client with a ticket resumes, and waits for the handshake.
func TestSessionsResumeWithout0RTT(t *testing.T) {
	t.Parallel()
	s := start(t, Options{})
	config := clientConfig()
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	for _, resumes := range []bool{false, true} {
		qc, err := quic.DialAddrEarly(t.Context(), s.addr, config, nil)
		if err != nil {
			t.Fatal(err)
		}
		status := (&client{new(http3.Transport).NewClientConn(qc), qc}).status("/")
		if state := qc.ConnectionState(); status != 200 || state.TLS.DidResume != resumes || state.Used0RTT {
			t.Errorf("status %d, resumed %v, 0-RTT %v", status, state.TLS.DidResume, state.Used0RTT)
		}
		eventually(t, "a ticket", func() bool { _, ok := config.ClientSessionCache.Get(config.ServerName); return ok })
		closeWith(qc, http3.ErrCodeNoError)
	}
	reaches(t, "the resumption to be counted", s.metrics.resumed, 1)
}

// A node stops although a client ignores GOAWAY.
func TestShutdownClosesIdleConnections(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := start(t, Options{})
	qc, err := quic.DialAddr(t.Context(), s.addr, clientConfig(), nil) // it reads no stream
	if err != nil {
		t.Fatal(err)
	}
	reaches(t, "the connection", s.metrics.open, 1)
	s.stop()
	eventually(t, "the client to be told", func() bool { return qc.Context().Err() != nil })
	if e, ok := errors.AsType[*quic.ApplicationError](context.Cause(qc.Context())); !ok || !e.Remote || e.ErrorCode != quic.ApplicationErrorCode(http3.ErrCodeNoError) {
		t.Errorf("closed by %v", context.Cause(qc.Context()))
	}
}

func TestShutdownCutsWhatOutlastsIt(t *testing.T) {
	t.Parallel()
	arrived, cause := make(chan struct{}), make(chan error, 1)
	s := start(t, Options{Handler: web.HandlerFunc(func(ctx context.Context, _ *web.Request) (*web.Response, error) {
		close(arrived)
		<-ctx.Done()
		cause <- context.Cause(ctx)
		return nil, ctx.Err()
	})})
	s.dial(nil).request(t)
	<-arrived
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := s.Shutdown(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Shutdown: %v", err)
	}
	if err := <-cause; !errors.Is(err, adapter.ErrShutdown) {
		t.Errorf("the exchange ended by %v", err)
	}
	if n := testutil.ToFloat64(s.settings.Load().account.Gone); n != 0 {
		t.Errorf("%v clients are counted as gone", n)
	}
}

// A player that has connected just before a stop gets its response.
func TestShutdownServesTheFirstRequestOfANewConnection(t *testing.T) {
	tier.Long(t)
	s := start(t, Options{youth: 60 * youth})
	used := s.dial(nil)
	if status := used.status("/"); status != 200 {
		t.Fatalf("status %d", status)
	}
	fresh := s.dial(nil)
	reaches(t, "both connections", s.metrics.open, 2)
	stopped := make(chan struct{})
	go func() { defer close(stopped); s.stop() }()
	eventually(t, "the used connection to be dismissed", func() bool { return used.qc.Context().Err() != nil })
	time.Sleep(100 * time.Millisecond) // for a GOAWAY to arrive, if one was sent
	status := fresh.status("/")
	<-stopped
	if status != 200 {
		t.Errorf("status %d", status)
	}
}
