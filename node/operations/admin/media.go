package admin

import (
	"context"
	"io"
	"net/http"
	"path"
	"strings"
	"time"

	"weir/internal/transport/web"
)

// Limits of what the operator's page plays, for all pages together.
const (
	maxMediaRequests = 16
	maxMediaBytes    = 256 << 20
	mediaTimeout     = 30 * time.Second
)

// media serves /live/ and /vod/ of a node below /page/, for the thumbnails and the preview of the operator's page.
type media struct {
	page  Page
	slots chan struct{} // holds one for each request under way
}

func (m *media) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	target := strings.TrimPrefix(r.URL.Path, "/page")
	if target != path.Clean(target) || strings.ContainsAny(target, `\%;`) {
		http.NotFound(w, r)
		return
	}
	select {
	case m.slots <- struct{}{}:
		defer func() { <-m.slots }()
	default:
		w.Header().Set("Retry-After", "1")
		http.Error(w, "too many pages play through this listener", http.StatusServiceUnavailable)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), mediaTimeout)
	defer cancel()
	req := &web.Request{Method: http.MethodGet, Path: target} // without the client's fields: one is the admin token
	if part := r.Header.Get("Range"); part != "" {
		req.Header.Set("Range", part)
	}
	resp, err := m.page.Media.Serve(ctx, req)
	if err != nil {
		http.Error(w, err.Error(), web.StatusOf(err))
		return
	}
	defer resp.Close()
	if resp.Status != http.StatusOK && resp.Status != http.StatusPartialContent || resp.Body == nil {
		status := http.StatusBadGateway
		if resp.Status == http.StatusNotFound || resp.Status == http.StatusGone {
			status = resp.Status
		}
		http.Error(w, "the origin answers "+http.StatusText(resp.Status), status)
		return
	}
	setMediaFields(w.Header(), target, resp)
	w.WriteHeader(resp.Status)
	if n, err := io.Copy(w, io.LimitReader(web.NewReader(ctx, resp.Body, 0), maxMediaBytes)); err != nil || n == maxMediaBytes {
		panic(http.ErrAbortHandler) // a segment that is cut short must not look complete
	}
}

// setMediaFields does not pass the origin's type on: what an origin sends must never run as a page or a script
// of this listener.
func setMediaFields(h http.Header, target string, resp *web.Response) {
	h.Set("Content-Type", "application/octet-stream")
	if path.Ext(target) == ".m3u8" {
		h.Set("Content-Type", "application/vnd.apple.mpegurl")
	}
	if part := resp.Get("Content-Range"); part != "" {
		h.Set("Content-Range", part)
	}
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}
