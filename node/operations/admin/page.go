package admin

import (
	"net/http"
	"strconv"
	"strings"

	"weir/internal/protocol/api"
)

// htmlPages are the views of the operator's page to which browsers go from /debug/{name}.
func htmlPages() map[string]string { return map[string]string{"cluster": "../#/machines"} }

// leadsToView reports whether a request is only redirected to the operator's page. A browser shows no token before it is there.
func leadsToView(op *api.Operation, r *http.Request) bool {
	name, isDebug := strings.CutPrefix(op.ID, "debug/")
	return isDebug && htmlPages()[name] != "" && prefersHTML(r)
}

// negotiated responds with f as JSON. It redirects a client that prefers HTML to the view, if there is one.
func negotiated(view string, f func() any) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if view != "" {
			w.Header().Set("Vary", "Accept")
		}
		if view != "" && prefersHTML(r) {
			w.Header().Set("Location", view) // stays relative, for a proxy that serves the listener below a path
			w.WriteHeader(http.StatusSeeOther)
			return
		}
		writeJSON(w, http.StatusOK, f())
	})
}

// prefersHTML reports whether a request accepts HTML by name, and rather than JSON: clients that
// accept anything, as curl does, get JSON. ?format=json or html decides.
func prefersHTML(r *http.Request) bool {
	switch r.URL.Query().Get("format") {
	case "json":
		return false
	case "html":
		return true
	}
	accept := strings.Join(r.Header.Values("Accept"), ",")
	return quality(accept, "text/html") > quality(accept, "application/json")
}

// quality returns the weight that an Accept field gives a media type by name (RFC 9110 section
// 12.5.1); 0: it does not name it.
func quality(accept, kind string) (best float64) {
	for part := range strings.SplitSeq(accept, ",") {
		name, params, _ := strings.Cut(part, ";")
		if !strings.EqualFold(strings.TrimSpace(name), kind) {
			continue
		}
		q := 1.0
		for param := range strings.SplitSeq(params, ";") {
			if v, ok := strings.CutPrefix(strings.ToLower(strings.TrimSpace(param)), "q="); ok {
				if f, err := strconv.ParseFloat(v, 64); err == nil && f >= 0 && f <= 1 {
					q = f
				}
			}
		}
		best = max(best, q)
	}
	return best
}
