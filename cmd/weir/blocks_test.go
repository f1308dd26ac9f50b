package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"weir/internal/protocol/api"
)

func TestASuspensionSaysWhatTheEdgesHaveConfirmed(t *testing.T) {
	f := func(status int, confirmation string, wantCode int, want string) {
		t.Helper()
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			if r.URL.Path != api.SubscriberChecksPath {
				fmt.Fprint(w, `{"name": "ann", "link": "/s/abc", "state": "suspended", "suspended": true}`)
				return
			}
			w.WriteHeader(status)
			fmt.Fprint(w, confirmation)
		}))
		defer node.Close()
		code, out, errs := weir(t, "", "subscribers", "suspend", "ann", "--admin", node.URL)
		if code != wantCode || !strings.Contains(out, "suspended") || !strings.Contains(errs, want) || want == "" && errs != "" {
			t.Errorf("%s: %d\n%s%s", confirmation, code, out, errs)
		}
	}
	f(http.StatusOK, `{"done": true, "edges": 2}`, 0, "")
	f(http.StatusAccepted, `{"edges": 1, "unconfirmed": ["e2"]}`, 1, "the change holds and needs no repeating, but is not confirmed by e2")
	f(http.StatusNotFound, `{"error": "no such path"}`, 0, "cannot tell whether the edges have applied it")
}
