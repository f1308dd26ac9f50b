package wire

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"weir/bench/tier"
)

// replace shuts s down as a reload does, without a deadline. The function that it returns waits for the end.
func replace(t *testing.T, s server) (wait func()) {
	done := make(chan error, 1)
	go func() { done <- s.Shutdown(context.Background()) }()
	return func() {
		t.Helper()
		select {
		case err := <-done:
			if err != nil {
				t.Errorf("shutdown: %v", err)
			}
		case <-time.After(soon):
			t.Error("the shutdown does not end")
		}
	}
}

// askOn sends a request of HTTP/1.1 and reads its response.
func askOn(c net.Conn) error {
	_ = c.SetDeadline(time.Now().Add(soon))
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: weir\r\n\r\n"); err != nil {
		return err
	}
	resp, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if _, err = io.Copy(io.Discard, resp.Body); err == nil && resp.StatusCode != 200 {
		err = errors.New(resp.Status)
	}
	return err
}

// A player that has connected just before a reload or a stop gets its response. Clients retry a request
// on a connection that they have used before, but not the first one.
//
// Without loops the grace period is fasthttp's, a fixed 5 s, so the test does not run beside others, which keep the process busy.
func TestShutdownServesTheFirstRequestOfANewConnection(t *testing.T) {
	tier.Long(t)
	f := func(protocol string, loops int) {
		t.Run(fmt.Sprintf("%s, %d loops", protocol, loops), func(t *testing.T) {
			t.Parallel()
			if err := firstRequest(t, protocol, FastOptions{Handler: hello, Loops: loops, HeaderTimeout: 2 * soon, stretch: 60}); err != nil {
				t.Error(err)
			}
		})
	}
	f("plain", 1)
	f("plain", -1)
	f(protoH1, 1)
	f(protoH1, -1)
	f(protoH2, 1)
}

// firstRequest connects, has the server shut down, and asks once the server has dismissed a used connection.
func firstRequest(t *testing.T, protocol string, o FastOptions) error {
	var s server
	var fast *Fast
	if protocol == "plain" {
		fast = newFast(t, o)
		s = fast
	} else {
		secure := newTLSFor(t, TLSOptions{FastOptions: o})
		s, fast = secure, secure.fast
	}
	addr, stop := run(t, s)
	defer stop()
	dial := func() net.Conn {
		c, _ := dialRaw(t, addr)
		if protocol == "plain" {
			return c
		}
		secure := tls.Client(c, insecure(protocol))
		if err := secure.Handshake(); err != nil {
			t.Fatal(err)
		}
		return secure
	}
	if protocol == protoH2 {
		used := dialH2(t, addr)
		_ = used.get(1, "/")
		used.await("the response", endsStream(1))
		fresh := dialH2(t, addr)
		fresh.await("the settings", func(f seen) bool { return f.Type == http2.FrameSettings })
		defer replace(t, s)()
		defer fresh.conn.Close()
		used.ended()
		used.conn.Close()
		_ = fresh.get(1, "/")
		fresh.ended()
		for len(fresh.frames) > 0 {
			if f := <-fresh.frames; f.status == "200" && fresh.goAway.Load() == 1 {
				return nil
			}
		}
		return errors.New("the connection ended without a response")
	}
	used := dial()
	if err := askOn(used); err != nil {
		t.Fatal(err)
	}
	fresh := dial()
	eventually(t, "both connections", func() bool { return fast.open.Load() == 2 })
	defer replace(t, s)()
	defer fresh.Close()
	_, _ = io.Copy(io.Discard, used)
	return askOn(fresh)
}

// A browser opens connections in advance. They do not hold up a stop, and stay open for a while after GOAWAY: a
// client that has chosen one just then retries after GOAWAY, but fails if it finds the connection closed.
func TestShutdownDismissesAnUnusedConnectionOfHTTP2BeforeClosingIt(t *testing.T) {
	tier.In(t, tier.Timing)
	tier.Long(t)
	s, addr := startTLS(t, TLSOptions{FastOptions: FastOptions{Handler: hello}})
	c := dialH2(t, addr)
	c.await("the settings", func(f seen) bool { return f.Type == http2.FrameSettings })
	began, wait := time.Now(), replace(t, s)
	c.await("GOAWAY", func(f seen) bool { return f.Type == http2.FrameGoAway })
	told := time.Now()
	c.ended()
	open := time.Since(told)
	wait()
	tier.AtMost(t, "shutdown beside an unused connection of HTTP/2", time.Since(began), 5*time.Second)
	tier.AtMost(t, "an unused connection of HTTP/2 is closed too soon after GOAWAY by", max(500*time.Millisecond-open, 0), 0)
}

// A player on a bad line, whose handshake takes more than a second, is served through a reload.
func TestReloadWaitsForASlowHandshake(t *testing.T) {
	tier.Long(t)
	const slow = 2 * time.Second
	if lastHandshakesOfReload <= slow {
		t.Errorf("a reload waits only %v for handshakes", lastHandshakesOfReload)
	}
	s, addr := startTLS(t, TLSOptions{HandshakeTimeout: 2 * soon, FastOptions: FastOptions{Handler: hello, HeaderTimeout: 2 * soon, stretch: 60}})
	raw, _ := dialRaw(t, addr)
	wait, config := func() {}, insecure(protoH1)
	config.VerifyConnection = func(tls.ConnectionState) error { // the server waits for the client's Finished
		wait = replace(t, s)
		time.Sleep(slow)
		return nil
	}
	err := askOn(tls.Client(raw, config))
	raw.Close()
	wait()
	if err != nil {
		t.Error(err)
	}
}
