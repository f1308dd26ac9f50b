package node

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// expectLosses checks what the alerts see of a cause.
func (r *running) expectLosses(t *testing.T, cause, key, count string) {
	t.Helper()
	_, text := ask(t, "GET", "http://"+r.Addrs().Admin+"/metrics")
	want := fmt.Sprintf(`(?m)^weir_node_recent_losses\{cause="%s",key="%s"\} %s$`, cause, key, count)
	if !regexp.MustCompile(want).MatchString(text) {
		t.Errorf("not in /metrics: %s", want)
	}
}

// A service that is down, or a mistake in its URL, locks out all viewers.
func TestAnEdgeReportsViewersWhomItsHookDidNotDecide(t *testing.T) {
	t.Parallel()
	for cause, status := range map[string]int{"hook": http.StatusInternalServerError, "hook_status": http.StatusNotFound} {
		service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
		}))
		defer service.Close()
		n := startServe(t, func(c *config.Serve) {
			c.Edge.Tokens.Keys = nil
			c.Edge.Hooks = config.Hooks{Authorize: service.URL, OnFailure: "refuse", Timeout: time.Minute}
		})
		_, text := ask(t, "GET", "http://"+n.Addrs().Viewers+"/live/news/index.m3u8")
		if !strings.Contains(text, "session_refused") {
			t.Fatalf("with %d the viewer receives %s", status, text)
		}
		n.awaitProblem(t, 1, "1 session was refused[^{]*edge.hooks.authorize")
		n.expectLosses(t, cause, "edge.hooks.authorize", "1")
	}
}

// Behind a proxy that is not listed all viewers have one address, so the wrong links of some keep others out.
func TestAnEdgeReportsLoginsThatItDidNotCheck(t *testing.T) {
	t.Parallel()
	n := startServe(t, func(*config.Serve) {})
	attempt := 0
	eventually(t, "the address is slowed", func() bool {
		attempt++
		_, text := ask(t, "GET", fmt.Sprintf("http://%s/player_api.php?username=ann&password=p%d", n.Addrs().Viewers, attempt))
		return strings.Contains(text, "rate_login")
	})
	n.awaitProblem(t, 1, "1 login was refused[^{]*edge.clients.trusted_proxies")
	n.expectLosses(t, "client_logins", "edge.clients.exempt", "1")
}

// Once the subscribers have arrived, nothing else would say why customers could not log in.
func TestAnEdgeReportsSubscribersWhomItDidNotKnowYet(t *testing.T) {
	t.Parallel()
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer origin.Close()
	cfg := edgeConfig(origin.URL)
	cfg.Subscribers.Secret = strings.Repeat("s", 32)
	cfg.Xtream.Serve = true
	n := startEdge(t, cfg)
	_, text := ask(t, "GET", "http://"+n.Addrs().Viewers+"/player_api.php?username=ann&password=p")
	if !strings.Contains(text, "subscribers_loading") {
		t.Fatalf("the app receives %s", text)
	}
	eventually(t, "the alerts see it", func() bool {
		return n.counter(t, "weir_node_recent_losses", "cause", "subscribers_loading") == 1
	})
}

// Viewers see damaged frames, for which the operator would blame the source.
func TestAnOriginReportsDatagramsThatItsSocketDropped(t *testing.T) {
	t.Parallel()
	var token string
	n := startServe(t, func(c *config.Serve) { token = c.Edge.Admin.Token })
	c, err := api.New(api.Options{URL: "http://" + n.Addrs().Admin, Token: token})
	if err != nil {
		t.Fatal(err)
	}
	address := testport.Loopback(t, 1)()
	_, err = c.Define(t.Context(), "news", map[string]any{"input": "udp://" + address + "?buffer_size=1"})
	if err != nil {
		t.Fatal(err)
	}
	source, err := net.Dial("udp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	nullPackets := []byte(strings.Repeat("\x47\x1f\xff\x10"+strings.Repeat("\xff", 184), 7))
	eventually(t, "the socket overflows", func() bool {
		for range 100 {
			_, _ = source.Write(nullPackets) // it fails until the input is open
		}
		return n.counter(t, "weir_encoder_losses_total", "reason", "overflow") > 0
	})
	n.awaitProblem(t, 1, "datagrams? (was|were) dropped[^{]*net.core.rmem_max and buffer_size")
	n.expectLosses(t, "udp_buffer", "", `[1-9]\d*`)
}
