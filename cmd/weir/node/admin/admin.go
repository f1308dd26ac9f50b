// Package admin is the operator's HTTP listener: metrics, readiness, reload,
// the page of docs/page.md, debug pages, and the API of docs/api.md.
//
// It promises that requests which change something need the admin token, also on
// this machine, that other machines read only metrics and health without it, and
// that no web page in a browser can use it under a name of its own.
//
// The page is plain JavaScript modules in the directory page, served as written; its libraries are
// pinned in the directory npm. Its Content-Security-Policy allows only this listener's scripts, styles
// and requests, forbids frames around it, and by Trusted Types keeps strings from becoming markup. It
// keeps the token in session storage, and sends it only in Authorization.
// TestTheOperatorsPageInChromium in bench/tier/e2e drives it.
package admin

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"weir/internal/api"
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

	Log *slog.Logger // nil: discard
}

// A Server is what the admin listener serves.
type Server struct {
	http *http.Server
	log  *slog.Logger
}

// New returns a server that is ready to serve.
func New(o Options) *Server {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	a := &Server{log: o.Log}
	a.http = &http.Server{
		Handler:           a.handler(&o),
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
		ErrorLog:          log.New(debugWriter{a.log}, "", 0),
	}
	return a
}

// Serve accepts connections until Shutdown.
func (a *Server) Serve(ln net.Listener) error { return a.http.Serve(ln) }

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
	g := &guard{access: o.Access}
	mux.Handle("GET /metrics", promhttp.HandlerFor(o.Metrics, promhttp.HandlerOpts{ErrorLog: log.New(debugWriter{a.log}, "", 0)}))
	mux.HandleFunc("GET /-/healthy", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "healthy") })
	mux.HandleFunc("GET /-/ready", func(w http.ResponseWriter, _ *http.Request) {
		s := o.Status()
		code := http.StatusOK
		if len(s.Reasons) > 0 {
			code = http.StatusServiceUnavailable
		}
		writeJSON(w, code, s)
	})
	mux.Handle("POST /-/reload", g.changing(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		done, err := o.Reload()
		if err != nil {
			http.Error(w, "nothing changed:\n"+err.Error(), http.StatusBadRequest)
			return
		}
		writeJSON(w, http.StatusOK, done)
	})))
	for name, f := range o.Debug {
		mux.Handle("GET /debug/"+name, g.reading(negotiated(htmlPages()[name], f)))
	}
	mux.Handle("GET /debug/config", g.reading(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/yaml; charset=utf-8")
		_, _ = w.Write(o.Config())
	})))
	mux.Handle("GET /debug/pprof/", g.reading(http.HandlerFunc(pprof.Index)))
	mux.Handle("GET /debug/pprof/cmdline", g.reading(http.HandlerFunc(pprof.Cmdline)))
	mux.Handle("GET /debug/pprof/profile", g.reading(http.HandlerFunc(pprof.Profile)))
	mux.Handle("GET /debug/pprof/symbol", g.reading(http.HandlerFunc(pprof.Symbol)))
	mux.Handle("GET /debug/pprof/trace", g.reading(http.HandlerFunc(pprof.Trace)))
	if o.API != nil {
		mux.Handle("/api/", apiHandler(o.API, g, a.log))
	}
	if o.Tokens != nil {
		mux.HandleFunc(api.TokensPath, serveTokens(o.Tokens))
		mux.HandleFunc("GET "+api.KeySetPath, serveKeySet(o.Tokens))
	}
	handlePage(mux, o, g)
	mux.HandleFunc("GET /debug/{$}", serveIndex(o))
	return cutOffStalled(maxStall, g.checkHost(mux))
}

// serveIndex lists what can be read.
func serveIndex(o *Options) http.HandlerFunc {
	text := strings.Join(paths(o), "\n") + "\n"
	return func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, text) }
}

func paths(o *Options) []string {
	lines := []string{"/metrics", "/-/healthy", "/-/ready", "/-/reload (POST, admin token)", "/debug/config", "/debug/pprof/"}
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
