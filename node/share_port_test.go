package node

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weir/node/config"
)

// Two edges have one port, viewers reach both, and when one stops the other has all of them. An
// edge that was not told to share its port has it alone, and says what to do.
func TestEdgesShareAPort(t *testing.T) {
	origin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		_, _ = w.Write([]byte("here"))
	}))
	defer origin.Close()
	open := func(name, listen string, share bool) (*Node, error) {
		c := edgeConfig(origin.URL)
		c.Name, c.Listen, c.SharePort = name, listen, share
		return NewEdge(Options[config.Edge]{Config: c, Registry: prometheus.NewRegistry()})
	}
	first, err := open("a", "127.0.0.1:0", true)
	if err != nil {
		t.Fatal(err)
	}
	a := start(t, first, &record{}, nil)
	at := a.Addrs().Viewers
	if n, err := open("b", at, false); err == nil {
		t.Fatal("an edge took the port of another: ", n.Close())
	} else if !strings.Contains(err.Error(), "listen: ") || !strings.Contains(err.Error(), "address already in use (set listen to a free address") {
		t.Error(err)
	}
	second, err := open("b", at, true)
	if err != nil {
		t.Fatal(err)
	}
	start(t, second, &record{}, nil)

	// served returns which edges answer, each over a connection of its own.
	served := func() string {
		by := map[string]bool{}
		for range 64 { // that one of two has none of them happens once in 10^19
			req, _ := http.NewRequest(http.MethodGet, "http://"+at+"/x", nil)
			req.Close = true
			resp, err := http.DefaultClient.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
			name, _, _ := strings.Cut(resp.Header.Get("Cache-Status"), ";")
			by[name] = resp.StatusCode == http.StatusOK
		}
		return fmt.Sprint(by)
	}
	if got := served(); got != "map[a:true b:true]" {
		t.Errorf("who answers: %s", got)
	}
	a.stop()
	if err := a.wait(t); err != nil {
		t.Error(err)
	}
	if got := served(); got != "map[b:true]" {
		t.Errorf("who answers when a has stopped: %s", got)
	}
}
