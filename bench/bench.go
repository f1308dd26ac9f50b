// Package bench is swarms that behave like viewers and encoders.
//
// A [Viewer] plays a channel or a video the way a player does and holds every
// playlist it is given to the rules of HLS; an [Encoder] pushes one the way
// FFmpeg does. Both speak to a web.Handler, so that the same swarm drives a
// cluster inside one process under a fake clock or real nodes across sockets.
// A [Device] logs in and browses as a subscriber's app does, and then plays with a Viewer.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"weir/internal/transport/web"
	"weir/playlist"
)

// maxPlaylist is the largest playlist a viewer reads, in bytes.
const maxPlaylist = 2 << 20

// A response as a client sees it: whole, or an error.
type answer struct {
	status int
	body   []byte // nil if it was not kept
	size   int64
	replyHead
}

// A getter is an edge as a viewer reaches it.
type getter interface {
	// get sends a request, and writes the response's body to body.
	get(ctx context.Context, r request, body io.Writer) (status int, size int64, err error)
}

// A handler is the getter of a [web.Handler].
type handler struct{ web.Handler }

func (h handler) get(ctx context.Context, r request, body io.Writer) (status int, size int64, err error) {
	raw, query, _ := strings.Cut(r.target, "?")
	clean, err := web.CleanPath(raw)
	if err != nil {
		return 0, 0, err
	}
	req := &web.Request{Method: http.MethodGet, Path: clean, Query: query, Host: "bench",
		Header: web.NewHeader("User-Agent", "weir-bench", "Accept-Encoding", "identity")}
	if r.post != "" {
		req.Method, req.Body = http.MethodPost, strings.NewReader(r.post)
	}
	resp, err := h.Serve(ctx, req)
	if err != nil {
		var e *web.Error
		if errors.As(err, &e) {
			return e.Status, 0, nil
		}
		return 0, 0, err
	}
	defer resp.Close()
	if resp.Body != nil {
		size, err = web.Copy(ctx, body, resp.Body, 0)
	}
	return resp.Status, size, err
}

// A request is a GET or a POST.
type request struct {
	target string           // a path with an optional query
	post   string           // the body of a POST
	keep   int64            // how many bytes of the answer are kept at most; 0: none, however long it is
	tap    func() io.Writer // returns what receives the body as it arrives, in place of keep; may be nil

	cdn      *Client    // gets the request in place of the viewer's edge; may be nil
	location *string    // receives the Location of a response over a socket; may be nil
	reply    *replyHead // receives what else such a response says; send sets it

	step     Step   // of a [Device], to which it belongs; "": it is a player's
	postType string // the media type of post; "": JSON
	gzip     bool   // the response may be gzipped
	mayLack  bool   // 404 and 410 are no failures
	mayDeny  bool   // nor is 403
	endless  bool   // the body may go on for ever, so its tap counts it
}

// accepts reports whether a status is no failure.
func (r *request) accepts(status int) bool {
	switch status {
	case http.StatusOK:
		return true
	case http.StatusNoContent:
		return r.step != ""
	case http.StatusNotFound, http.StatusGone:
		return r.mayLack
	case http.StatusForbidden:
		return r.mayDeny
	}
	return false
}

// send reads an edge's whole answer over a line. An answer that ends before its end is an error.
func (r request) send(ctx context.Context, edge getter, via *line) (a *answer, err error) {
	a, w, keep := &answer{}, io.Discard, r.keep
	r.reply = &a.replyHead
	if r.tap != nil {
		w = r.tap()
	} else if keep > 0 {
		w = writerFunc(func(p []byte) (int, error) {
			if int64(len(a.body)+len(p)) > keep {
				return 0, fmt.Errorf("the body has more than %d bytes", keep)
			}
			a.body = append(a.body, p...)
			return len(p), nil
		})
	}
	if a.status, a.size, err = edge.get(ctx, r, via.pace(ctx, w)); err != nil {
		path, _, _ := strings.Cut(r.target, "?")
		return nil, fmt.Errorf("get %s: after %d bytes: %w", path, a.size, err)
	}
	return a, nil
}

// resolve returns where uri, found in the playlist at base, points to, as a
// path of the same host.
func resolve(base, uri string) (string, error) {
	u, err := url.Parse(uri)
	if err != nil {
		return "", err
	}
	if u.Host != "" || u.Scheme != "" {
		return "", fmt.Errorf("%s points to another host", uri)
	}
	b, _, _ := strings.Cut(base, "?")
	p := u.EscapedPath()
	if !strings.HasPrefix(p, "/") {
		p = path.Join(path.Dir(b), p)
	}
	if u.RawQuery != "" {
		p += "?" + u.RawQuery
	}
	return p, nil
}

func hasHost(uri string) bool {
	return strings.HasPrefix(uri, "https://") || strings.HasPrefix(uri, "http://")
}

// cadence returns how long a client waits before it loads a playlist again,
// counted from when the last load began (HLSbis 6.3.4).
func cadence(m *playlist.Media, changed bool) time.Duration {
	target := time.Duration(m.TargetDuration) * time.Second
	if !changed {
		return target / 2
	}
	if n := len(m.Segments); n > 0 {
		return m.Segments[n-1].Duration
	}
	return target
}
