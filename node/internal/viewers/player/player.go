// Package player serves the viewers' pages in front of an edge: the catalogue at /play/, a page for each channel and
// video at /play/live/NAME and /play/vod/NAME, and the same below /embed/ for iframes. It leads browsers there from the
// server's address and from subscribers' links, and has the manifest and the icons by which phones install the app.
// A cookie that it sets keeps a device's login when the browser erases the page's storage.
//
// It promises that the pages need no token: their script requests the catalogue and the media as any
// player does, so the edge decides what a viewer gets. All other requests reach the edge after a look at their path.
package player

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/routing"
	"weir/internal/base/faultlog"
	"weir/internal/base/loadcache"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/limit"
	"weir/internal/transport/web"
)

// Options configures a [Handler].
type Options struct {
	Next       web.Handler    // the edge
	Routes     Routes         // of that; nil: no address leads to the pages
	Files      fs.FS          // the bundles, with the directory player
	Clients    *limit.Clients // limits the request rate of each address; nil: it is unlimited
	Log        *slog.Logger   // nil: discard
	Registerer prometheus.Registerer

	// SubPath returns what a proxy has removed from the start of a request's path. nil: nothing.
	SubPath func(*web.Request) string
	// Alone reports whether no other edge takes viewers now. nil: some may.
	Alone func() bool
}

// Settings is what a reload changes.
type Settings struct {
	Hosts        *routing.Table // matches the hosts that have the pages; nil: the player is off
	FrameOrigins []string       // the sites that may frame the pages; none: all may
	Licensers    []string       // the sites of licence servers
	Latency      string         // how channels play unless the viewer chooses: auto, lowest or steady; "": auto
	Steered      bool           // players are sent to other edges, and the app prepares for the loss of this one
	MayRedirect  bool           // they may be while a page is still open, since another edge can join
	HasCDN       bool           // segments may come from a CDN
	Brand        viewerapi.Identity
}

// A Handler serves the pages, and passes all other requests on. The player is off until [Handler.Set].
type Handler struct {
	next     web.AsyncHandler
	routes   Routes
	subPath  func(*web.Request) string
	alone    func() bool
	bundle   func() (*bundle, error)
	ready    atomic.Bool // bundle returns at once
	icons    *loadcache.Cache
	log      *slog.Logger
	faults   faultlog.Log
	clients  *limit.Clients
	requests *prometheus.CounterVec
	limited  prometheus.Counter
	settings atomic.Pointer[Settings]
}

// New returns a Handler.
func New(o Options) *Handler {
	h := &Handler{next: web.Async(o.Next), bundle: lazyBundle(o.Files), clients: o.Clients, requests: newRequests(o.Registerer)}
	h.limited = newLimited(o.Registerer)
	h.icons = loadcache.New(loadcache.Options{Bytes: maxIcons})
	h.log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	h.routes = o.Routes
	h.alone = o.Alone
	h.subPath = o.SubPath
	if h.subPath == nil {
		h.subPath = func(*web.Request) string { return "" }
	}
	h.settings.Store(&Settings{})
	return h
}

// Set puts settings in force.
func (h *Handler) Set(s Settings) {
	h.settings.Store(&s)
	if s.Hosts != nil {
		go h.bundle() // compresses the files before the first viewer comes, whose request reports an error
	}
}

// Start implements [web.AsyncHandler].
func (h *Handler) Start(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	owns := h.owns(req)
	if owns && kindOf(req.Path) == kindFile && h.ready.Load() {
		return h.startFile(req, wake)
	}
	if owns || h.entrance(req) != "" {
		return web.StartBlocking(h, req, wake)
	}
	return h.next.Start(req, wake)
}

// startFile responds without a goroutine, so that files leave in the order of their requests. An engine that overtook
// main.js would fill a slow line's queue, whatever its priority.
func (h *Handler) startFile(req *web.Request, wake func()) (*web.Response, web.PendingRequest) {
	resp, err := h.servePage(context.Background(), req) // a file never waits
	if err == nil {
		return resp, nil
	}
	refuse := func(context.Context, *web.Request) (*web.Response, error) { return nil, err }
	return web.StartBlocking(web.HandlerFunc(refuse), req, wake)
}

// Serve implements [web.Handler].
func (h *Handler) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if page := h.entrance(req); page != "" {
		return h.enter(ctx, req, page)
	}
	if !h.owns(req) {
		return h.next.Serve(ctx, req)
	}
	return h.servePage(ctx, req)
}

// servePage responds with a page or one of its files, and counts that.
func (h *Handler) servePage(ctx context.Context, req *web.Request) (*web.Response, error) {
	kind := kindOf(req.Path)
	resp, err := h.respond(ctx, req, kind)
	if err != nil {
		kind = kindRefused
	}
	h.requests.WithLabelValues(kind).Inc()
	return resp, err
}

func (h *Handler) owns(req *web.Request) bool {
	if p := req.Path; !strings.HasPrefix(p, "/play/") && !strings.HasPrefix(p, "/embed/") && p != "/play" {
		return false
	}
	return h.hasPages(req.Host)
}

func (h *Handler) hasPages(host string) bool {
	hosts := h.settings.Load().Hosts
	if hosts == nil {
		return false
	}
	i, err := hosts.Match(host, "/")
	return err == nil && i != routing.None // the edge refuses a Host field that is malformed
}

// What a request is for, as the metric names it.
const (
	kindCatalog  = "catalog"
	kindPage     = "page"
	kindEmbed    = "embed"
	kindFile     = "file"
	kindManifest = "manifest"
	kindIcon     = "icon"
	kindLogin    = "login"
	kindRefused  = "refused"
)

const (
	filesPath = "/play/files/"
	linkPath  = "/play/link" // where a subscriber types the code that their television shows
)

func kindOf(path string) string {
	switch parts := strings.Split(strings.TrimSuffix(path[1:], "/"), "/"); {
	case len(parts) == 1 && parts[0] == "play", strings.TrimSuffix(path, "/") == linkPath:
		return kindCatalog
	case strings.HasPrefix(path, filesPath):
		return kindFile
	case isLoginPath(path):
		return kindLogin
	case path == manifestPath:
		return kindManifest
	case len(parts) == 2 && iconSize(path) > 0:
		return kindIcon
	case len(parts) != 3 || parts[1] != "live" && parts[1] != "vod":
		return kindRefused
	case parts[0] == "embed":
		return kindEmbed
	}
	return kindPage
}

func (h *Handler) respond(ctx context.Context, req *web.Request, kind string) (*web.Response, error) {
	if c := h.clients; c.LimitsAddresses() {
		if wait := c.Request(c.Who(req.Remote.Addr(), &req.Header), time.Now()); wait > 0 {
			h.limited.Inc()
			return nil, &web.Error{Status: http.StatusTooManyRequests, Reason: "rate_address", RetryAfter: wait, Err: errors.New("too many requests from this address")}
		}
	}
	if kind == kindLogin {
		return serveLogin(req)
	}
	if req.Method != http.MethodGet && req.Method != http.MethodHead {
		return nil, &web.Error{Status: http.StatusMethodNotAllowed, Reason: "method", Header: web.NewHeader("Allow", "GET, HEAD"),
			Err: errors.New("the player's pages take only GET and HEAD")}
	}
	b, err := h.bundle()
	if err != nil {
		return nil, err
	}
	h.ready.Store(true)
	settings := h.settings.Load()
	// The page's URL has the viewer's token, so no request may name it as its referrer.
	fields := []string{"Content-Security-Policy", b.policy(settings), "Referrer-Policy", "no-referrer", "X-Content-Type-Options", "nosniff"}
	var resp *web.Response
	version, name := splitFile(req.Path)
	switch f := b.files[name]; {
	case kind == kindRefused, kind == kindFile && f == nil:
		return nil, &web.Error{Status: http.StatusNotFound, Reason: "no_such_page",
			Err: errors.New("the player's pages are /play/, /play/live/NAME, /play/vod/NAME, /embed/live/NAME and /embed/vod/NAME")}
	case kind == kindManifest:
		resp, err = manifest(req, settings.Brand, h.subPath(req), fields...)
	case kind == kindIcon:
		resp, err = h.icon(ctx, req, settings.Brand, fields...)
	case kind != kindFile:
		marks, caching := h.failover(req, settings, b)
		resp = b.page(req, kind, settings, h.subPath(req), marks, append(fields, "Cache-Control", caching, "X-Robots-Tag", "noindex")...)
	case name == workerName:
		// The worker also opens the server's address and subscribers' links.
		resp = f.response(req, append(fields, "Cache-Control", "no-cache", "Service-Worker-Allowed", "../../")...)
	case version == b.version:
		resp = f.response(req, append(fields, "Cache-Control", "max-age=31536000, immutable")...)
	default:
		// During an upgrade, the page may have come from an edge with other files. Those must not stay in a cache.
		resp = f.response(req, append(fields, "Cache-Control", "no-cache")...)
	}
	if err != nil {
		return nil, err
	}
	if kind == kindFile {
		resp.Header.Add("Priority", priorityOf(name))
	}
	return web.Select(req, resp), nil
}

// policy returns the Content-Security-Policy. Media Chrome puts style elements into its shadow trees, and Media Source
// Extensions play from blob: URLs. hls.js gives subtitle tracks a data: URL.
func (b *bundle) policy(s *Settings) string {
	edges, worker := "'self'", ""
	if s.Steered {
		edges, worker = "*", "; worker-src 'self'" // the service worker removes itself when a page lacks this
	}
	media := edges
	// A list of the CDNs' hosts would lack the former host of an entry, which keeps its viewers for a while.
	if s.MayRedirect || s.HasCDN {
		media = "*"
	}
	p := "default-src 'none'; script-src 'self' " + b.earlyHash + "; style-src 'self' 'unsafe-inline'" +
		"; img-src " + edges + " data:; manifest-src 'self'; base-uri 'none'; form-action 'none'" + worker +
		"; connect-src " + strings.Join(append([]string{media}, s.Licensers...), " ") + "; media-src blob: data: " + media
	if len(s.FrameOrigins) > 0 {
		p += "; frame-ancestors 'self' " + strings.Join(s.FrameOrigins, " ")
	}
	return p
}
