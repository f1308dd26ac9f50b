package response

import (
	"errors"
	"net/http"

	"weir/internal/transport/web"
)

// Pages of every host may play (CORS: Fetch, 3.2): what is served is either for everybody or
// for those who send a key, and browsers send none by themselves. "*" is the same for all who
// ask, so that caches keep one response for all pages. The fields stand in the headers that all
// responses with a playlist or a file share; pages need them on errors too, or they see neither
// status nor Retry-After, and hls.js does not try again.

// forPages adds to a header what lets pages read the response.
func forPages(h *web.Header) {
	h.Add(web.AllowOrigin, "*")
	h.Add(web.ExposeHeaders, web.ExposedHeaders)
}

// ForPages lets pages read a response that shares its header with no other: an error, a 416.
func ForPages(resp *web.Response) *web.Response {
	if resp != nil && resp.Base == nil {
		forPages(&resp.Header)
	}
	return resp
}

// ErrorForPages returns err with a response that pages can read.
func ErrorForPages(err error) error {
	e, ok := errors.AsType[*web.Error](err)
	if !ok {
		return err
	}
	told := *e // some are shared
	told.Header = e.Header.Clone()
	forPages(&told.Header)
	return &told
}

// Preflight responds to OPTIONS, and allows pages to send a header field. It says nothing of what
// there is, and needs no key: "credentials … never included" (Fetch, 3.2.2).
func Preflight(req *web.Request, field string) *web.Response {
	resp := web.NewResponse(http.StatusNoContent, nil, "Allow", web.ReadMethods, web.AllowOrigin, "*")
	web.Preflight(req, resp, field)
	return resp
}
