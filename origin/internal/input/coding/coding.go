// Package coding decodes the bodies of requests that encoders send with a Content-Encoding.
//
// It decodes gzip while the body is read, and keeps none of the decoded bytes.
package coding

import (
	"cmp"
	"compress/gzip"
	"io"
	"net/http"
	"strconv"
	"strings"

	"weir/internal/transport/web"
)

// Of returns the content coding of a request's body; "": it has none.
func Of(req *web.Request) string {
	switch coding := strings.ToLower(strings.TrimSpace(req.Header.Get("Content-Encoding"))); coding {
	case "identity":
		return ""
	case "x-gzip": // "a recipient SHOULD consider "x-gzip" to be equivalent to "gzip"" (RFC 9110 8.4.1.3)
		return "gzip"
	default:
		return coding
	}
}

// Body returns a request's body, decoded: size limits hold for the decoded bytes.
func Body(req *web.Request) io.Reader {
	switch {
	case req.Body == nil:
		return http.NoBody
	case Of(req) == "gzip":
		return &gzipBody{from: req.Body}
	}
	return req.Body
}

// gzipBody decompresses a body. It reads nothing before the first Read.
type gzipBody struct {
	from io.Reader
	z    *gzip.Reader
	err  error
}

// Read implements [io.Reader].
func (u *gzipBody) Read(p []byte) (n int, err error) {
	if u.z == nil && u.err == nil {
		u.z, u.err = gzip.NewReader(u.from)
		if u.err == io.EOF {
			u.err = io.ErrUnexpectedEOF
		}
	}
	if u.err != nil {
		return 0, cmp.Or(u.err, io.EOF)
	}
	n, u.err = u.z.Read(p)
	return n, u.err
}

// Length returns a request's Content-Length; -1: it has none, or its body is compressed.
func Length(req *web.Request) int64 {
	n, err := strconv.ParseInt(req.Header.Get("Content-Length"), 10, 64)
	if err != nil || Of(req) != "" {
		return -1
	}
	return n
}
