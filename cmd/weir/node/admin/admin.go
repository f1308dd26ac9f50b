// Package admin is the operator's HTTP listener: metrics, readiness, reload,
// the page of docs/page.md, debug pages, and the API of docs/api.md.
//
// It promises that requests which change something need an admin token that is not read-only, also on
// this machine, that each such request is noted under the token's name, that other machines read only
// metrics and health without a token, and that no web page in a browser can use it under a name of its own.
// It reads no cookie. docs/admin.md describes tokens, logins and TLS.
//
// The page is in cmd/weir/pages. Its Content-Security-Policy allows only this listener's scripts, styles
// and requests, forbids frames around it, and by Trusted Types keeps strings from becoming markup.
package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"weir/edge/cluster"
	"weir/internal/api"
	"weir/internal/web"
)

// Options configures an admin server. Access, Metrics, Config, Status and Reload must be given.
type Options struct {
	Access  func() Access // in force, at each request
	Metrics prometheus.Gatherer
	Config  func() []byte       // the config in force as YAML, secrets masked
	Status  func() Status       // for /-/ready
	Reload  func() (any, error) // what it returns is shown as JSON

	Debug  map[string]func() any // shown as JSON at /debug/{name}
	API    []Route               // below /api/; nil: none
	Tokens TokenSigner           // nil: tokens cannot be signed here
	Page   Page                  // what the operator's page shows beside the API

	// Closed requires a token of other machines for the metrics, and for more than the state at /-/ready. It also hides
	// the paths of inputs from clients on this machine that show no token, as from read-only tokens.
	Closed bool

	Part    Part
	Origin  *Options              // of an origin in the same node as this edge: its API and Part count; nil: there is none
	Origins func() Origins        // in force; nil: the node is no edge
	Peers   func() []cluster.Peer // the other edges; nil: the node is no edge
	Linking *Linking              // nil: the node is no edge

	Machine    func() api.Machine            // this node's ID, name and use; nil: not known
	OtherNodes func() map[string]web.Handler // of its fleet or pair, which serve PeerMachinePath; nil: none

	TLS        func() *tls.Config    // for the next connection, or nil for none; nil: never
	Site       func() string         // the URL by which other machines reach the listener with TLS, or ""; nil: there is none
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics

	// Observe is for tests. It receives the methods and paths of API, and wraps all that the listener serves.
	Observe func(routes []string, h http.Handler) http.Handler
}

// A Server is what the admin listener serves.
type Server struct {
	o       Options
	http    *http.Server
	log     *slog.Logger
	guard   *guard
	logins  *logins
	origins *originsAPI // nil: the node is no edge
}

// New returns a server that is ready to serve.
func New(o Options) *Server {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	g := &guard{access: o.Access, metrics: newMetrics(o.Registerer), closed: o.Closed}
	a := &Server{o: o, log: o.Log, guard: g, logins: &logins{guard: g, site: o.Site}}
	if o.Origins != nil {
		a.origins = &originsAPI{config: o.Origins, guard: g}
	}
	o.API = a.routes()
	h := a.handler(&o)
	if o.Observe != nil {
		var all []string
		for _, route := range o.API {
			for method := range route.calls {
				all = append(all, method+" "+route.path)
			}
		}
		h = o.Observe(all, h)
	}
	a.http = &http.Server{
		Handler:           h,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          log.New(debugWriter{a.log}, "", 0),
	}
	return a
}

// Serve accepts connections until Shutdown.
func (a *Server) Serve(ln net.Listener) error {
	if a.o.TLS != nil {
		ln = tlsListener{ln, a.o.TLS}
	}
	return a.http.Serve(ln)
}

// routes returns all of the API that the node serves itself.
func (a *Server) routes() []Route {
	own := a.o.API
	if a.o.Linking != nil {
		links := linkAPI{a.o.Linking, &a.o, a.guard}
		own = slices.Concat(own, links.routes(), revocationAPI{links}.routes())
	}
	all := slices.Concat(a.noted(&a.o.Part, own), a.logins.routes(), []Route{
		{api.NodePath, map[string]Call{http.MethodGet: a.describe}},
		{api.MachinesPath, map[string]Call{http.MethodGet: a.listMachines}},
		{api.ChangesPath, map[string]Call{http.MethodGet: a.listChanges}},
	})
	if a.origins != nil { // each origin notes these changes
		all = append(all, a.origins.routes()...)
	}
	if o := a.o.Origin; o != nil {
		all = append(a.noted(&o.Part, o.API), all...)
	}
	return all
}

// Shutdown waits for a second at most: a profile or a scrape may be cut off.
func (a *Server) Shutdown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := a.http.Shutdown(ctx); err != nil {
		return a.http.Close()
	}
	return nil
}

func (a *Server) handler(o *Options) http.Handler {
	mux := http.NewServeMux()
	g := a.guard
	mux.Handle("GET /metrics", guarded(g.mayMonitor, promhttp.HandlerFor(o.Metrics, promhttp.HandlerOpts{ErrorLog: log.New(debugWriter{a.log}, "", 0)})))
	mux.HandleFunc("GET "+api.OpenAPIPath, serveOpenAPI)
	mux.HandleFunc("GET /-/healthy", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "healthy") })
	mux.HandleFunc("GET /-/ready", a.serveReady)
	mux.Handle("POST /-/reload", g.changing(http.HandlerFunc(a.reload)))
	for name, f := range o.Debug {
		mux.Handle("GET /debug/"+name, g.reading(negotiated(htmlPages()[name], f)))
	}
	mux.Handle("GET /debug/config", g.reading(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text := o.Config()
		if g.isReader(r) {
			text = withoutPaths(text)
		}
		w.Header().Set("Content-Type", "application/yaml; charset=utf-8")
		_, _ = w.Write(text)
	})))
	mux.Handle("GET /debug/pprof/", g.reading(http.HandlerFunc(pprof.Index)))
	mux.Handle("GET /debug/pprof/cmdline", g.reading(http.HandlerFunc(g.serveCommandLine)))
	mux.Handle("GET /debug/pprof/profile", g.reading(http.HandlerFunc(pprof.Profile)))
	mux.Handle("GET /debug/pprof/symbol", g.reading(http.HandlerFunc(pprof.Symbol)))
	mux.Handle("GET /debug/pprof/trace", g.reading(http.HandlerFunc(pprof.Trace)))
	calls := apiHandler(o.API, g, a.log)
	calls.Handle("/api/v1/", a.passOnOr(noSuchPath(o.API)))
	mux.Handle("/api/", calls)
	if o.Tokens != nil {
		mux.HandleFunc(api.TokensPath, serveTokens(o.Tokens))
		mux.HandleFunc("GET "+api.KeySetPath, serveKeySet(o.Tokens))
	}
	handlePage(mux, o, g)
	mux.HandleFunc("GET /debug/{$}", serveIndex(o))
	return cutOffStalled(maxStall, g.checkHost(mux))
}

func (a *Server) serveReady(w http.ResponseWriter, r *http.Request) {
	s, code, brief := a.o.Status(), http.StatusOK, Status{}
	if len(s.Reasons) > 0 {
		code, brief.Reasons = http.StatusServiceUnavailable, []string{"an admin token shows why"}
	}
	if brief.State = s.State; a.guard.mayMonitor(r) != nil {
		s = brief
	}
	writeJSON(w, code, s)
}

func (a *Server) reload(w http.ResponseWriter, r *http.Request) {
	by, status := a.guard.caller(r), http.StatusOK // the reload may withdraw the token
	done, err := a.o.Reload()
	if err != nil {
		status, err = http.StatusBadRequest, api.Errorf(http.StatusBadRequest, "bad_request", "nothing changed:\n%w", err)
	}
	logChange(a.log, by, r, status, nil) // the reload has logged its error
	if a.note(&a.o.Part, by, actionOf(r.Pattern, nil), "", status, err); err != nil {
		http.Error(w, err.Error(), status)
		return
	}
	writeJSON(w, status, done)
}

// serveCommandLine leaves the arguments out for readers, since a flag may have a password in it.
func (g *guard) serveCommandLine(w http.ResponseWriter, r *http.Request) {
	if g.mayChange(r) == nil {
		pprof.Cmdline(w, r)
	} else {
		fmt.Fprint(w, os.Args[0])
	}
}

// serveOpenAPI needs no token: the document is the same for all nodes of a release.
func serveOpenAPI(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-cache")
	if quality(r.Header.Get("Accept-Encoding"), "gzip") > 0 {
		w = &gzipWriter{ResponseWriter: w}
	}
	w.WriteHeader(http.StatusOK)
	_, _ = w.Write([]byte(api.OpenAPI))
}

// serveIndex lists what can be read.
func serveIndex(o *Options) http.HandlerFunc {
	text := strings.Join(paths(o), "\n") + "\n"
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }
}

func paths(o *Options) []string {
	lines := []string{"/metrics", "/-/healthy", "/-/ready", "/-/reload (POST, admin token)", "/debug/config", "/debug/pprof/", api.OpenAPIPath}
	for name := range o.Debug {
		lines = append(lines, "/debug/"+name)
	}
	for _, route := range o.API {
		if route.calls[http.MethodGet] != nil && !strings.Contains(route.path, "{") {
			lines = append(lines, route.path)
		}
	}
	if o.Tokens != nil {
		lines = append(lines, api.KeySetPath)
	}
	slices.Sort(lines)
	return lines
}

// debugWriter logs what net/http says of single connections.
type debugWriter struct{ log *slog.Logger }

func (w debugWriter) Write(p []byte) (int, error) {
	w.log.Debug("admin listener", "error", strings.TrimSpace(string(p)))
	return len(p), nil
}
