package edge

import (
	"strings"

	"weir/internal/transport/web"
)

// isOriginCondition reports whether a header field is a condition that is "not applicable to a cache"
// (RFC 9111 section 4.3.2).
func isOriginCondition(name string) bool {
	return strings.EqualFold(name, "If-Match") || strings.EqualFold(name, "If-Unmodified-Since")
}

// withoutOriginConditions returns the request without the conditions that only an origin can check.
func withoutOriginConditions(req *web.Request) *web.Request {
	if !hasOriginCondition(req) {
		return req
	}
	req = req.Clone()
	req.Header.Del("If-Match")
	req.Header.Del("If-Unmodified-Since")
	return req
}

func hasOriginCondition(req *web.Request) bool {
	for f := range req.Header.All() {
		if n := len(f.Name); (n == len("If-Match") || n == len("If-Unmodified-Since")) && isOriginCondition(f.Name) {
			return true
		}
	}
	return false
}
