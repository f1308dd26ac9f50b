package catalog

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"weir/internal/protocol/catchup"
	"weir/internal/protocol/lineup"
	"weir/internal/transport/web"
	"weir/origin/internal/response"
)

const (
	firstPagePath = "/catalog.json"
	pagesPath     = "/catalog/"
	listPath      = "/playlist.m3u"
	guidePath     = "/guide.xml"
)

const (
	usualMaxAge          = 10 * time.Second
	staleIfError         = ", stale-if-error=604800"
	staleWhileRevalidate = ", stale-while-revalidate=60"
	// renderEvery is how often a document with programmes is made anew: the sources of a channel do not say when they
	// change.
	renderEvery = time.Minute
	maxHosts    = 4 // for which the list is compressed; others get it from the template
)

// markField tells an edge that a response is the catalogue's. That of the list has what its URLs begin with, which the
// edge replaces by its own host and the viewer's token.
const markField = "Weir-Catalog"

// plainLengthField lets an edge decompress the EPG while it sends it.
const plainLengthField = "Weir-Plain-Length"

// logosField asks an edge to write the logos that the origin serves into the EPG, with its own host.
const logosField = "Weir-Logos"

var hostPattern = regexp.MustCompile(`^[A-Za-z0-9._:\[\]-]{1,260}$`)

// Viewers serves /catalog.json, the pages below /catalog/, /playlist.m3u and /guide.xml, and passes all else to next.
// It also redirects the catch-up URLs of other servers. It checks no authorization.
func (c *Catalog) Viewers(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		if to := catchup.Location(req.Path, req.Query, time.Now()); to != "" && (req.Method == http.MethodGet || req.Method == http.MethodHead) {
			return response.ForPages(catchup.Redirect(c.view().publicURL(req).Path() + to)), nil
		}
		format := formatOf(req.Path)
		if format == "" || req.Method != http.MethodGet && req.Method != http.MethodHead {
			return next.Serve(ctx, req)
		}
		resp, err := c.respond(req, format)
		if err != nil {
			c.metrics.answered(format, web.StatusOf(err))
			return nil, response.ErrorForPages(err)
		}
		c.metrics.answered(format, resp.Status)
		return response.ForPages(resp), nil
	})
}

// formatOf returns json, m3u or xmltv, or "" for a path that is not the catalogue's.
func formatOf(path string) string {
	switch {
	case path == listPath:
		return "m3u"
	case path == guidePath:
		return "xmltv"
	case path == firstPagePath, strings.HasPrefix(path, pagesPath):
		return "json"
	}
	return ""
}

func (c *Catalog) respond(req *web.Request, format string) (*web.Response, error) {
	var fromSaved bool
	if strings.HasPrefix(req.Path, lineup.GuideDir) { // only the EPG waits for the programmes of the sources
		inTime := c.inTime(req, func() {
			fromSaved = c.view().loading && c.epg.isRestored(c.opts.Log)
			if !fromSaved {
				c.guides.Restore(context.Background())
			}
		})
		if !inTime {
			return nil, errEPGLate
		}
	}
	v := c.listedView()
	if err := v.contents.Unavailable; err != nil {
		return nil, &web.Error{Status: http.StatusServiceUnavailable, Reason: "starting", RetryAfter: time.Second, Err: err}
	}
	if format == "xmltv" || strings.HasPrefix(req.Path, lineup.PartsDir) {
		return c.respondWithEPG(req, v)
	}
	if req.Path == lineup.Path || strings.HasPrefix(req.Path, lineup.PiecesDir) {
		return v.respondWithLineup(req)
	}
	if fromSaved {
		return c.respondWithSaved(req, v)
	}
	return v.respond(req, format)
}

// epgPatience is how long the request of an edge waits for the saved programmes, and then for their text. Edges take an origin for
// failed that has not responded within 10 s, and then avoid it for live channels too.
const epgPatience = 3 * time.Second

var errEPGLate = &web.Error{Status: http.StatusServiceUnavailable, Reason: "starting", RetryAfter: epgPatience, Err: errors.New("the EPG is still being prepared")}

// inTime reports whether work has ended within epgPatience. If not, it goes on, since the next request needs its result.
func (c *Catalog) inTime(req *web.Request, work func()) bool {
	var late <-chan time.Time
	if c.running.Load() && req.Header.Has("CDN-Loop") { // an app waits, since it may not try again for hours
		late = time.After(epgPatience)
	}
	done := make(chan struct{})
	go func() { defer close(done); work() }()
	select {
	case <-done:
		return true
	case <-late:
		return false
	}
}

func newResponse(contentType, mark string) *web.Response {
	return web.NewResponse(http.StatusOK, nil, "Content-Type", contentType, "Vary", "Accept-Encoding", "X-Content-Type-Options", "nosniff", markField, mark)
}

func finish(req *web.Request, resp *web.Response, maxAge time.Duration, stale, tag string) *web.Response {
	resp.Header.Add("Cache-Control", "max-age="+strconv.Itoa(int((maxAge+time.Second-1)/time.Second))+stale)
	resp.Header.Add("ETag", `"`+tag+`"`)
	return web.Select(req, resp)
}

// respond serves the documents that are kept in memory.
func (v *view) respond(req *web.Request, format string) (*web.Response, error) {
	if format == "m3u" {
		return v.respondWithList(req)
	}
	now := time.Now()
	if resp := v.guideOf(req, now); resp != nil {
		return resp, nil
	}
	stale, render := staleWhileRevalidate+staleIfError, func() *rendering { return renderingOf(v.index()) }
	if req.Path != indexPath {
		l, dir, n := v.findPage(req.Path)
		if l == nil {
			l, n = v.findEntry(req.Path), 1
		}
		if l == nil {
			return response.NotFound("no_such_page", "the catalogue has no page "+response.Quote(req.Path)+": /catalog.json leads to all", time.Second), nil
		}
		stale = staleIfError // it says what is on
		render = func() *rendering { return renderingOf(v.page(l, dir, n, now)) }
	}
	resp, maxAge, d := newResponse("application/json", "1"), cmp.Or(v.contents.MaxAge, usualMaxAge), v.document(req.Path)
	r := d.rendering(now, render)
	if !r.changes.IsZero() {
		maxAge = min(maxAge, r.changes.Sub(now))
	}
	return r.respond(req, resp, maxAge, stale), nil
}

// publicURL returns the origin's public URL if a request was made there; or "".
func (v *view) publicURL(req *web.Request) web.PublicURL {
	if u := v.contents.PublicURL; u.Covers(req, web.Arrival{OnPort80: v.contents.OnPort80}) {
		return u
	}
	return ""
}

// baseOf returns what the URLs of a list begin with. Kodi resolves no relative ones.
func (v *view) baseOf(req *web.Request) (string, error) {
	switch public := v.publicURL(req); {
	case v.contents.URL != "":
		return lineup.URLText(strings.TrimRight(v.contents.URL, "/")), nil
	case public != "":
		return string(public), nil
	case !hostPattern.MatchString(req.Host):
		return "", response.Errorf(http.StatusBadRequest, "bad_host", "%s is no host for the URLs of the list: send a Host field, or set catalog.url", response.Quote(req.Host))
	case req.TLS:
		return "https://" + req.Host, nil
	}
	return "http://" + req.Host, nil
}

// A document is what one URL serves.
type document struct {
	mu      sync.Mutex // held while it is rendered, so that requests meanwhile share the result
	last    *rendering
	checked time.Time // when that was made
}

// A rendering is a document at one time.
type rendering struct {
	text    []byte
	hash    string
	gzipped func() gzippedText
	changes time.Time // zero: only with its view
}

func newRendering(text []byte) *rendering {
	return &rendering{text: text, hash: hashOf(text), gzipped: sync.OnceValue(func() gzippedText { return gzipText(text) })}
}

func renderingOf(text []byte, changes time.Time) *rendering {
	r := newRendering(text)
	r.changes = changes
	return r
}

// respond gives a response the rendering as its body.
func (r *rendering) respond(req *web.Request, resp *web.Response, maxAge time.Duration, stale string) *web.Response {
	if !web.AcceptsGzip(&req.Header) {
		resp.Body = web.Bytes(r.text)
		return finish(req, resp, maxAge, stale, r.hash)
	}
	resp.Header.Add("Content-Encoding", "gzip")
	resp.Body = web.Bytes(r.gzipped().bytes)
	return finish(req, resp, maxAge, stale, r.gzipped().hash+"-gzip")
}

// document returns that of a path.
func (v *view) document(path string) *document {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.documents[path] == nil {
		v.documents[path] = &document{}
	}
	return v.documents[path]
}

func (d *document) rendering(now time.Time, render func() *rendering) *rendering {
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.last; r != nil && now.Sub(d.checked) < renderEvery && (r.changes.IsZero() || now.Before(r.changes)) {
		return r
	}
	d.checked = now
	r := render()
	if d.last != nil && d.last.hash == r.hash {
		r.text, r.gzipped = d.last.text, d.last.gzipped
	}
	d.last = r
	return r
}

// A gzippedText has a hash of its own for its entity tag. Another release of Go compresses the same text to other bytes,
// and a download that resumes after an upgrade must not join the two.
type gzippedText struct {
	bytes []byte
	hash  string
}

func gzipText(text []byte) gzippedText {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write(text) // a bytes.Buffer does not fail
	_ = z.Close()
	return gzippedText{b.Bytes(), hashOf(b.Bytes())}
}

func hashOf(text []byte) string {
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:12])
}
