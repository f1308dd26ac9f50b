package main

import (
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
)

// Spare connections would add their handshakes to the server's processor time.
func TestAViewerOpensOneConnection(t *testing.T) {
	var opened atomic.Int32
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.EnableHTTP2 = true
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			opened.Add(1)
		}
	}
	s.StartTLS()
	defer s.Close()
	client := &http.Client{Transport: overSlowLine()}
	defer client.CloseIdleConnections()
	var requests sync.WaitGroup
	for range 5 {
		requests.Go(func() {
			if _, err := fetch(t.Context(), client, s.URL); err != nil {
				t.Error(err)
			}
		})
	}
	requests.Wait()
	if n := opened.Load(); n != 1 {
		t.Errorf("%d connections, want 1", n)
	}
}
