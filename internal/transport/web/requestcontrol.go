package web

import (
	"strings"
	"time"
)

// A RequestControl has the Cache-Control directives of a request (RFC 9111
// section 5.2.1). None of them is binding: whether a shared cache obeys them is
// up to its operator.
type RequestControl struct {
	NoCache, NoStore, OnlyIfCached bool

	// -1: absent. If the value is no number of seconds max-age is 0 and min-fresh the maximum, so that the response is
	// fresh, and max-stale and stale-if-error are 0. Max-stale without a value is the maximum.
	MaxAge, MinFresh, MaxStale, StaleIfError time.Duration
}

// ParseRequestControl reads the Cache-Control fields of a request, and Pragma
// where there are none: "When the Cache-Control header field is also present,
// [...] caches ignore Pragma" (RFC 9111 section 5.4). Of a directive given
// twice the first counts.
func ParseRequestControl(h *Header) RequestControl {
	rc := RequestControl{MaxAge: -1, MinFresh: -1, MaxStale: -1, StaleIfError: -1}
	if !h.Has("Cache-Control") {
		rc.NoCache = h.Has("Pragma") && HasToken(h.Joined("Pragma"), "no-cache")
		return rc
	}
	for line := range h.Values("Cache-Control") {
		for rest := line; rest != ""; {
			var name, value string
			var valued, ok bool
			name, value, valued, rest, ok = nextDirective(rest)
			if !ok {
				break // a quoted string without end
			}
			rc.set(strings.ToLower(name), value, valued)
		}
	}
	return rc
}

// set takes in one directive.
func (rc *RequestControl) set(name, value string, valued bool) {
	switch name {
	case "no-cache":
		rc.NoCache = true
	case "no-store":
		rc.NoStore = true
	case "only-if-cached":
		rc.OnlyIfCached = true
	case "max-age":
		setSeconds(&rc.MaxAge, value)
	case "min-fresh":
		if _, ok := digits(value); !ok {
			value = "2147483648"
		}
		setSeconds(&rc.MinFresh, value)
	case "max-stale":
		if !valued {
			value = "2147483648"
		}
		setSeconds(&rc.MaxStale, value)
	case "stale-if-error":
		setSeconds(&rc.StaleIfError, value)
	}
}
