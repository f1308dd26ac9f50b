package edge

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache"
	"weir/edge/internal/access"
	"weir/edge/internal/cors"
	"weir/edge/internal/exchange"
	"weir/edge/internal/origins"
	"weir/edge/internal/request"
	"weir/internal/transport/web"
	"weir/token"
)

// A Route sends the requests for some hosts and paths to origins of their own. What it does not say is as in the
// [Options] of the edge, whose Origins are the default route.
type Route struct {
	Name         string   // unique; as Options.Node
	Hosts, Paths []string // see [routing.Rule]
	Origins      []Origin // the preferred one first

	// Source tells apart what routes of one name may serve. Edges share the objects of a route, and keep them over a
	// change, only while Name, Source, Strip and QueryAll are the same.
	Source string
	Strip  string // prefix of Paths that the origins do not get

	Tokens      *token.Source // nil: viewers need no token
	Subscribers bool          // those of Options may watch too
	NoXtream    bool          // the paths of Options.Xtream belong to the origins
	NoRenew     bool          // Options.RenewWith is not a key of Tokens
	TTL         time.Duration // lifetime of objects that state none; 0: as for the default route
	Override    bool          // TTL, also 0, replaces the lifetime that objects state

	QueryAll, HonourRequests bool     // as in Options
	CORSOrigins              []string // as in Options
	ProbePath                string   // as Options.Probe.Path

	Playlists *AwareOptions             // nil: playlists are not parsed
	MinRate   func(bitrate int64) int64 // as in Options, by the bytes a second of a rendition; nil: there is no minimum
}

// DefaultRoute is the name of the route of Options.Origins.
const DefaultRoute = "default"

// fixed returns r without what can change while it runs.
func (r Route) fixed() Route {
	r.Hosts, r.Paths, r.Origins, r.MinRate = nil, nil, nil, nil
	return r
}

// channelSuffix tells the channels of a route with hosts from those of another host with the same paths.
func (r *Route) channelSuffix() string {
	if len(r.Hosts) == 0 {
		return ""
	}
	return "@" + r.Name
}

// A routeSpec is what a route is built from.
type routeSpec struct {
	settings Route   // without what can change while the route runs; zero for the default route
	opts     Options // those of the edge, with the settings applied
	upstream exchange.Route
	suffix   string // of its channels' names, for viewer counts and hooks
	cache    request.Cache
	cors     *cors.Policy
	metrics  *prometheus.Registry // see [routeMetrics]

	// The default route has neither of these.
	origins       atomic.Pointer[[]Origin] // what opts.Origins returns
	defaultAccess *access.Control          // remembers the sessions of all routes
}

// defaultSpec describes the route of Options.Origins.
func defaultSpec(o Options) (_ *routeSpec, err error) {
	s := &routeSpec{opts: o, cache: o.Cache, metrics: prometheus.NewRegistry()}
	s.cors, err = cors.New(o.CORSOrigins, o.QueryAll, o.Log)
	return s, err
}

// namedSpec describes another route of the edge that has the options o.
func namedSpec(r Route, o Options, defaultAccess *access.Control) (_ *routeSpec, err error) {
	strip := strings.TrimSuffix(r.Strip, "/")
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %t", r.Source, strip, r.QueryAll))
	s := &routeSpec{settings: r.fixed(), suffix: r.channelSuffix(), metrics: prometheus.NewRegistry(),
		upstream: exchange.Route{ID: fmt.Sprintf("%s.%x", r.Name, sum[:6]), Strip: strip, TTL: r.TTL, Override: r.Override}}
	s.defaultAccess = defaultAccess
	o.LineupFile = "" // it has the default route's lineup
	o.Origins = func() []Origin { return *s.origins.Load() }
	o.Registerer = prometheus.WrapRegistererWith(prometheus.Labels{"route": r.Name}, s.metrics)
	o.Log = o.Log.With("route", r.Name)
	o.Tokens, o.QueryAll, o.HonourRequests, o.CORSOrigins, o.Probe.Path = r.Tokens, r.QueryAll, r.HonourRequests, r.CORSOrigins, r.ProbePath
	if !r.Subscribers {
		o.Subscribers = nil
	}
	if r.NoXtream {
		o.Xtream = nil
	}
	if r.NoRenew {
		o.RenewWith = nil
	}
	o.Aware, o.MinRate = nil, nil
	o.TooFar, o.CDNs = nil, nil // its origins may be elsewhere, and need not be weir
	judge := func(_ cache.Query, _ *web.Response, may web.Freshness) web.Freshness { return may }
	if r.Playlists != nil {
		p := *r.Playlists
		p.Registerer = o.Registerer
		o.Aware = NewAware(p)
		judge = o.Aware.Judge
		if r.MinRate != nil {
			o.MinRate = func(path string) int64 { return r.MinRate(o.Aware.Rate(path)) }
		}
	}
	if len(r.Hosts) > 0 || o.Aware == nil { // steering replaces the host, which would lead players to another route
		o.Steering, o.CurrentSteering, o.Redirects = nil, nil, nil
	}
	s.cache = request.RouteCache(o.Cache, s.upstream.ID, judge)
	s.origins.Store(&r.Origins)
	s.opts = o
	s.cors, err = cors.New(o.CORSOrigins, o.QueryAll, o.Log)
	return s, err
}

func (s *routeSpec) isDefault() bool { return s.settings.Name == "" }

// runsAs reports whether the route can go on as next.
func (s *routeSpec) runsAs(next Route) bool {
	return s.settings.Tokens == next.Tokens && s.suffix == next.channelSuffix() &&
		reflect.DeepEqual(s.settings, next.fixed())
}

// encrypted returns what keeps the clear media of a route's encrypted titles out of the cache.
func (s *routeSpec) encrypted() *origins.Encrypted {
	e := &origins.Encrypted{Purge: s.opts.Cache.Purge, Strip: s.upstream.Strip, Log: s.opts.Log}
	if s.opts.CacheDir != "" {
		e.File = filepath.Join(s.opts.CacheDir, strings.TrimSuffix("ENCRYPTED."+s.upstream.ID, "."))
	}
	return e
}

// rightsFile returns the file that keeps the rights of a route's titles over a restart, or "".
func (s *routeSpec) rightsFile() string {
	file := s.opts.RightsFile
	if file == "" && s.opts.CacheDir != "" { // the disk serves titles while no origin responds
		file = filepath.Join(s.opts.CacheDir, "RIGHTS")
	}
	if file == "" || s.upstream.ID == "" {
		return file
	}
	return file + "." + s.upstream.ID
}

// codeKeyFile returns the file that keeps the key for watermarks beside the rights, or "".
func (s *routeSpec) codeKeyFile() string {
	if file := s.rightsFile(); file != "" {
		return file + "-watermark.key"
	}
	return ""
}

// watched returns the hours of the titles of this route.
func (s *routeSpec) watched() (map[string]float64, error) {
	if s.opts.Watched == nil {
		return nil, nil
	}
	all, err := s.opts.Watched()
	own := make(map[string]float64, len(all))
	for name, hours := range all {
		if name, ok := strings.CutSuffix(name, s.suffix); ok {
			own[name] = hours
		}
	}
	return own, err
}
