package web

import "strings"

// What scripts of web pages may request, and read of the responses (CORS: Fetch, 3.2). It is the same for origins and
// edges; which pages may do it is for each to decide.
const (
	// AllowOrigin is the field that lets a page read the response.
	AllowOrigin = "Access-Control-Allow-Origin"
	// ExposeHeaders is the field that lists the header fields which a page may read, beside those that it always may
	// (Cache-Control, Content-Type, Expires, Last-Modified and the like).
	ExposeHeaders = "Access-Control-Expose-Headers"
	// ExposedHeaders is its value.
	ExposedHeaders = "Age, Date, ETag, Content-Length, Content-Range, Content-Encoding, Accept-Ranges, Cache-Status, CMSD-Static, CMSD-Dynamic, Retry-After"
	// ReadMethods are the methods that players use.
	ReadMethods = "GET, HEAD, OPTIONS"

	// "*" would cover all of these but Authorization, and none for requests with credentials (Fetch, 3.2.3).
	playerHeaders = "Authorization, Range, If-Range, If-None-Match, If-Modified-Since, Cache-Control, " +
		"CMCD-Object, CMCD-Request, CMCD-Session, CMCD-Status, CTA-Common-Access-Token, X-Playback-Session-Id"
	// Browsers have a maximum, Chromium these two hours.
	preflightAge = "7200"
)

// Preflight adds the CORS fields to the response to OPTIONS, if req is a preflight request. It allows the header fields
// that players send, more, and those that the page wants to send: monitoring scripts add fields to each request of a page
// (traceparent, x-datadog-…), and one that is not allowed fails the request.
func Preflight(req *Request, resp *Response, more ...string) {
	if !req.Header.Has("Access-Control-Request-Method") {
		return
	}
	fields := playerHeaders
	for _, name := range more {
		fields += ", " + name
	}
	resp.Header.Del(ExposeHeaders)
	resp.Header.Add("Access-Control-Allow-Methods", ReadMethods)
	resp.Header.Add("Access-Control-Allow-Headers", allowRequested(fields, &req.Header))
	resp.Header.Add("Access-Control-Max-Age", preflightAge)
	resp.Header.Add("Vary", "Access-Control-Request-Headers") // some CDNs can be configured to cache OPTIONS
}

// Bounds of the fields that a page may add to the allowed ones.
const (
	maxRequested      = 64      // fields
	maxRequestedBytes = 2 << 10 // of all their names
)

// allowRequested adds the fields that a page wants to send to the list of allowed ones. It leaves out what is no field
// name, and "*", which would allow any.
func allowRequested(allowed string, h *Header) string {
	var list strings.Builder
	list.WriteString(allowed)
	n, most := 0, len(allowed)+maxRequestedBytes
	for line := range h.Values("Access-Control-Request-Headers") {
		for name := range strings.SplitSeq(line, ",") {
			name = strings.Trim(name, " \t")
			if n == maxRequested || list.Len()+len(", ")+len(name) > most {
				return list.String()
			}
			if IsToken(name) && name != "*" && !HasToken(allowed, name) {
				list.WriteString(", ")
				list.WriteString(name)
				n++
			}
		}
	}
	return list.String()
}
