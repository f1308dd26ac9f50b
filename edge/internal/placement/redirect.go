package placement

import (
	"cmp"
	"context"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"weir/edge/audience"
	"weir/edge/internal/access"
	"weir/edge/internal/cors"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/protocol/threshold"
	"weir/internal/transport/web"
	"weir/token"
)

const (
	// maxHops is how often a viewer is handed on at most. Players follow only a few redirects. The app claims so
	// many hops in order to stay at its edge.
	maxHops = 3
	// hadRoom stands in [access.ViaParameter] for an edge that may get the viewer back if the next one is full.
	hadRoom = "0"
)

// Why a viewer stays, in the metric, beside the reasons of package steering.
const (
	keptByPage    = "cors"
	keptByNetwork = "unreachable"
)

// A redirector hands starting players to other edges.
type redirector struct {
	table     func() *reach.Table // returns nil while the edge is alone
	queryAll  bool
	access    *access.Control
	steerer   *steerer
	offloader *offloader
	overflow  *overflow
	reply     Responder
	cors      *cors.Policy
	metrics   *metrics
}

// redirect returns the response that sends a viewer to another edge; nil: they stay. It may wait a moment for DNS.
func (r *redirector) redirect(ctx context.Context, req *web.Request, q *Decision) *web.Response {
	location, why := r.place(ctx, req, q)
	r.metrics.redirects.WithLabelValues(why).Inc()
	r.overflow.note(why != keptByNetwork && why != keptByPage)
	if location == "" {
		return nil
	}
	resp := web.NewResponse(http.StatusFound, nil, "Location", location, "Cache-Control", "private, no-store")
	return r.reply.Direct(req, q.Class, resp)
}

// place returns the URL at which a viewer should start, and why; "": here.
func (r *redirector) place(ctx context.Context, req *web.Request, q *Decision) (location, why string) {
	table := r.table()
	via, query := access.CutVia(req.Query)
	visited := strings.FieldsFunc(via, func(c rune) bool { return c == '-' })
	refused := r.access.WouldRefuse(req, &q.Request)
	// A page that steering has just moved here reloads its MPD, which looks like a start.
	isSteered := q.IsMPD() && r.steerer.opts() != nil && req.Header.Has("Origin")
	if len(visited) >= maxHops || isSteered && !refused {
		return "", steering.Stays.String()
	}
	self := table.Now()
	self.Used = steering.Announced(self.Used, refused)
	draw := func(autoscaled, lastResort bool) (*steering.Edge, string) {
		others, why := r.reachable(ctx, req, q, table, lastResort)
		if len(others) == 0 {
			return nil, why
		}
		others = slices.DeleteFunc(others, func(e steering.Edge) bool {
			return e.Autoscaled != autoscaled || len(visited) > 0 && slices.Contains(visited, markOf(e.Name))
		})
		to, reason := table.Verdicts.Redirect(&self, others, r.viewer(req, q, table), len(visited) > 0)
		return to, reason.String()
	}
	to, why := draw(false, false)
	if to == nil && refused {
		to, why = draw(false, true)
	}
	if to == nil && r.mayDependOnAutoscaled(req, q, table, refused) {
		to, why = draw(true, false)
		if to == nil && refused {
			to, why = draw(true, true)
		}
	}
	if to == nil {
		return "", why
	}
	mark := hadRoom
	if refused || self.Closed {
		mark = markOf(self.Name)
	}
	path, query := r.withCredentials(req, q, table, query)
	return to.Host + path + "?" + withParameter(query, access.ViaParameter, strings.Join(append(visited, mark), "-")), why
}

// mayDependOnAutoscaled reports whether a viewer whom no lasting edge takes may be handed to an autoscaled one, and end with it.
func (r *redirector) mayDependOnAutoscaled(req *web.Request, q *Decision, table *reach.Table, refused bool) bool {
	switch {
	case !slices.ContainsFunc(table.Others, func(e reach.Target) bool { return e.Autoscaled }):
		return false
	case table.Self.Autoscaled:
		return true
	case refused:
		return !r.access.AdmitsOffloaded(req, &q.Request)
	}
	// With all other viewers moved, the edge would go on admitting endless MPEG-TS only by lowering everybody's quality.
	return q.isProgressive() && table.Now().Used >= 100*threshold.CDNUrgent && !r.offloader.cdns.HasRoom(q.Time())
}

// withCredentials returns the path and the query for another host. They have the token if players would not send it there,
// and what a page needs for CORS.
func (r *redirector) withCredentials(req *web.Request, q *Decision, table *reach.Table, query string) (_, _ string) {
	site, _ := r.access.Site(req, &q.Request) // without one, no edge is reachable
	switch r.modeOf(req, q, site) {
	case withCORSMark:
		return web.EscapePath(q.MarkedPrefix()) + cmp.Or(q.RawPath, web.EscapePath(q.Path)), query
	case withSignedOrigin:
		page := reach.Page{Client: q.Grant.Client(), Path: req.Path, Origin: req.Header.Get("Origin")}
		query = strings.TrimSuffix(signedOriginPrefix+table.Secrets.SignOrigin(page, q.Time())+"&"+query, "&")
	}
	if q.Grant.Claims != nil && (q.Carrier == token.Authorization || q.Carrier == token.Cookie) {
		query = withParameter(query, token.QueryName, q.Token)
	}
	return cmp.Or(req.Sent, web.EscapePath(req.Path)), query
}

// reachable returns the other edges at which a viewer could play, or else why there are none. As a last resort it includes
// those at which they probably could.
func (r *redirector) reachable(
	ctx context.Context, req *web.Request, q *Decision, table *reach.Table, lastResort bool,
) (_ []steering.Edge, why string) {
	site, err := r.access.Site(req, &q.Request)
	if err != nil {
		return nil, keptByNetwork
	}
	m := r.modeOf(req, q, site)
	signsOrigin := m == withSignedOrigin
	isBound := signsOrigin || q.Grant.Claims != nil && q.Grant.Claims.Networks != nil
	arrival := reach.Arrival{Site: site, Client: q.Grant.Client(), TLS: req.TLS, Forwarded: r.access.IsForwarded(req), Bound: isBound}
	if m == neverRedirect || m != plainRedirect && !lastResort || signsOrigin && table.Secrets[0] == "" {
		table.AwaitWay(ctx, arrival) // their segments may still move, and their first playlist must not list others than the next
		return nil, keptByPage
	}
	edges := table.For(ctx, arrival, lastResort)
	if q.ThisHostOnly {
		edges = slices.DeleteFunc(edges, func(e steering.Edge) bool { return !q.IsSignedFor(e.Host) })
	}
	return edges, keptByNetwork
}

// viewer draws anew for each start, so that a second attempt can end at another edge, and viewers who share a link spread.
// A request that a player repeats leads to the same edge each time.
func (r *redirector) viewer(req *web.Request, q *Decision, table *reach.Table) steering.Viewer {
	client := q.Grant.Client()
	v := steering.Viewer{Key: rand.Uint64(), Zone: table.ZoneOf(client), Network: audience.NetworkOf(client)}
	if r.access.IsRepeated(req, &q.Request) {
		v.Key = r.steerer.viewerKey(req, q)
	}
	return v
}

// LeadsToAnotherEdge reports whether a redirect is a redirector's.
func LeadsToAnotherEdge(resp *web.Response) bool {
	return strings.Contains(resp.Get("Location"), access.ViaParameter+"=")
}

// markOf returns what stands for an edge in [access.ViaParameter].
func markOf(edge string) string { return strconv.FormatUint(xxhash.Sum64String(edge)>>36+1, 36) }

func withParameter(query, name, value string) string {
	if query != "" {
		query += "&"
	}
	return query + name + "=" + url.QueryEscape(value)
}
