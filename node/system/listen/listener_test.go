package listen

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/internal/transport/web"
	"weir/internal/transport/wire"
)

// answering returns a server that answers every request with text. It is one as nodes have for viewers:
// http.Server drops a connection whose request arrives while it shuts down.
func answering(t *testing.T, text string) Server {
	t.Helper()
	s, err := wire.NewFast(wire.FastOptions{Handler: web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
		return web.NewResponse(http.StatusOK, web.Bytes([]byte(text))), nil
	})})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func open(t *testing.T) *Listener {
	t.Helper()
	l, err := Open(Options{Key: "listen", Address: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Shutdown(context.Background()) })
	return l
}

func replace(t *testing.T, l *Listener, s Server) {
	t.Helper()
	if err := l.Replace(s); err != nil {
		t.Fatal(err)
	}
}

// get makes a request over a connection of its own.
func get(l *Listener) (string, error) {
	req, err := http.NewRequest("GET", "http://"+l.Addr(), nil)
	if err != nil {
		return "", err
	}
	req.Close = true
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	text, err := io.ReadAll(resp.Body)
	return string(text), errors.Join(err, resp.Body.Close())
}

// Viewers connect all the time while the server behind the address is replaced again and again: every
// one is served.
func TestReplaceRefusesNoConnection(t *testing.T) {
	l := open(t)
	replace(t, l, answering(t, "0"))
	served := make(chan error, 1)
	go func() { served <- l.Serve() }()
	var viewers sync.WaitGroup
	for range 4 {
		viewers.Go(func() {
			for range 100 {
				if _, err := get(l); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for i := range 50 {
		replace(t, l, answering(t, fmt.Sprint(i+1)))
	}
	viewers.Wait()
	if text, err := get(l); text != "50" || err != nil {
		t.Errorf("the last server does not serve: %q %v", text, err)
	}
	if err := errors.Join(l.Shutdown(context.Background()), <-served); err != nil {
		t.Error(err)
	}
	if err := l.Replace(answering(t, "late")); err == nil {
		t.Error("replaced after Shutdown")
	}
}

// A reload between the opening of an address and its first connection is not lost.
func TestServeUsesTheLastServer(t *testing.T) {
	l := open(t)
	replace(t, l, answering(t, "first"))
	replace(t, l, answering(t, "second"))
	go func() { _ = l.Serve() }()
	if text, err := get(l); text != "second" || err != nil {
		t.Errorf("%q %v", text, err)
	}
}

// A download goes on over a replacement. When the node stops it has as long as the others.
func TestShutdownBoundsRequestsOfReplacedServers(t *testing.T) {
	l := open(t)
	began, end := make(chan struct{}), make(chan struct{})
	defer close(end)
	replace(t, l, &http.Server{Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { close(began); <-end })})
	go func() { _ = l.Serve() }()
	go func() { _, _ = get(l) }()
	<-began
	replace(t, l, answering(t, "new"))
	if text, err := get(l); text != "new" || err != nil {
		t.Errorf("%q %v", text, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	done := make(chan struct{})
	go func() { defer close(done); _ = l.Shutdown(ctx) }()
	select {
	case <-done:
	case <-time.After(30 * time.Second):
		t.Fatal("Shutdown waits for a request of a server that was replaced")
	}
	if ctx.Err() == nil {
		t.Error("it did not wait for the request")
	}
}

// brokenServer ends at once.
type brokenServer struct{}

func (brokenServer) Serve(net.Listener) error       { return errors.New("out of memory") }
func (brokenServer) Shutdown(context.Context) error { return nil }

// A server that ends by itself is a failure that names the config key.
func TestServeReportsServersThatEnd(t *testing.T) {
	l := open(t)
	replace(t, l, brokenServer{})
	if err := l.Serve(); err == nil || !strings.HasPrefix(err.Error(), "listen: ") || !strings.Contains(err.Error(), "out of memory") {
		t.Error(err)
	}
}
