package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	"weir/internal/transport/web"
)

const viewerHeader = "PROXY TCP4 192.0.2.1 192.0.2.2 40000 443\r\n"

// oneEach lets each address have one connection.
type oneEach struct{ sync.Map }

func (g *oneEach) Enter(a netip.Addr) bool { _, has := g.LoadOrStore(a, true); return !has }
func (g *oneEach) Leave(a netip.Addr)      { g.Delete(a) }

// balanced is a listener that takes loopback for a balancer, and answers with the client's address.
type balanced struct {
	*testing.T
	server
	fast       *Fast
	addr, alpn string
	log        logBook
}

// behindABalancer runs f for each way in which a connection can be served.
func behindABalancer(t *testing.T, o FastOptions, f func(b *balanced)) {
	for name, way := range map[string]struct {
		loops int
		alpn  string
	}{"loops": {}, "fasthttp": {loops: -1}, "TLS": {alpn: protoH1}, "TLS and fasthttp": {-1, protoH1}, "HTTP/2": {alpn: protoH2}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, o := &balanced{T: t, alpn: way.alpn}, o
			o.Loops, o.Gate, o.Log = way.loops, new(oneEach), slog.New(slog.NewTextHandler(&b.log, nil))
			if o.Balancer == nil {
				o.Balancer = netip.Addr.IsLoopback
			}
			o.Handler = web.HandlerFunc(func(_ context.Context, req *web.Request) (*web.Response, error) {
				return web.NewResponse(200, web.Bytes([]byte(req.Remote.String()))), nil
			})
			if way.alpn == "" {
				b.fast = newFast(t, o)
				b.server = b.fast
			} else {
				s := newTLSFor(t, TLSOptions{FastOptions: o, Config: identity(t, Identity{Certificates: []tls.Certificate{certificate(t, "weir.example", nil)}})})
				b.server, b.fast = s, s.fast
			}
			var stop func()
			b.addr, stop = run(t, b.server)
			defer stop()
			f(b)
		})
	}
}

// A balancedClient has one connection through the balancer.
type balancedClient struct {
	net.Conn
	in *bufio.Reader
	h2 *http.ClientConn
}

// client returns a client whose connection begins with header.
func (b *balanced) client(header string) *balancedClient {
	c, _ := dialRaw(b.T, b.addr)
	return b.clientOn(c, header)
}

func (b *balanced) clientOn(c net.Conn, header string) *balancedClient {
	_, _ = io.WriteString(c, header)
	if b.alpn != "" {
		c = tls.Client(c, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{b.alpn}})
	}
	client := &balancedClient{Conn: c, in: bufio.NewReader(c)}
	if b.alpn == protoH2 {
		tr := &http.Transport{ForceAttemptHTTP2: true, DialTLSContext: func(context.Context, string, string) (net.Conn, error) { return c, nil }}
		client.h2, _ = tr.NewClientConn(b.Context(), "https", b.addr) // if that fails, so does the first request
	}
	return client
}

// address returns whom the handler takes the client for, or "" if the client is refused.
func (b *balanced) address(c *balancedClient, body string) string {
	req, err := http.NewRequest("GET", "https://"+b.addr, strings.NewReader(body))
	if err != nil {
		b.Fatal(err)
	}
	var resp *http.Response
	if c.h2 != nil {
		resp, err = c.h2.RoundTrip(req)
	} else if err = req.Write(c); err == nil {
		resp, err = http.ReadResponse(c.in, req)
	}
	if err != nil {
		b.Log(err)
		return ""
	}
	defer resp.Body.Close()
	if text, err := io.ReadAll(resp.Body); err == nil && resp.StatusCode == 200 {
		return string(text)
	}
	return ""
}

func (b *balanced) awaitOpen(want int64) {
	b.Helper()
	for until := time.Now().Add(2 * soon); b.fast.open.Load() != want; time.Sleep(time.Millisecond) {
		if time.Now().After(until) {
			b.Fatalf("%d connections are counted, want %d", b.fast.open.Load(), want)
		}
	}
}

// Tokens, limits and counts see the viewer, not the balancer; also when fasthttp has the connection for a request.
func TestABalancerTellsTheViewersAddress(t *testing.T) {
	behindABalancer(t, FastOptions{}, func(b *balanced) {
		silent, _ := dialRaw(b.T, b.addr) // it must not delay the next connection
		viewer := b.client(viewerHeader)
		for _, body := range []string{"", "for fasthttp", ""} {
			if got := b.address(viewer, body); got != "192.0.2.1:40000" {
				b.Errorf("the viewer is %q", got)
			}
		}
		if got := b.address(b.client(viewerHeader), ""); got != "" {
			b.Errorf("%s got a second connection", got)
		}
		other, check := b.client("PROXY TCP6 2001:db8::1 2001:db8::2 1 443\r\n"), b.client("PROXY UNKNOWN\r\n")
		if viewer, balancer := b.address(other, ""), b.address(check, ""); viewer != "[2001:db8::1]:1" || !strings.HasPrefix(balancer, "127.0.0.1:") {
			b.Errorf("another viewer is %q, a health check %q", viewer, balancer)
		}
		for _, c := range []io.Closer{viewer, other, check, silent} {
			_ = c.Close()
		}
		b.awaitOpen(0)
		if got := b.address(b.client(viewerHeader), ""); got != "192.0.2.1:40000" || strings.Contains(b.log.String(), "PROXY") {
			b.Errorf("after it has left the viewer is %q; log: %s", got, b.log.String())
		}
	})
}

func TestOnlyABalancerIsBelieved(t *testing.T) {
	behindABalancer(t, FastOptions{Balancer: netip.Addr.IsPrivate}, func(b *balanced) {
		stranger := b.client(viewerHeader)
		got := b.address(stranger, "")
		_ = stranger.Close()
		b.awaitOpen(0)
		named := b.fast.loops != nil // fasthttp alone does not look at how a connection begins
		if n := testutil.ToFloat64(b.fast.limiter.wrongProtocol[proxyProtocol]); got != "" || named && n != 1 {
			b.Errorf("a stranger passed for %q, and was counted %v times", got, n)
		}
		if got := b.address(b.client(""), ""); !strings.HasPrefix(got, "127.0.0.1:") {
			b.Errorf("a direct viewer is %q", got)
		}
	})
}

// Without a header a viewer behind the balancer could send one and claim any address, so there is no guessing.
func TestABalancerWithoutTheHeaderIsRefusedAndNamed(t *testing.T) {
	behindABalancer(t, FastOptions{}, func(b *balanced) {
		got := b.address(b.client(""), "")
		b.awaitOpen(0)
		if n := testutil.ToFloat64(b.fast.limiter.wrongProtocol[noProxyHeader]); got != "" || n != 1 || !strings.Contains(b.log.String(), "take its address out of proxy_protocol") {
			b.Errorf("served as %q, counted %v times; log: %s", got, n, b.log.String())
		}
	})
}

func TestConnectionsThatWaitForTheirHeaderAreBounded(t *testing.T) {
	tier.Long(t)
	behindABalancer(t, FastOptions{Concurrency: 2, HeaderTimeout: 2 * time.Second}, func(b *balanced) {
		var silent [2]*bufio.Reader
		for i := range silent {
			_, silent[i] = dialRaw(b.T, b.addr)
		}
		b.awaitOpen(2)
		if got := b.address(b.client(viewerHeader), ""); got != "" || testutil.ToFloat64(b.fast.limiter.turned[tooMany]) != 1 {
			b.Errorf("a third connection was served as %q", got)
		}
		for _, in := range silent {
			if _, err := in.ReadByte(); err != io.EOF {
				b.Errorf("a silent connection ends with %v", err)
			}
		}
		b.awaitOpen(0)
	})
}

// A reload replaces the server while a header is on its way: that viewer is served, and a silent one is not waited for.
func TestAStopWaitsASecondForHeaders(t *testing.T) {
	tier.Long(t)
	behindABalancer(t, FastOptions{HeaderTimeout: time.Hour}, func(b *balanced) {
		late, _ := dialRaw(b.T, b.addr)
		dialRaw(b.T, b.addr)
		b.awaitOpen(2)
		stopped := make(chan error)
		go func() { stopped <- b.Shutdown(b.Context()) }()
		select {
		case err := <-stopped:
			b.Fatalf("the stop waited for no header: %v", err)
		case <-time.After(200 * time.Millisecond):
		}
		if got := b.address(b.clientOn(late, viewerHeader), ""); got != "192.0.2.1:40000" {
			b.Errorf("the viewer is %q", got)
		}
		if err := <-stopped; err != nil {
			b.Error(err)
		}
		b.awaitOpen(0)
	})
}
