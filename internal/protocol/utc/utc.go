// Package utc is the time source that MPDs name. Origins and edges respond to it themselves, in any directory.
package utc

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"weir/internal/transport/web"
)

const (
	// Name is that of the file.
	Name = "weir-time"
	// Layout is that of the time in responses and MPDs.
	Layout = "2006-01-02T15:04:05.000Z"

	leadKey = "lead"
)

// URL returns the relative URL of a clock that is ahead by so much, as the dates of a channel may be.
func URL(lead time.Duration) string {
	if lead == 0 {
		return Name
	}
	return Name + "?" + leadKey + "=" + strconv.FormatFloat(lead.Seconds(), 'f', -1, 64)
}

// Is reports whether a request is for the time.
func Is(req *web.Request) bool {
	return strings.HasSuffix(req.Path, "/"+Name) && (req.Method == http.MethodGet || req.Method == http.MethodHead)
}

// Response returns the time. It lacks the header fields that let pages read it.
func Response(req *web.Request) *web.Response {
	now := time.Now()
	query, _ := url.ParseQuery(req.Query) // it returns the parameters that it could read
	if lead, err := time.ParseDuration(query.Get(leadKey) + "s"); err == nil {
		now = now.Add(lead)
	}
	return web.Select(req, web.NewResponse(http.StatusOK, web.Bytes(now.UTC().AppendFormat(nil, Layout)), "Content-Type", "text/plain", "Cache-Control", "no-store"))
}
