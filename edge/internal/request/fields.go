package request

import (
	"net/http"

	"weir/internal/transport/web"
)

// CacheField is the header field by which a cache in front of the edge asks whether it may send a segment itself.
// StatusDelegated is the edge's yes.
const (
	CacheField      = "Weir-Cache"
	StatusDelegated = http.StatusUseProxy
)

// PutField sets a header field. A shared field that has the value already stays: to hide it would have the listener
// render all shared fields again for each response.
func PutField(resp *web.Response, name, value string) {
	switch {
	case resp.Header.Has(name):
		resp.Header.Set(name, value)
	case resp.Base == nil || resp.Base.Joined(name) != value:
		resp.Header.Add(name, value)
	}
}

// HideFields keeps header fields out of a response, also those that it shares with others.
func HideFields(resp *web.Response, names ...string) {
	for _, name := range names {
		if resp.Get(name) != "" {
			resp.Header.Set(name, "")
		}
	}
}
