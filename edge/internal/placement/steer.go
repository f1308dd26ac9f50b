package placement

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"weir/cache"
	"weir/edge/audience"
	"weir/edge/internal/access"
	"weir/edge/internal/personal"
	"weir/edge/reach"
	"weir/edge/steering"
	"weir/internal/format/dash"
	"weir/internal/transport/web"
	"weir/token"
)

// A Steering configures content steering, for HLS (HLSbis 7) and DASH (ETSI TS 103 998).
type Steering struct {
	TTL    time.Duration          // how often players reload the steering manifest; at least a second
	Scheme string                 // of the URLs by which players reach the edges: "http" or "https"
	Edges  func() []steering.Edge // all edges that players can reach by a host name of their own, including this one

	// Verdicts returns which edges serve which networks badly. nil: viewers are steered by load alone.
	Verdicts func() steering.Verdicts
}

const (
	// SteeringName is the name of the steering manifest. It is beside each multivariant playlist, so
	// that a token for the one is valid for the other, and a token in the path is inherited.
	SteeringName = "weir-steering.json"

	// EntryPathway is the pathway ID of the host from which a player got the multivariant playlist. All
	// edges use the same ID, so that the playlist is the same everywhere. No edge can have this name.
	EntryPathway = "_entry"

	// viaParameter is a query parameter of the manifest's URI. It names the edge that the entry pathway
	// leads to, or viaNone if several edges share that host name. A player that sends it has been
	// assigned to an edge before.
	viaParameter = "via"
	viaNone      = "-"

	// leftParameter names the edge that a player was told to leave because of stalls, until it is back.
	leftParameter = "left"

	maxPathways = 4 // in a manifest; players use the first one, and the others if that fails
)

// ReasonUnsteered is the reason code for requests of a steering manifest while steering is off.
const ReasonUnsteered = "unsteered"

var errUnsteered = &web.Error{Status: http.StatusGone, Reason: ReasonUnsteered,
	Err: errors.New("content steering is off at this edge (steering.public)")}

// A manifest is a steering manifest (HLSbis 7.1).
type manifest struct {
	Version  int       `json:"VERSION"`
	TTL      int       `json:"TTL"` // seconds
	Reload   string    `json:"RELOAD-URI,omitempty"`
	Priority []string  `json:"PATHWAY-PRIORITY"`
	Clones   []pathway `json:"PATHWAY-CLONES,omitempty"`

	// Near lists the fallbacks that have room in the viewer's zone, if another zone's comes before one of them. weir's
	// player prefers them, since it finds out by itself whether the zone is lost. Other players ignore the key.
	Near []string `json:"WEIR-NEAR,omitempty"`

	host string // of the edge behind the first pathway; "": not known
}

// A pathway is a clone of another pathway with a different host, or other variants.
type pathway struct {
	Base        string      `json:"BASE-ID"`
	ID          string      `json:"ID"`
	Replacement replacement `json:"URI-REPLACEMENT"`
}

type replacement struct {
	Host     string            `json:"HOST"`
	Variants map[string]string `json:"PER-VARIANT-URIS,omitempty"`
	Params   map[string]string `json:"PARAMS,omitempty"`
}

// A steerer answers requests for steering manifests.
type steerer struct {
	opts      func() *Steering    // returns nil while steering is off
	redirects func() *reach.Table // has the zones; returns nil while there are none
	node      string
	access    *access.Control
	quality   *qualitySteerer
	reply     Responder
	metrics   *metrics
}

// mayBlock reports whether a manifest may have to follow a ceiling, for which the edge reads a playlist.
func (s *steerer) mayBlock(req *web.Request) bool {
	return s.quality.governor.Active() && qualityRequestOf(req).list != ""
}

// steer returns a steering manifest. It does so under overload as well: that is when it is needed most. It blocks only if
// it lowers.
func (s *steerer) steer(ctx context.Context, req *web.Request, q *Decision, lowers bool) *web.Response {
	asked := qualityRequestOf(req)
	if s.opts() == nil && asked.list == "" {
		return s.reply.Refuse(req, q.Class, errUnsteered) // "410 (Gone)": the player does not ask again
	}
	err := s.access.Authorize(req, &q.Request)
	if err != nil {
		return s.reply.Refuse(req, q.Class, err)
	}
	m := manifest{Version: 1, TTL: int(qualityTTL / time.Second), Priority: []string{EntryPathway}}
	if s.opts() != nil {
		var why steering.Reason
		m, why = s.manifest(req, q, s.viewerKey(req, q))
		s.metrics.steered[why].Inc()
	}
	if asked.list != "" && m.Reload != "" {
		m.Reload += "&" + personal.QualityQuery(asked.list, asked.top)
	}
	if lowers && (m.host != "" || s.opts() == nil) {
		s.quality.lower(ctx, req, q, asked, &m)
	}
	text, err := json.Marshal(m)
	if err != nil {
		return s.reply.Fail(req, q.Class, q.Path, err)
	}
	resp := web.NewResponse(http.StatusOK, web.Bytes(text), "Content-Type", "application/vnd.apple.steering-list", "Cache-Control", "private, no-store")
	return s.reply.Direct(req, cache.Other, resp)
}

// viewerKey returns a hash that tells viewers apart without a cookie: of the token, the address, and the
// session ID that Apple's players send.
func (s *steerer) viewerKey(req *web.Request, q *Decision) uint64 {
	who := s.access.Client(req).String() + req.Header.Get("X-Playback-Session-Id")
	if q.Grant.Claims != nil {
		who += access.TokenID(q.Grant.Claims, q.Token)
	}
	return xxhash.Sum64String(who)
}

// manifest returns the steering manifest for a viewer, and why its first pathway was chosen.
func (s *steerer) manifest(req *web.Request, q *Decision, key uint64) (manifest, steering.Reason) {
	edges := s.opts().Edges()
	self := edgeNamed(edges, s.node)
	host, port := splitAuthority(req.Host)
	direct := self != nil && strings.EqualFold(host, self.Host)

	asked, _ := url.ParseQuery(req.Query) // malformed parameters are ignored
	via, at := asked.Get(viaParameter), usualPathway(strings.Trim(asked.Get("_HLS_pathway"), `"`))
	isDASH, inQuery := asked.Has(personal.DASHParameter), q.Carrier == token.Query || q.Carrier == token.SignedQuery
	if isDASH { // the player lists all that it has used since its last request
		at = strings.Trim(asked.Get("_DASH_pathway"), `"`)
		at = at[strings.LastIndexByte(at, ',')+1:]
	}
	if via == "" { // the first request of this player
		via, at = viaNone, ""
		if direct {
			via = self.PathwayID()
		}
	}
	v := steering.Viewer{Key: key, Coin: rand.Float64(), Network: audience.NetworkOf(s.access.Client(req)), Left: asked.Get(leftParameter)}
	v.At = steering.EdgeOf(at)
	if at == EntryPathway {
		v.At = steering.EdgeOf(via)
	}
	home := edgeNamed(edges, steering.EdgeOf(via))
	if home == nil && direct {
		// Its first edge is unknown. This edge's zone is no substitute: the player asks here because it plays elsewhere.
		home = edgeNamed(edges, v.At)
	}
	home = cmp.Or(home, self)
	if home != nil {
		v.Zone = home.Zone
	}
	if table := s.redirects(); table != nil {
		v.Zone = cmp.Or(table.Zones.Of(s.access.Client(req)), v.Zone)
	}
	verdicts := s.verdicts()
	chosen, why := verdicts.Choose(edges, v, maxPathways)
	form := personal.DynamicMPD
	switch {
	case asked.Get(personal.DASHParameter) == personal.StaticMPD:
		// The player loaded its MPD once, from its first edge, and the edge that it plays from was open then.
		form = personal.StaticMPD
		chosen = s.withListed(chosen, steering.ListedInMPD(edges, cmp.Or(steering.EdgeOf(via), s.node), v.At), v)
	case isDASH: // it reloads its MPD where it plays
		chosen = s.withListed(chosen, steering.ListedInMPD(edges, cmp.Or(v.At, s.node), ""), v)
	}

	m := manifest{Version: 1, TTL: int(s.opts().TTL / time.Second)}
	if why == steering.Unknown {
		// This edge has just started, or is cut off from the edge that the player uses. The player is
		// not.
		m.Priority = append(m.Priority, at)
	}
	for i, edge := range chosen {
		id := edge.PathwayID()
		switch {
		case edge.Name == v.At && at != EntryPathway:
			id = at // the ID that the player knows it by
		case isDASH: // each MPD names the edge that sends it as the entry, so that may no longer be the first one
		case edge.Name == v.At || id == via:
			id = EntryPathway
		}
		if id != EntryPathway {
			to := replacement{Host: edge.Host}
			if isDASH { // dash.js keeps only the scheme and the path of a URL that it moves
				to.Host += port
				if inQuery {
					to.Params = map[string]string{q.Parameter(): q.Token}
				}
			}
			m.Clones = append(m.Clones, pathway{EntryPathway, id, to})
		}
		if len(m.Priority) == 0 {
			m.host = edge.Host
		}
		m.Priority = append(m.Priority, id)
		if !isDASH && i > 1 && chosen[1].Zone != v.Zone && verdicts.IsNear(edge, v) {
			m.Near = append(m.Near, id)
		}
	}
	if !slices.Contains(m.Priority, EntryPathway) && (via == viaNone || len(chosen) == 0) {
		m.Priority = append(m.Priority, EntryPathway) // whichever edge responds there
	}
	m.Reload = SteeringName
	if direct { // else a load balancer may have set the host
		m.Reload = s.opts().Scheme + "://" + nextSteeringEdge(self, chosen).Host + port + web.EscapePath(req.Path)
	}
	m.Reload += "?" + viaParameter + "=" + url.QueryEscape(via)
	if left := edgeLeft(edges, v, why); left != "" {
		m.Reload += "&" + leftParameter + "=" + url.QueryEscape(left)
	}
	if isDASH {
		m.Reload += "&" + personal.DASHParameter + "=" + form
	}
	if inQuery {
		m.Reload += "&" + q.Parameter() + "=" + url.QueryEscape(q.Token)
	}
	return m, why
}

// withListed puts the two best edges of those that the viewer's MPD lists behind the first of chosen. Shaka skips all
// others, so in a large cluster it would have no fallback, or take the edge of another zone for its first.
func (s *steerer) withListed(chosen, listed []*steering.Edge, v steering.Viewer) []*steering.Edge {
	if len(chosen) == 0 {
		return nil
	}
	known := make([]steering.Edge, len(listed))
	for i, e := range listed {
		known[i] = *e
	}
	best, _ := s.verdicts().Choose(known, v, maxPathways) // a list of two would end with a full edge of another zone
	best = best[:min(len(best), 2)]
	merged := make([]*steering.Edge, 0, maxPathways)
	for _, e := range slices.Concat(chosen[:1], best, chosen[1:]) {
		isNew := !slices.ContainsFunc(merged, func(other *steering.Edge) bool { return other.Name == e.Name })
		if isNew && (!e.Closed || chosen[0].Closed) && len(merged) < maxPathways {
			merged = append(merged, e)
		}
	}
	return merged
}

// pathways returns the edges that an MPD lists, because Shaka's builds ignore clones. Only players in pages get them,
// since those of televisions may take any location of an MPD.
func (s *steerer) pathways(req *web.Request) (pathways []dash.Pathway) {
	if !req.Header.Has("Origin") && !req.Header.Has("Sec-Fetch-Mode") {
		return nil
	}
	for _, e := range steering.ListedInMPD(s.opts().Edges(), s.node, "") {
		pathways = append(pathways, dash.Pathway{ID: e.PathwayID(), Host: e.Host})
	}
	return pathways
}

func (s *steerer) verdicts() steering.Verdicts {
	if s.opts().Verdicts == nil {
		return nil
	}
	return s.opts().Verdicts()
}

// edgeLeft returns the edge that a viewer returns to when its path has healed; "": none. It is kept until
// the player says that it plays from there, since a player may miss a manifest.
func edgeLeft(edges []steering.Edge, v steering.Viewer, why steering.Reason) string {
	switch {
	case why == steering.Stalls:
		return v.At
	case v.Left == v.At || edgeNamed(edges, v.Left) == nil:
		return ""
	}
	return v.Left
}

// nextSteeringEdge returns the edge from which a player should reload the manifest. If the edge that it uses
// dies, or that edge's zone, another one has to tell the player. So it is an edge of another zone if there is
// one, and otherwise another edge. This edge is preferred, unless it is about to stop.
func nextSteeringEdge(self *steering.Edge, chosen []*steering.Edge) *steering.Edge {
	if len(chosen) == 0 {
		return self
	}
	used := chosen[0]
	spare := slices.IndexFunc(chosen, func(e *steering.Edge) bool { return e.Zone != used.Zone && !e.Silent })
	switch {
	case !self.Closed && self.Zone != used.Zone:
		return self
	case spare > 0:
		return chosen[spare]
	case !self.Closed && self.Name != used.Name:
		return self
	case len(chosen) > 1:
		return chosen[1]
	}
	return used
}

func edgeNamed(edges []steering.Edge, name string) *steering.Edge {
	for i := range edges {
		if edges[i].Name == name {
			return &edges[i]
		}
	}
	return nil
}

// splitAuthority splits a host into the name and the port with its colon.
func splitAuthority(s string) (host, port string) {
	if _, p, err := net.SplitHostPort(s); err == nil {
		return s[:len(s)-len(p)-1], s[len(s)-len(p)-1:]
	}
	return s, ""
}
