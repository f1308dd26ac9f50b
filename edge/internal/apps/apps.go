// Package apps responds to IPTV apps in the forms that they expect: the Xtream Codes API, HDHomeRun's documents, the
// catch-up URLs of other servers, and the catalogue with only what a viewer may watch.
//
// It promises that media are admitted as if the viewer had requested weir's own path with their link, that no password
// reaches the cache or an origin, that a list is made once for all subscribers who see the same titles in it, and that
// the EPG is compressed once for all.
package apps

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/personal"
	"weir/edge/internal/request"
	"weir/internal/base/loadcache"
	"weir/internal/protocol/catchup"
	"weir/internal/protocol/lineup"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
	"weir/token"
)

// A Viewer is admitted to the catalogue.
type Viewer struct {
	Site       string                 // the scheme and host by which they reached the edge
	PublicSite bool                   // Site is the public URL
	Prefix     string                 // with their link or token, before each path; or ""
	Query      string                 // with their token, after each path; or ""
	Opens      func(path string) bool // whether they may watch it
	Reach      string                 // equal for two viewers only if Opens is; under one Reach, Opens changes for a title only with its entry
	Guest      bool                   // they have neither a token nor a subscription, and may watch only what is free
	Streams    int                    // how many they may watch at once; 0: any number
	Most       token.Quality          // the best that they may watch; Reach differs with it
	AgeLimit   *int                   // of a child's profile; nil: it is none. Reach differs with it

	Free   func(path string) bool  // whether its title is free to all; nil: none is
	Barred func(path string) error // the refusal if only their country, their expiry or the end of a pass keeps them from it; nil: it never does
}

// An Account is that of a subscriber who has given their password.
type Account struct {
	Viewer
	subscriber.Subscriber
	Refusal error      // why they may not watch now; nil: they may
	Playing func() int // returns how many streams they have
}

// An Edge is what a [Server] needs of the edge. Its errors are refusals.
type Edge interface {
	// Subscribers reports whether there are any.
	Subscribers() bool
	// Login checks a password, and counts the request against its client's limits.
	Login(req *web.Request, name, password string) (*Account, error)
	// Admit checks the link or token of a request for a path of the catalogue.
	Admit(ctx context.Context, req *web.Request) (*Viewer, error)
	// AdmitGuide checks whether the edge has room to send an EPG.
	AdmitGuide() error
	// Fetch returns the origin's whole response for a path, through the cache.
	Fetch(ctx context.Context, path string) (*web.Response, error)
	// Serve responds to a request for one of weir's own paths.
	Serve(ctx context.Context, req *web.Request) (*web.Response, error)
}

// Options configures a [Server]. All fields are required.
type Options struct {
	Edge    Edge
	Lineups *Follower
	Writer  *personal.Writer
	Links   bool // the edge admits subscribers
	// ForeignRights says that subscribers' packages and age limits go by another lineup than that of Lineups.
	ForeignRights bool
	// Xtream returns the time zone of the Xtream Codes API, or nil while that is off.
	Xtream func() *time.Location

	// Refused receives each path that the Server refuses to a logged-in subscriber. The path begins with their link.
	// Refused may be nil.
	Refused func(req *web.Request, path string, why error)
	// The Server calls LoginFailed for each login that fails, whether or not a subscriber has the name. It may be nil.
	LoginFailed func(req *web.Request, name string, why error)

	Registerer prometheus.Registerer // nil: metrics are kept but not registered
}

// A Server responds to apps.
type Server struct {
	opts      Options
	metrics   *metrics
	logoSites logoSites

	choices *loadcache.Cache
	turns   chan struct{}    // a slot for each choice that is being made, so that media keep most processors
	guides  *loadcache.Cache // of single channels

	mu         sync.Mutex // guards the two keepers, which are nil until an app wants them
	utc, zoned *keeper
}

// New returns a Server.
func New(o Options) *Server {
	return &Server{
		opts:    o,
		metrics: newMetrics(o.Registerer),
		choices: loadcache.New(loadcache.Options{Bytes: maxChoices}),
		turns:   make(chan struct{}, max(runtime.GOMAXPROCS(0)/2, 1)),
		guides:  loadcache.New(loadcache.Options{Bytes: maxGuides}),
	}
}

// dir returns where the EPG is kept; "": in the directory for temporary files.
func (s *Server) dir() string {
	if file := s.opts.Lineups.file; file != "" {
		return filepath.Dir(file)
	}
	return ""
}

// A Kind is what an app requests, as the metric names it.
type Kind string

// The kinds.
const (
	None      Kind = ""
	API       Kind = "xtream_api"
	Media     Kind = "xtream_media"
	Login     Kind = "login"
	HDHomeRun Kind = "hdhomerun"
	CatchUp   Kind = "catchup"
	Form      Kind = "form" // a title in MPEG-TS, by a player that is better off with MP4
)

// Kinds returns all but None.
func Kinds() []string {
	return []string{string(API), string(Media), string(Login), string(HDHomeRun), string(CatchUp), string(Form)}
}

// KindOf returns None for a request that is not for the Server. It is quick enough for every request.
func (s *Server) KindOf(req *web.Request) Kind {
	path, read := req.Path, req.Method == http.MethodGet || req.Method == http.MethodHead
	switch {
	case !read && req.Method != http.MethodPost:
	case path == loginPath:
		if s.opts.Links {
			return Login
		}
	case s.HasPassword(path):
		if strings.HasSuffix(path, ".php") && oneSlash(path) != timeshiftPath {
			return API
		}
		return Media
	case !read && !strings.HasSuffix(path, scanPath):
	case strings.HasSuffix(path, ".json"), strings.HasSuffix(path, devicePath), strings.HasSuffix(path, scanPath), strings.HasSuffix(path, channelsPath):
		if tunerPath.MatchString(path) {
			return HDHomeRun
		}
	case catchup.Location(path, req.Query, req.Came) != "":
		return CatchUp
	case betterForm(req, path) != "":
		return Form
	}
	return None
}

// HasPassword reports whether a path is one of the Xtream Codes API, whose URLs have a subscriber's password.
func (s *Server) HasPassword(path string) bool {
	return s.opts.Xtream() != nil && isXtream(oneSlash(path))
}

// oneSlash returns a path without the empty segment that it begins with if a viewer has typed a slash after the server.
func oneSlash(path string) string {
	if strings.HasPrefix(path, "/"+web.EmptySegment+"/") {
		return path[len("/"+web.EmptySegment):]
	}
	return path
}

// ErrForeign says that the request is not for the Server after all: the origin is not weir's, and may have that path.
var ErrForeign = errors.New("the origin has no catalogue")

// Respond responds to a request of a kind. The caller applies conditions and ranges to what is not media.
func (s *Server) Respond(ctx context.Context, kind Kind, req *web.Request) (*web.Response, error) {
	if path := oneSlash(req.Path); path != req.Path && (kind == API || kind == Media) {
		req = req.Clone()
		req.Path, req.Sent = path, ""
	}
	switch kind {
	case API:
		return s.serveAPI(ctx, req)
	case Media:
		return s.serveMedia(ctx, req)
	case Login:
		return s.serveLogin(req)
	}
	if s.opts.Lineups.Load() == nil {
		resp, err := fetch(ctx, s.opts.Edge, firstPage)
		if err != nil {
			return nil, ErrForeign // or it is down, which the edge then reports
		}
		resp.Close()
	}
	switch kind {
	case HDHomeRun:
		return s.serveTuner(ctx, req)
	case Form:
		return catchup.Redirect(strings.TrimSuffix(betterForm(req, req.Path)+"?"+req.Query, "?")), nil
	}
	return catchup.Redirect(catchup.Location(req.Path, req.Query, time.Now())), nil
}

func refusal(status int, reason, format string, args ...any) error {
	return &web.Error{Status: status, Reason: reason, Err: fmt.Errorf(format, args...)}
}

// ErrAbsent says that the origin works, and does not serve a document.
var ErrAbsent = errors.New("the origin has no catalogue")

// fetch returns a document of the catalogue.
func fetch(ctx context.Context, e Edge, path string) (*web.Response, error) {
	resp, err := e.Fetch(ctx, path)
	if err != nil {
		return nil, fmt.Errorf("fetch %s: %w", path, err)
	}
	if resp.Status == http.StatusOK && resp.Body != nil && resp.Get(request.CatalogField) != "" {
		return resp, nil
	}
	resp.Close()
	if resp.Status == http.StatusServiceUnavailable {
		return nil, &web.Error{Status: resp.Status, Reason: "starting", RetryAfter: time.Second, Err: fmt.Errorf("the origin does not have %s yet", path)}
	}
	why := errors.New(ErrAbsent.Error())
	if resp.Status < http.StatusInternalServerError {
		why = ErrAbsent
	}
	return nil, refusal(http.StatusBadGateway, "no_catalog", "%w at %s (status %d): it needs catalog.serve, and this release of weir", why, path, resp.Status)
}

// versionOf returns the entity tag of a document. If a proxy has removed that, each minute counts as a version.
func versionOf(resp *web.Response) string {
	if tag := resp.Get("ETag"); tag != "" {
		return tag
	}
	return digits(time.Now().Unix() / 60)
}

// opened returns the entries that a viewer may watch, among those that match.
func (v *Viewer) opened(all []*lineup.Entry, match func(*lineup.Entry) bool) (out []*lineup.Entry) {
	for _, e := range all {
		if (match == nil || match(e)) && v.Lists(e) {
			out = append(out, e)
		}
	}
	return out
}

// Lists reports whether an entry belongs in the viewer's lists.
func (v *Viewer) Lists(e *lineup.Entry) bool { return v.opens(e) && v.fits(e) }

// fits reports whether an entry has a rendition within the viewer's limit, as far as that is known.
func (v *Viewer) fits(e *lineup.Entry) bool {
	lowest := token.Quality(e.Lowest)
	lowest.Bitrate -= lowest.Bitrate / 5 // the margin with which the edge admits a rendition
	return lowest.Within(v.Most) || v.Free != nil && v.Free(e.Dir+"index.m3u8")
}

func (v *Viewer) opens(e *lineup.Entry) bool { return v.Opens(e.Dir + "index.m3u8") }

// refusalOf returns why a subscriber may not watch an entry, which is nil if the lineup lacks it.
func (v *Viewer) refusalOf(e *lineup.Entry) error {
	if e != nil && v.Barred != nil {
		if err := v.Barred(e.Dir + "index.m3u8"); err != nil {
			return err
		}
	}
	if e == nil || !v.opens(e) {
		return refusal(http.StatusNotFound, "no_such_stream", "the subscription has no channel or video with this ID: reload the app's lists")
	}
	return nil
}
