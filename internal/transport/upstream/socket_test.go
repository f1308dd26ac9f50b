package upstream

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/transport/web"
)

// A talker is an upstream that sends unsolicited data. On each connection it answers the first request with says,
// whose parts are written one by one and arrive together; then, once speak is closed, it sends more; and any
// further request gets last.
type talker struct {
	says []string
	more string // "": nothing; "close": it closes the connection
	last string

	speak chan struct{} // closed: more is said
	asked atomic.Int32  // further requests, which should not have been sent
	lost  int           // how often race began anew
}

func (k *talker) serve(raw net.Conn, config *tls.Config) {
	defer raw.Close()
	held := &corked{Conn: raw}
	c := net.Conn(held)
	if config != nil {
		c = tls.Server(held, config)
	}
	r := bufio.NewReader(c)
	if !k.hears(r) {
		return
	}
	held.cork()
	for _, s := range k.says {
		sends(s)(c)
	}
	held.uncork()
	<-k.speak
	if k.more == "close" {
		return
	}
	sends(k.more)(c)
	for k.hears(r) {
		k.asked.Add(1)
		sends(k.last)(c)
	}
}

func (k *talker) hears(r *bufio.Reader) bool {
	req, err := http.ReadRequest(r)
	if err != nil {
		return false
	}
	_, err = io.Copy(io.Discard, req.Body)
	return err == nil
}

// A corked connection holds back what is written until uncork.
type corked struct {
	net.Conn
	mu   sync.Mutex
	on   bool
	kept []byte
}

func (c *corked) cork() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.on = true
}

func (c *corked) uncork() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.on = false
	_, _ = c.Conn.Write(c.kept)
}

// Write implements [net.Conn].
func (c *corked) Write(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.on {
		c.kept = append(c.kept, p...)
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// race starts a second exchange at the worst moment: it has taken the connection of the first and is about to send
// its request, and net/http's reader has not looked yet whether there is unsolicited data.
func (k *talker) race(t *testing.T, secure bool, second *web.Request) (string, error) {
	t.Helper()
	k.speak = make(chan struct{})
	base, config, trust := "http://origin.example", (*tls.Config)(nil), (*tls.Config)(nil)
	if secure {
		ca := newAuthority(t)
		base, config, trust = "https://origin.example", &tls.Config{Certificates: []tls.Certificate{ca.leaf(nil, "origin.example")}}, &tls.Config{RootCAs: ca.pool(), MinVersion: tls.VersionTLS12}
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			go k.serve(c, config)
		}
	}()
	var dialed atomic.Pointer[net.Conn] // the first
	c := newClient(t, base, Options{HeadTimeout: soon, TLS: trust, Lookup: resolvesTo("192.0.2.1"),
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, ln.Addr().String())
			dialed.CompareAndSwap(nil, &conn)
			return conn, err
		}})

	back, taken := make(chan struct{}), make(chan struct{})
	givenBack, sending := sync.OnceFunc(func() { close(back) }), sync.OnceFunc(func() { close(taken) })
	first := httptrace.WithClientTrace(context.Background(), &httptrace.ClientTrace{PutIdleConn: func(error) { givenBack(); <-taken }})
	var over sync.WaitGroup
	defer over.Wait()
	var ended atomic.Bool
	over.Go(func() {
		defer ended.Store(true)
		resp, err := c.Serve(first, get("/first"))
		if err != nil {
			t.Error(err)
			return
		}
		defer resp.Close()
		if resp.Body == nil {
			return
		}
		if b, err := web.ReadAll(context.Background(), resp.Body, 100); string(b) != "ok" || err != nil {
			t.Errorf("the first got %q, %v", b, err)
		}
	})
	given := false
	await(t, "the first exchange to end", func() bool {
		select {
		case <-back:
			given = true
		default:
		}
		return given || ended.Load() && testutil.ToFloat64(c.metrics.connections) == 0
	})
	close(k.speak)
	if !given && !t.Failed() { // net/http gave its connection up (see keeping), so the scene is not set yet
		k.lost++
		if k.lost > 10 {
			t.Fatal("the first connection is never kept")
		}
		return k.race(t, secure, second)
	}
	if k.more != "" {
		await(t, "more to come", func() (yes bool) {
			_ = rawConn(*dialed.Load()).Control(func(fd uintptr) { yes = hasData(int(fd)) })
			return yes
		})
	}
	ctx := httptrace.WithClientTrace(context.Background(), &httptrace.ClientTrace{WroteHeaders: sending})
	resp, err := c.Serve(ctx, second)
	sending()
	if err != nil {
		return "", err
	}
	defer resp.Close()
	if resp.Body == nil {
		return resp.Get("X-A"), nil
	}
	b, err := web.ReadAll(context.Background(), resp.Body, 100)
	return string(b), err
}

const (
	okAnswer   = "HTTP/1.1 200 OK\nContent-Length: 2\n\nok"
	evilAnswer = "HTTP/1.1 200 OK\nContent-Length: 4\n\nevil"
)

// What an upstream sends behind a response, whole or in part, is not the next viewer's, not even where net/http
// takes it for that: their request goes to another connection, and was never sent on this one.
func TestResponseBeforeItsRequestIsRefused(t *testing.T) {
	f := func(name string, k *talker) {
		for _, secure := range []bool{false, true} {
			for _, method := range []string{"GET", "POST"} { // which nobody would dare send again
				t.Run(name+map[bool]string{false: ", ", true: ", TLS, "}[secure]+method, func(t *testing.T) {
					k := &talker{says: k.says, more: k.more, last: k.last}
					if got, err := k.race(t, secure, &web.Request{Method: method, Path: "/second"}); got != "ok" || err != nil {
						t.Errorf("got %q, %v", got, err)
					}
					if n := k.asked.Load(); n != 0 {
						t.Errorf("%d requests were sent", n)
					}
				})
			}
		}
	}
	f("in one read", &talker{says: []string{okAnswer + evilAnswer}})
	f("in one read, two records", &talker{says: []string{okAnswer, evilAnswer}})
	f("in one read, half a head", &talker{says: []string{okAnswer + "HTTP/1.1 200 OK\nX-A: "}, last: "1\nContent-Length: 4\n\nevil"})
	f("in one read, an interim answer", &talker{says: []string{okAnswer + "HTTP/1.1 103 Early Hints\nLink: </evil>\n\n"}, last: evilAnswer})
	f("in one read, behind chunks", &talker{says: []string{"HTTP/1.1 200 OK\nTransfer-Encoding: chunked\n\n2\nok\n0\n\n" + evilAnswer}})
	f("in the next read", &talker{says: []string{okAnswer}, more: evilAnswer})
	f("in the next read, half a head", &talker{says: []string{okAnswer}, more: "HTTP/1.1 200 OK\nX-A: ", last: "1\nContent-Length: 4\n\nevil"})
	f("the end", &talker{says: []string{okAnswer}, more: "close"})
}

// After a response without a body net/http returns the connection to its pool earlier than otherwise.
func TestBytesBehindABodilessResponseAreNotTheNextResponse(t *testing.T) {
	k := &talker{says: []string{"HTTP/1.1 204 No Content\nX-A: ok\n\nHTTP/1.1 204 No Content\nX-A: evil\n\n"}}
	if got, err := k.race(t, false, get("/second")); got != "ok" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}

// A request with a body is not retried, as the body may have been read: it fails.
func TestRequestWithABodyIsNotRetriedAfterUnsolicitedData(t *testing.T) {
	f := func(name string, k *talker) {
		t.Run(name, func(t *testing.T) {
			got, err := k.race(t, false, &web.Request{Method: "PUT", Path: "/second", Body: strings.NewReader("x"), Header: web.NewHeader("Content-Length", "1")})
			if web.ReasonOf(err) != "upstream_bad" || k.asked.Load() != 0 {
				t.Errorf("got %q, %v, %d requests were sent", got, err, k.asked.Load())
			}
		})
	}
	f("in one read", &talker{says: []string{okAnswer + evilAnswer}})
	f("in the next read", &talker{says: []string{okAnswer}, more: evilAnswer})
}

// What a server sends before the first request is no response to it.
func TestGreetingOnANewConnectionIsNotAResponse(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	go func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			sends(evilAnswer)(c)
			go func() {
				_, _ = io.Copy(io.Discard, c)
				_ = c.Close()
			}()
		}
	}()
	c := newClient(t, "http://"+ln.Addr().String(), Options{Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err == nil {
			await(t, "the greeting", func() (yes bool) {
				_ = rawConn(conn).Control(func(fd uintptr) { yes = hasData(int(fd)) })
				return yes
			})
		}
		return conn, err
	}})
	for range 50 {
		resp, err := c.Serve(context.Background(), get("/x"))
		if err == nil {
			resp.Close()
		}
		if web.ReasonOf(err) != "upstream_bad" {
			t.Fatal(err)
		}
	}
}

// net/http closes a connection on which it finds a greeting. A request that was about to be sent fails for the greeting.
func TestAGreetingIsNotTakenForAClosedConnection(t *testing.T) {
	near, far := net.Pipe()
	defer far.Close()
	s := newSocket(near, func() {})
	c := &conn{Conn: s, socket: s}
	go sends(evilAnswer)(far)
	if _, err := c.Read(make([]byte, 100)); err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
	if _, err := c.Write([]byte("GET / HTTP/1.1\r\n\r\n")); !errors.Is(err, errUnsolicited) {
		t.Error(err)
	}
}

// A request whose connection has just returned to the pool waits until net/http's reader has nothing to read, or
// until the connection is closed.
func TestARequestWaitsForTheReaderOfItsConnection(t *testing.T) {
	f := func(name string, end func(s *socket, peer net.Conn) (want error)) {
		t.Run(name, func(t *testing.T) {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer ln.Close()
			raw, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer raw.Close()
			peer, err := ln.Accept()
			if err != nil {
				t.Fatal(err)
			}
			defer peer.Close()
			s := newSocket(raw, func() {}) // an exchange is going on
			x := &exchange{}
			x.gotConn(httptrace.GotConnInfo{Conn: &conn{Conn: s, socket: s}})
			wrote := make(chan error, 1)
			go func() {
				_, err := x.conn.Load().Write([]byte("a"))
				wrote <- err
			}()
			select {
			case err := <-wrote:
				t.Fatalf("it was sent: %v", err)
			case <-time.After(20 * time.Millisecond):
			}
			want := end(s, peer)
			if err := <-wrote; !errors.Is(err, want) {
				t.Errorf("%v, want %v", err, want)
			}
			if b := make([]byte, 1); want == nil {
				if _, err := peer.Read(b); err != nil || b[0] != 'a' {
					t.Errorf("%q, %v", b, err)
				}
			}
		})
	}
	f("reads", func(s *socket, _ net.Conn) error {
		s.startDraining() // the exchange before is over
		go func() { _, _ = s.Read(make([]byte, 1)) }()
		return nil
	})
	f("has something to read", func(s *socket, peer net.Conn) error {
		_, _ = peer.Write([]byte("b"))
		await(t, "it to come", func() (yes bool) {
			_ = rawConn(s.Conn).Control(func(fd uintptr) { yes = hasData(int(fd)) })
			return yes
		})
		s.startIdling() // and is not awake yet
		time.Sleep(10 * time.Millisecond)
		s.stopIdling()
		if !s.startResponse() {
			t.Error("it was taken for an answer")
		}
		return errUnsolicited
	})
	f("closes", func(s *socket, _ net.Conn) error {
		_ = s.Close()
		return net.ErrClosed
	})
}

// The connection of a correct upstream is reused again and again: records of TLS between two responses, as session
// tickets, are no unsolicited data.
func TestConnectionWithoutUnsolicitedDataIsReused(t *testing.T) {
	f := func(name string, version uint16) {
		t.Run(name, func(t *testing.T) {
			var conns atomic.Int32
			srv := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _ = io.WriteString(w, "ok")
			}))
			srv.Config.ConnState = func(_ net.Conn, s http.ConnState) {
				if s == http.StateNew {
					conns.Add(1)
				}
			}
			o := keeping(t, Options{})
			if version == 0 {
				srv.Start()
			} else {
				srv.TLS = &tls.Config{MaxVersion: version}
				srv.StartTLS()
				roots := x509.NewCertPool()
				roots.AddCert(srv.Certificate())
				o.TLS = &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
			}
			defer srv.Close()
			c := newClient(t, srv.URL, o)
			for range 500 {
				for _, method := range []string{"GET", "HEAD"} {
					resp, err := c.Serve(context.Background(), &web.Request{Method: method, Path: "/"})
					if err != nil {
						t.Fatal(err)
					}
					if method == "GET" {
						_, err = web.ReadAll(context.Background(), resp.Body, 100)
					}
					resp.Close()
					if err != nil {
						t.Fatal(err)
					}
				}
			}
			if n := conns.Load(); n > 5 {
				t.Errorf("%d connections, want 5 at most", n)
			}
		})
	}
	f("plain", 0)
	f("TLS 1.2", tls.VersionTLS12)
	f("TLS 1.3", tls.VersionTLS13)
}

// An upstream may respond before it has read the whole request: one that is too large is refused while most of it
// is still to come.
func TestResponseBeforeTheEndOfTheRequestBodyIsAccepted(t *testing.T) {
	c := newClient(t, upstream(t, func(conn net.Conn) {
		sends("HTTP/1.1 413 Content Too Large\nConnection: close\nContent-Length: 2\n\nno")(conn)
		_, _ = io.Copy(io.Discard, conn) // or the rest of the body would make it a reset
	}), Options{})
	body, more := io.Pipe()
	defer more.Close()
	go func() { _, _ = more.Write(make([]byte, 8<<10)) }() // and then nothing for as long as nobody answers
	resp, err := c.Serve(context.Background(), &web.Request{Method: "PUT", Path: "/x", Body: body})
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Close()
	if resp.Status != http.StatusRequestEntityTooLarge {
		t.Errorf("answered %d", resp.Status)
	}
}
