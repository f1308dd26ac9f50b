package header

import (
	"slices"
	"strings"

	"weir/internal/transport/web"
)

// HopByHop returns the names of the fields of h that concern one connection only: a
// fixed few, those that Connection names (RFC 9110 section 7.6.1), and Content-Length,
// which the body knows.
func HopByHop(h *web.Header) []string {
	names := []string{"Connection", "Keep-Alive", "Proxy-Connection", "TE", "Trailer", "Transfer-Encoding", "Upgrade",
		"Proxy-Authenticate", "Proxy-Authentication-Info", "Proxy-Authorization", "Content-Length"}
	for line := range h.Values("Connection") {
		for name := range strings.SplitSeq(line, ",") {
			names = append(names, strings.Trim(name, " \t"))
		}
	}
	return names
}

// Without returns h less the named fields.
func Without(h *web.Header, names []string) web.Header {
	var rest web.Header
	rest.Grow(h.Len() + 1)
	for field := range h.All() {
		if !slices.ContainsFunc(names, func(name string) bool { return strings.EqualFold(name, field.Name) }) {
			rest.Add(field.Name, field.Value)
		}
	}
	return rest
}

// Update returns a stored header as a 304 response renews it: each field of the 304
// replaces those of its name, except what describes a body that the 304 does not have
// (RFC 9111 section 3.2). Age and Date begin anew.
func Update(stored *web.Header, notModified web.Header) web.Header {
	news := Without(&notModified, append(HopByHop(&notModified), "Content-Encoding", "Content-Range"))
	var names []string
	for field := range news.All() {
		names = append(names, field.Name)
	}
	h := Without(stored, append(names, "Age", "Date"))
	for field := range news.All() {
		h.Add(field.Name, field.Value)
	}
	return h
}
