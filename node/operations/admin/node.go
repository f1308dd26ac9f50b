package admin

import (
	"cmp"
	"errors"
	"log"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"weir/internal/protocol/api"
)

// A Part is what a node is beside its routes: an origin, an edge or an encoder.
type Part struct {
	Name    string   // as api.Node.Parts has it
	Node    string   // tells it from other nodes in the list of changes
	Changes *Changes // where its changes are noted; nil: nowhere
	// Describe adds the part's URLs and settings. host is the name for listeners that have none of their own.
	Describe func(n *api.Node, host string)
}

// parts returns the options of the parts that a request is about.
func (a *Server) parts(r *http.Request) []*Options {
	switch {
	case a.o.Origin == nil:
		return []*Options{&a.o}
	case isPassedOn(r):
		return []*Options{a.o.Origin}
	}
	return []*Options{&a.o, a.o.Origin}
}

// nodeRoutes returns the API that every node has.
func (a *Server) nodeRoutes() []Route {
	metrics := promhttp.HandlerFor(a.o.Metrics, promhttp.HandlerOpts{ErrorLog: log.New(debugWriter{a.log}, "", 0)})
	return []Route{
		{"getOpenAPI", openAPI},
		{"getNode", a.describe},
		{"listMachines", a.listMachines},
		{"getHeadroom", a.getHeadroom},
		{"listChanges", a.listChanges},
		{"getHealthy", healthy},
		{"getReady", a.ready},
		{"getMetrics", byHandler(metrics)},
		{"reload", a.reload},
	}
}

func openAPI(*http.Request) (int, any, error) {
	return http.StatusOK, document{"application/json", "no-cache", []byte(api.OpenAPI)}, nil
}

func healthy(*http.Request) (int, any, error) { return http.StatusOK, plainText("healthy\n"), nil }

// status returns how the node is. Its parts report problems, and the warnings are the texts of those.
func (a *Server) status() Status {
	s := a.o.Status()
	s.Warnings = s.Problems.Texts()
	return s
}

func (a *Server) ready(*http.Request) (int, any, error) {
	s := a.status()
	if len(s.Reasons) > 0 && !s.Needed {
		return http.StatusServiceUnavailable, s, nil
	}
	return http.StatusOK, s, nil
}

func (a *Server) reload(r *http.Request) (int, any, error) {
	a.o.Watch.checking.Lock() // or its loop could be the first to notice
	defer a.o.Watch.checking.Unlock()
	done, err := a.o.Reload()
	if err != nil {
		return 0, nil, loggedError{api.BadRequest("nothing changed:\n%w", err)}
	}
	if applied, ok := done.(api.Reload); ok {
		applied.Issued = a.listEndedTokens(r.Context())
		done = applied
	}
	return http.StatusOK, done, nil
}

func (a *Server) describe(r *http.Request) (int, any, error) {
	if r.Header.Get("Authorization") != "" { // the client wants to know whose token it has
		if refused := a.guard.needToken(r); refused != nil {
			return 0, nil, a.guard.asError(refused.status, refused.reason(), refused.text)
		}
	}
	n := api.Node{Name: a.o.Page.Name, Version: a.o.Page.Version, Status: a.status(), Parts: []string{}, Caller: a.guard.caller(r).Caller,
		Login: len(a.guard.access().tokens()) > 0, LinksError: "only edges make links: open the page of an edge that has this node in its admin.origins"}
	for _, o := range a.parts(r) {
		if p := o.Part; p.Describe != nil {
			p.Describe(&n, cmp.Or(hostOf(n.URLs.Viewers), hostOf("//"+r.Host)))
			n.Parts = append(n.Parts, p.Name)
		}
		n.Fleet = n.Fleet || slices.ContainsFunc(o.API, func(route Route) bool { return route.id == "getFleet" })
	}
	if a.passesOn(r) {
		a.describeOrigin(r, &n)
	}
	slices.Reverse(n.Parts) // the origin first
	return http.StatusOK, n, nil
}

// describeOrigin adds the origin to which this edge passes requests on.
func (a *Server) describeOrigin(r *http.Request, n *api.Node) {
	n.Parts = append(n.Parts, api.PartOrigin)
	var there api.Node
	origin, err := a.origins.get(r, api.NodePath, &there)
	if err == nil && !there.Has(api.PartOrigin) {
		err = errors.New(origin + " is not the admin listener of an origin (admin.origins)")
	}
	n.Origin = origin
	if err != nil {
		n.OriginError = err.Error()
		return
	}
	n.Fleet = there.Fleet
	if there.Has(api.PartOrigin) && !there.Fleet && there.Status.Peer == nil {
		for _, other := range a.origins.config().URLs {
			other = strings.TrimRight(other, "/")
			if other != origin {
				n.Unreached = append(n.Unreached, other)
			}
		}
	}
	there.URLs.Viewers = n.URLs.Viewers
	n.URLs = there.URLs
	for _, text := range []*string{&n.URLs.RTMP, &n.URLs.RTMPS, &n.URLs.SRT, &n.URLs.HTTP} {
		// An origin on this machine knows only the name by which the edge reaches it.
		if u, err := url.Parse(*text); err == nil && isLoopbackName(u.Hostname()) {
			u.Host = net.JoinHostPort(hostOf(n.URLs.Viewers), u.Port())
			*text = u.String()
		}
	}
}

// hostOf returns the host name of a URL; "": it has none.
func hostOf(text string) string {
	u, err := url.Parse(text)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

func isLoopbackName(host string) bool {
	a, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && a.IsLoopback()
}
