package directory

import (
	"context"
	"net/http"
	"sync"
	"time"

	"weir/internal/transport/web"
)

const (
	// MaxWait is how long a request waits at most for a change. Proxies take a longer silence for a failure.
	MaxWait = 20 * time.Second
	// prefersWait, in the field Prefer (RFC 7240 section 4.3), lets a request wait.
	prefersWait = "wait=20"
	// prefersLess, in that field (section 4.2), says that the client still has the version that it names.
	prefersLess = "return=minimal"
	// checkEvery is how often a server looks for a change while requests wait. Changes in between make one version.
	checkEvery = 100 * time.Millisecond
)

// A Server serves a [Directory] at [Path]. A request with the current ETag in If-None-Match and with "Prefer: wait=20"
// waits for the next version, and receives 304 if there is none by then. With "Prefer: return=minimal" the response
// has only the changes of the tables since that ETag, if the server still knows them.
type Server struct {
	current   func() *Directory
	dismissed context.Context
	dismiss   context.CancelFunc

	mu      sync.Mutex // guards the rest, and is held while current runs
	version *version
	checked time.Time
	waiting int         // requests
	timer   *time.Timer // nil: no request waits
}

// NewServer returns a server of what current returns. It calls current once at a time, up to ten times a second, and
// renders only if the pointer has changed. Nil stands for a directory that is not known yet.
func NewServer(current func() *Directory) *Server {
	s := &Server{current: current}
	s.dismissed, s.dismiss = context.WithCancel(context.Background())
	return s
}

// Dismiss ends the requests that wait, and lets no more wait.
func (s *Server) Dismiss() { s.dismiss() }

// Before returns a handler that serves [Path], and passes all other requests on to next. So it does with the requests
// that a CDN forwards for its viewers, which have CDN-Loop.
func (s *Server) Before(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if req.Path != Path || req.Method != http.MethodGet && req.Method != http.MethodHead || req.Header.Has("CDN-Loop") {
			return next.Serve(ctx, req)
		}
		return s.serve(ctx, req)
	})
}

// Withhold returns the response to a client that has not proven that it is an edge. If an edge would miss settings or a
// fleet's moves, it has [NoAccessField], so that the edge warns.
func (s *Server) Withhold() *web.Response {
	const reason = "only edges get the directory"
	resp := web.NewResponse(http.StatusNotFound, web.String(reason+"\n"), "Content-Type", "text/plain; charset=utf-8", "Cache-Control", "no-store")
	if v := s.latest(); v != nil && (v.from.Settings != nil || v.from.Fleet != "") {
		resp.Header.Add(NoAccessField, reason)
	}
	return resp
}

func (s *Server) serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	v := s.latest()
	if v == nil {
		return nil, web.Errorf(http.StatusServiceUnavailable, "the origin does not know yet where the channels are")
	}
	known, prefers := req.Header.Get("If-None-Match"), req.Header.Get("Prefer")
	if web.MatchETag(known, v.etag) && web.HasToken(prefers, prefersWait) {
		s.await(ctx, v)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		v = s.latest()
	}
	var body text
	switch changes := v.since[known]; {
	case known == v.etag: // it receives no body
	case changes != nil && web.HasToken(prefers, prefersLess):
		body = changes()
	default:
		body = v.whole()
	}
	resp := web.NewResponse(http.StatusOK, web.Bytes(body.plain),
		"Content-Type", contentType, "Cache-Control", "no-store", "ETag", v.etag, "Vary", "Accept-Encoding")
	if web.AcceptsGzip(&req.Header) {
		resp.Body = web.Bytes(body.gzipped)
		resp.Header.Add("Content-Encoding", "gzip")
	}
	return web.Select(req, resp), nil
}

// await waits until v is replaced, for MaxWait at most. One timer looks for changes on behalf of all requests.
func (s *Server) await(ctx context.Context, v *version) {
	s.mu.Lock()
	s.waiting++
	if s.timer == nil {
		s.timer = time.AfterFunc(checkEvery, s.check)
	}
	s.mu.Unlock()
	select {
	case <-v.replaced:
	case <-time.After(MaxWait):
	case <-s.dismissed.Done():
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting--
	if s.waiting == 0 {
		s.timer.Stop()
		s.timer = nil
	}
}

func (s *Server) check() {
	s.latest()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Reset(checkEvery - time.Since(s.checked))
	}
}

// latest returns the current version; nil: there is none yet.
func (s *Server) latest() *version {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.checked) < checkEvery {
		return s.version
	}
	s.checked = time.Now()
	d := s.current()
	old := s.version
	if d == nil || old != nil && d == old.from {
		return old
	}
	s.version = newVersion(d, old)
	switch {
	case old == nil:
	case old.etag == s.version.etag:
		s.version.replaced = old.replaced
	default:
		close(old.replaced)
	}
	return s.version
}
