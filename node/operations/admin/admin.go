// Package admin is the operator's HTTP listener: metrics, readiness, reload,
// the page of docs/reference/operators-page.md, debug pages, and the API of docs/reference/api.md.
//
// It serves only the operations of the table in package api, each by the rules that it has there. So it promises that
// a change needs an admin token that is not read-only, and is noted under the token's name. Without a token
// or the local credential, even this machine gets only the login page, health, metrics and public documents. No web page
// in a browser can use the listener under a name of its own.
// It reads no cookie. docs/reference/admin-access.md describes tokens, logins and TLS.
//
// The page is in ui. Its Content-Security-Policy allows only this listener's scripts, styles
// and requests, forbids frames around it, and by Trusted Types keeps strings from becoming markup.
package admin

import (
	"cmp"
	"context"
	"crypto/tls"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/cluster"
	"weir/internal/base/loadcache"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/internal/control/logouts"
	"weir/node/internal/control/operators"
)

// Options configures an admin server. Access, Metrics, Config, Status and Reload must be given.
type Options struct {
	Access  func() Access // in force, at each request
	Metrics prometheus.Gatherer
	Config  func() []byte       // the config in force as YAML, secrets masked
	Status  func() Status       // for /-/ready
	Reload  func() (any, error) // what it returns is shown as JSON

	Debug  map[string]func() any // shown as JSON by the operation debug/NAME
	API    []Route               // below /api/; nil: none
	Tokens TokenSigner           // nil: tokens cannot be signed here
	Page   Page                  // what the operator's page shows beside the API

	// Closed requires a token of other machines for the metrics. It also hides the paths
	// of inputs from clients on this machine that show no token, whatever Access.TrustLocal says.
	Closed bool

	// Credential lets a client on this machine read as under Access.TrustLocal. Package localauth hands it out. "": there is none.
	Credential string

	// Accounts are the operators who have a password; nil: those of Origins, if the node is an edge.
	Accounts operators.Checker

	Watch       *TokenWatch // nil: one without a file
	LogoutsFile string      // keeps the logins that have logged out; "": a restart forgets them
	Removals    *Removals   // of titles, for the edges to revoke their links; nil: the node is no origin

	// Links returns the nodes that share logouts with this one, beside Origins, as in [logouts.Options]; nil: none does.
	Links     func(all bool) map[string]logouts.Link
	FindLinks func(context.Context) // as there

	Part    Part
	Origin  *Options              // of an origin in the same node as this edge: its API and Part count; nil: there is none
	Origins func() Origins        // in force; nil: the node is no edge
	Peers   func() []cluster.Peer // the other edges; nil: the node is no edge
	Linking *Linking              // nil: the node is no edge

	Machine    func() api.Machine            // this node's ID, name and use; nil: not known
	OtherNodes func() map[string]web.Handler // of its fleet or pair, which serve PeerMachinePath; nil: none
	// Survey returns the machines beyond those and Peers; nil: none.
	Survey func(context.Context) []api.Machine
	// Edge returns the limits in this node's report; nil: the node is no edge.
	Edge func() *api.MachineEdge
	// OriginsHeadroom has an origin respond to getHeadroom, for a node that has no origin's API; nil: none can.
	OriginsHeadroom func(context.Context, url.Values) (api.Headroom, error)

	TLS        func() *tls.Config    // for the next connection, or nil for none; nil: never
	Site       func() string         // the URL by which other machines reach the listener with TLS, or ""; nil: there is none
	Address    func() string         // as Site, but with an IP address and with or without TLS
	OpenFiles  int                   // how many the process may have, of which connections get a share; 0: not known
	Log        *slog.Logger          // nil: discard
	Registerer prometheus.Registerer // nil: no metrics

	Interruptions

	// Observe is for tests. It receives the methods and paths of the node's routes, and wraps all that the listener serves.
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
	routes  []Route     // that the node serves itself

	outcomes *loadcache.Cache // of changes that their clients may repeat
	cutOff   chan struct{}    // is closed when requests have had their time to end
	cut      func()           // closes it
}

// New returns a server that is ready to serve.
func New(o Options) *Server {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	o.Watch = cmp.Or(o.Watch, NewTokenWatch(""))
	g := &guard{access: o.Access, metrics: newMetrics(o.Registerer), closed: o.Closed, credential: o.Credential, restricted: o.Page.Restricted}
	a := &Server{o: o, log: o.Log, guard: g, logins: &logins{guard: g, site: o.Site, address: o.Address}}
	ended := logouts.Options{File: o.LogoutsFile, Former: g.loginsOf, FindLinks: o.FindLinks, Log: o.Log}
	if o.Links != nil {
		ended.Links = a.links
	}
	g.logouts = logouts.Open(ended)
	a.outcomes, a.cutOff = newOutcomes(), make(chan struct{})
	a.cut = sync.OnceFunc(func() { close(a.cutOff) })
	if o.Origins != nil {
		a.origins = &originsAPI{config: o.Origins, guard: g}
	}
	if o.Accounts != nil {
		g.accounts = o.Accounts
	} else if a.origins != nil {
		g.accounts = operators.NewCopy(originAccounts{a.origins}, a.log)
	}
	a.routes = a.allRoutes()
	h := a.handler()
	if o.Observe != nil {
		var all []string
		for _, route := range a.routes {
			all = append(all, route.op().Route)
		}
		h = o.Observe(all, h)
	}
	a.http = &http.Server{
		Handler:           h,
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       10 * time.Second,
		IdleTimeout:       time.Minute,
		MaxHeaderBytes:    16 << 10,
		ConnState:         a.connectionLimit(o.OpenFiles).Track,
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

// Logouts returns the logins that have ended. The caller runs it.
func (a *Server) Logouts() *logouts.Keeper { return a.guard.logouts }

// allRoutes returns all that the node serves itself.
func (a *Server) allRoutes() []Route {
	own := slices.Concat(a.o.API, a.nodeRoutes(), a.logins.routes(), logoutRoutes(a.guard.logouts), a.debugRoutes(), a.pageRoutes())
	if a.o.Linking != nil {
		links := linkAPI{a.o.Linking, &a.o, a.guard}
		own = slices.Concat(own, links.routes(), revocationAPI{links}.routes(), blockAPI{a.o.Linking}.routes())
	}
	if a.o.Tokens != nil {
		own = append(own, tokenRoutes(a.o.Tokens)...)
	}
	if a.origins != nil {
		own = append(own, a.origins.routes()...)
	}
	all := a.noted(&a.o.Part, own)
	if o := a.o.Origin; o != nil {
		all = append(a.noted(&o.Part, o.API), all...)
	}
	return a.interruptible(appliedOnce(a.outcomes, a.withKnownSubjects(a.withLinksEnded(a.withIssued(all)))))
}

// Shutdown waits for a second at most: a profile or a scrape may be cut off.
func (a *Server) Shutdown(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // the other parts may have used up ctx
	defer cancel()
	defer time.AfterFunc(endGrace, a.cut).Stop()
	if err := a.http.Shutdown(ctx); err != nil {
		return a.http.Close()
	}
	return nil
}

func (a *Server) handler() http.Handler {
	mux := apiHandler(a.routes, a.guard, a.log)
	mux.Handle("/api/v1/", a.passOnOr(noSuchPath(a.routes)))
	return cutOffStalled(maxStall, a.guard.checkHost(mux))
}

// debugWriter logs what net/http says of single connections.
type debugWriter struct{ log *slog.Logger }

func (w debugWriter) Write(p []byte) (int, error) {
	w.log.Debug("admin listener", "error", strings.TrimSpace(string(p)))
	return len(p), nil
}
