package admin

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

// Channels would go off the air if a script that closes no connection could take all of the process's files.
func TestIdleConnectionsTakeOnlyAShareOfTheFiles(t *testing.T) {
	a := New(Options{Access: func() Access { return Access{} }, Metrics: prometheus.NewRegistry(), OpenFiles: 320})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = a.Serve(ln) }()
	defer a.Shutdown(t.Context())
	var conns []net.Conn
	for range 50 {
		c, err := net.Dial("tcp", ln.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		fmt.Fprint(c, "GET /-/healthy HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
		if resp, err := http.ReadResponse(bufio.NewReader(c), nil); err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("beside %d connections: %v, %v", len(conns), resp, err)
		}
		conns = append(conns, c)
	}
	if n := testutil.ToFloat64(a.guard.metrics.closed.WithLabelValues("idle")); n != 30 {
		t.Fatalf("%v of 50 connections were closed, want all but 20", n)
	}
	if _, err := io.ReadAll(conns[0]); err != nil {
		t.Errorf("the first connection: %v", err)
	}
}
