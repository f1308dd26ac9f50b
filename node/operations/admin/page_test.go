package admin

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

// A browser at /debug/cluster goes to the view of the machines, scripts and curl what they always
// got, and a link asks for either.
func TestDebugPagesAreHTMLOrJSON(t *testing.T) {
	h := negotiated(htmlPages()["cluster"], func() any { return map[string]int{"members": 3} })
	f := func(target, accept string, html bool) {
		t.Helper()
		r := httptest.NewRequest(http.MethodGet, target, nil)
		if accept != "" {
			r.Header.Set("Accept", accept)
		}
		w := httptest.NewRecorder()
		h.ServeHTTP(w, r)
		kind := w.Header().Get("Content-Type")
		if html == (kind == "application/json") || html != (w.Code == 303 && w.Header().Get("Location") == "../#/machines") || w.Header().Get("Vary") != "Accept" {
			t.Errorf("%s, Accept %q: %s, Vary %q", target, accept, kind, w.Header().Get("Vary"))
		}
	}
	browser := "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,*/*;q=0.8"
	f("/debug/cluster", "", false)
	f("/debug/cluster", "*/*", false)
	f("/debug/cluster", "application/json", false)
	f("/debug/cluster", "application/json, text/html;q=0.9", false)
	f("/debug/cluster", "text/html;q=0", false)
	f("/debug/cluster", browser, true)
	f("/debug/cluster", "TEXT/HTML;Q=0.5", true)
	f("/debug/cluster?format=json", browser, false)
	f("/debug/cluster?format=html", "*/*", true)
}
