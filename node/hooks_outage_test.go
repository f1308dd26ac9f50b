package node

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"weir/node/config"
)

// By default, a shop that is down admits no stranger where it is the only protection.
func TestAnOutageOfTheHookAdmitsNoStranger(t *testing.T) {
	t.Parallel()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusInternalServerError)
	}))
	defer service.Close()
	f := func(change func(*config.Hooks), refused bool, problem string) {
		t.Helper()
		n := startServe(t, func(c *config.Serve) {
			c.Edge.Tokens.Keys = nil
			c.Edge.Hooks.Authorize, c.Edge.Hooks.Timeout = service.URL, time.Minute
			change(&c.Edge.Hooks)
		})
		_, text := ask(t, "GET", "http://"+n.Addrs().Viewers+"/live/news/index.m3u8")
		if strings.Contains(text, "hooks.on_failure") != refused {
			t.Errorf("the viewer receives %s", text)
		}
		n.awaitProblem(t, 1, problem)
	}
	f(func(*config.Hooks) {}, true, "1 session was refused")
	f(func(h *config.Hooks) { h.OnFailure = config.HookAllows }, false, "1 session was admitted unchecked")
}
