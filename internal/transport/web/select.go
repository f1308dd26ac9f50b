package web

import (
	"net/http"
	"strconv"
	"time"
)

// Select turns the complete response to a request into the one that its preconditions
// and its range demand, in the order of RFC 9110 section 13.2.2: If-Match,
// else If-Unmodified-Since (412); If-None-Match, else If-Modified-Since (304);
// If-Range and Range (206, 416). It returns any response but a 200 to GET or HEAD
// as it is. It closes the body of resp if that is not sent. A response to HEAD
// keeps its Body for the length.
//
// Select never waits. If the length of the body is not known yet it returns a
// range whose last byte has arrived, and else the whole body; [Growing] waits.
func Select(req *Request, resp *Response) *Response {
	resp, ranges := choose(req, resp)
	if ranges == nil {
		return resp
	}
	return selectRanges(ranges, resp)
}

// maySelect reports whether a request may have a precondition or a range. Most have neither, which one pass shows.
func maySelect(h *Header) bool {
	for i := range h.fields {
		name := h.fields[i].Name
		if mayEqualFold(name, "Range") || len(name) > len("If-") && mayEqualFold(name[:len("If-")], "If-") {
			return true
		}
	}
	return false
}

// choose evaluates the preconditions and reads the ranges. Without ranges the response is final.
func choose(req *Request, resp *Response) (*Response, []Range) {
	if resp.Status != http.StatusOK || req.Method != http.MethodGet && req.Method != http.MethodHead {
		return resp, nil
	}
	if !maySelect(&req.Header) {
		return resp, nil
	}
	if preconditionFailed(req, resp) {
		resp.Close()
		return Text(http.StatusPreconditionFailed, "the precondition does not hold for the current version\n"), nil
	}
	if notModified(req, resp) {
		return notModifiedResponse(resp), nil
	}
	// "A server MUST ignore a Range header field received with a request method
	// that is unrecognized or for which range handling is not defined. For this
	// specification, GET is the only method for which range handling is
	// defined" (RFC 9110 section 14.2).
	if req.Method != http.MethodGet || resp.Body == nil {
		return resp, nil
	}
	field, only := req.Header.Get("Range"), req.Header.Get("If-Range")
	if field == "" || !ifRange(only, resp) {
		return resp, nil
	}
	// Chromium's cache revalidates with If-None-Match and a Range of the length that it has stored: bytes=0-276 where its
	// player requested bytes=0-. Of a playlist that has grown since, the player would not get the end. "A server MAY ignore the Range header field" (RFC 9110
	// section 14.2).
	if only == "" && (req.Header.Has("If-None-Match") || req.Header.Has("If-Modified-Since")) {
		return resp, nil
	}
	ranges, ok := ParseRange(field)
	if !ok {
		return resp, nil
	}
	return resp, ranges
}

// preconditionFailed evaluates the preconditions that lead to a 412.
func preconditionFailed(req *Request, resp *Response) bool {
	if req.Header.Has("If-Match") {
		return !matchStrong(req.Header.Joined("If-Match"), resp.Get("ETag"))
	}
	if since, ok := ParseHTTPDate(req.Header.Get("If-Unmodified-Since")); ok {
		modified, known := ParseHTTPDate(resp.Get("Last-Modified"))
		return known && modified.After(since)
	}
	return false
}

// notModified evaluates the preconditions that lead to a 304.
func notModified(req *Request, resp *Response) bool {
	if req.Header.Has("If-None-Match") {
		// "A recipient MUST ignore If-Modified-Since if the request contains an
		// If-None-Match header field" (RFC 9110 section 13.1.3).
		return MatchETag(req.Header.Joined("If-None-Match"), resp.Get("ETag"))
	}
	field := req.Header.Get("If-Modified-Since")
	if field == "" {
		return false
	}
	since, ok := ParseHTTPDate(field)
	if !ok {
		return false
	}
	modified, ok := ParseHTTPDate(resp.Get("Last-Modified"))
	if !ok && resp.Get("Last-Modified") == "" {
		// Where it "is not present in a selected stored response, a cache SHOULD
		// use the response's Date field value" (RFC 9111 section 4.3.2).
		modified, ok = ParseHTTPDate(resp.Get("Date"))
	}
	return ok && !modified.After(since)
}

// notModifiedResponse turns a 200 into a 304, without the fields that describe
// the payload.
func notModifiedResponse(resp *Response) *Response {
	resp.Close()
	resp.Status, resp.Body = http.StatusNotModified, nil
	for _, name := range [...]string{"Content-Type", "Content-Encoding", "Content-Language", "Content-Range"} {
		if resp.Base != nil && resp.Base.Has(name) {
			resp.Header.Set(name, "")
		} else {
			resp.Header.Del(name)
		}
	}
	return resp
}

// ifRange reports whether If-Range allows a Range: if it is empty or matches resp by a strong validator (RFC 9110 section
// 13.1.5).
func ifRange(field string, resp *Response) bool {
	if field == "" {
		return true
	}
	if t, ok := ParseHTTPDate(field); ok {
		modified, known := ParseHTTPDate(resp.Get("Last-Modified"))
		date, dated := ParseHTTPDate(resp.Get("Date"))
		// A date is a strong validator only if there cannot have been two versions within that second (RFC 9110 section
		// 8.8.2.2).
		return known && dated && modified.Equal(t) && date.Sub(modified) >= time.Second
	}
	return validETag(field) && field == resp.Get("ETag")
}

// selectRanges returns ranges of resp. If the length of the body is not known it
// must be a single one with both ends, and all of it must have arrived.
func selectRanges(ranges []Range, resp *Response) *Response {
	total := resp.Body.Len()
	if total < 0 {
		r := ranges[0]
		if _, ok := resp.Body.(Drainer); ok || len(ranges) > 1 || r.First < 0 || r.Last < 0 {
			return resp
		}
		if p, _ := resp.Body.View(r.Last); len(p) == 0 {
			return resp
		}
		return partial(resp, r, -1)
	}
	var kept []Range
	whole := false
	for _, r := range ranges {
		switch r, ok := r.within(total); {
		case ok && r.First > r.Last:
			whole = true // satisfiable, but empty: no Content-Range can say that
		case ok:
			kept = append(kept, r)
		}
	}
	switch {
	case whole:
		return resp
	case len(kept) == 0:
		return unsatisfiable(resp, total)
	case len(ranges) == 1:
		return partial(resp, kept[0], total)
	}
	return selectSeveral(kept, resp, total)
}

// unsatisfiable returns a 416.
func unsatisfiable(resp *Response, total int64) *Response {
	resp.Close()
	e := Text(http.StatusRequestedRangeNotSatisfiable, "range not satisfiable\n")
	e.Header.Set("Content-Range", "bytes */"+strconv.FormatInt(total, 10))
	return e
}

// partial turns resp into the 206 with the bytes of r.
func partial(resp *Response, r Range, total int64) *Response {
	resp.Status = http.StatusPartialContent
	resp.Header.Set("Content-Range", ContentRange(r.First, r.Last, total))
	resp.Body = Section(resp.Body, r.First, r.Last-r.First+1)
	return resp
}
