package node

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/protocol/subscriber"
	"weir/node/config"
)

// A load balancer, systemd and the other edges all learn that an edge is ready only when it admits subscribers. An app
// that comes before that waits, and so leaves no problem in the status.
func TestAnEdgeIsReadyOnlyWhenItAdmitsSubscribers(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("s", 32)
	ann := subscriber.Change{Op: subscriber.SetSubscriber, Subscriber: subscriber.Subscriber{Name: "ann", Hash: subscriber.NewKeys(secret).Hash("ann", "pw")}}
	commit := subscriber.Change{Op: subscriber.Commit, Cursor: "1"}
	held := make(chan struct{})
	release := sync.OnceFunc(func() { close(held) })
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path != subscriber.FeedPath:
			http.NotFound(w, r)
		case r.Header.Get(subscriber.CursorField) != "":
			<-r.Context().Done()
		default:
			<-held
			w.Header().Set("Content-Type", subscriber.FeedType)
			_, _ = w.Write(commit.Append(ann.Append(nil))) // else the login fails
		}
	}))
	t.Cleanup(origin.Close)
	defer release()
	cfg := edgeConfig(origin.URL)
	cfg.Subscribers.Secret, cfg.Subscribers.Optional = secret, true // as in weir serve
	log, reg := new(record), prometheus.NewRegistry()
	n, err := NewEdge(Options[config.Edge]{Config: cfg, Log: log.logger(), Registry: reg})
	if err != nil {
		t.Fatal(err)
	}
	app, err := net.Dial("tcp", n.Addrs().Viewers)
	if err != nil {
		t.Fatal(err)
	}
	defer app.Close()
	const form = "username=ann&password=pw"
	fmt.Fprintf(app, "POST /s/login HTTP/1.1\r\nHost: tv\r\nContent-Length: %d\r\n\r\n%s", len(form), form)

	r := launch(t, n, log, reg)
	code, text := ask(t, "GET", "http://"+n.Addrs().Admin+"/-/ready")
	if code != http.StatusServiceUnavailable || !strings.Contains(text, "no copy of the subscribers") || r.counter(t, "weir_node_ready") != 0 {
		t.Errorf("/-/ready without subscribers: %d %s", code, text)
	}
	select {
	case <-n.Up():
		t.Error("systemd is told that the edge is ready")
	default:
	}

	release()
	resp, err := http.ReadResponse(bufio.NewReader(app), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		t.Errorf("the app that came early receives %d %s", resp.StatusCode, body)
	}
	r.awaitUp(t)
	if code, text := ask(t, "GET", "http://"+n.Addrs().Admin+"/-/ready"); code != http.StatusOK || strings.Contains(text, "subscribers") {
		t.Errorf("/-/ready with subscribers: %d %s", code, text)
	}
}
