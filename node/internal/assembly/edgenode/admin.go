package edgenode

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/protocol/contentkey"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/assembly/core"
	"weir/node/internal/operations/journal"
	"weir/node/operations/admin"
	"weir/token"
)

// adminOptions returns what the admin listener shows of the edge.
func (e *Part) adminOptions() admin.Options {
	return admin.Options{
		Config: func() []byte { return e.live.Get().Effective() },
		Status: e.status,
		Debug: map[string]func() any{
			"cache":    func() any { return e.cache.Stats() },
			"cluster":  e.reporter.Members,
			"overload": func() any { return e.edge.Overload() },
			"playlists": func() any {
				if e.playlists == nil {
					return struct{}{}
				}
				return e.playlists.Stats()
			},
		},
		API:       slices.Concat(e.routes(), admin.MemberRoutes(e.members())),
		Origins:   e.adminOrigins,
		Part:      admin.Part{Name: api.PartEdge, Node: e.Name, Changes: e.changes, Describe: e.describe},
		Peers:     e.reporter.Peers,
		FindLinks: e.edge.IdentifyOrigins,
		Edge:      e.report,
		Linking:   e.linking(),
		Page: admin.Page{Name: e.Name, Version: e.Version, Media: web.HandlerFunc(e.fetchMedia),
			Licensers:  func() []string { return e.live.Get().Player.LicenceOrigins },
			Restricted: func() bool { return e.needsTokens() || e.live.Get().Hooks.Authorize != "" || e.edge.LimitsTitles() }},
		Tokens: e.signer,
	}
}

func (e *Part) adminOrigins() admin.Origins {
	a := &e.live.Get().Admin
	return admin.Origins{URLs: a.Origins, Token: a.OriginToken, Roots: a.OriginCA.Pool(), TrustNetwork: e.live.Get().Fetch.TrustNetwork}
}

// exposure returns how the edge is reached now.
func (e *Part) exposure() core.Exposure { return core.EdgeExposure(e.live.Get()) }

// peer returns the other edge of that name; nil: there is none that can be reached.
func (e *Part) peer(name string) web.Handler {
	for _, p := range e.reporter.Peers() {
		if p.Name() == name {
			return p
		}
	}
	return nil
}

// fetchMedia gets what the operator's page plays from the first origin that has it. It passes by the
// cache, so that previews of channels that no viewer watches start no prefetching and count as no viewer.
func (e *Part) fetchMedia(ctx context.Context, req *web.Request) (resp *web.Response, err error) {
	err = &web.Error{Status: http.StatusNotFound, Err: errors.New("no route has this path (routes)")}
	if contentkey.Is(req.Path) {
		req.Header = web.NewHeader(contentkey.RequestField, "1", "CDN-Loop", "weir; node="+e.Name)
	}
	for _, o := range e.previewOrigins(req.Path) {
		if resp != nil {
			resp.Close()
		}
		if resp, err = o.Handler.Serve(ctx, req); err == nil && resp.Status < http.StatusBadRequest {
			break
		}
	}
	return resp, err
}

// status is what /-/ready shows. The warnings of the cluster are what weir cluster status --check fails for.
func (e *Part) status() admin.Status {
	up, all := e.edge.OriginsUp()
	s := admin.Status{Origins: &admin.OriginsStatus{Up: up, All: all}}
	if c := e.Seat.Cluster(); c != nil {
		s.Members = c.Alive()
		s.Advertised = advertisedBy(c)
	}
	if e.expectsRevocations() && e.revoker.Starting() {
		s.Reasons = append(s.Reasons, "starting: requesting revocations from the other edges")
	}
	c := e.reporter.Snapshot()
	s.Problems = append(c.Wrong(), e.domain.warnings()...)
	s.Problems = append(s.Problems, e.usual.warnings()...)
	s.Problems = append(s.Problems, e.unreachableEdges()...)
	s.Problems = append(s.Problems, e.zoneWarnings()...)
	s.Problems = append(s.Problems, e.pathWarnings()...)
	s.Problems = append(s.Problems, e.edge.QualityWarnings()...)
	s.Problems = append(s.Problems, e.cdns.Warnings()...)
	s.Problems = append(s.Problems, e.revocations.Warnings()...)
	s.Problems = append(s.Problems, e.drained.Warnings()...)
	s = e.Node.Status(e.viewers.Status(s))
	if len(s.Reasons) == 1 && e.reporter.IsNeeded() { // the drain is the only reason
		s.Needed = true
		s.Reasons = append(s.Reasons, "needed: no other edge can take its viewers, so load balancers still send them here")
	}
	return s
}

// advertisedBy returns the address that c advertises to other edges; nil: gossip does not run yet.
func advertisedBy(c *cluster.Cluster) *admin.AdvertisedStatus {
	addr, why := c.Advertised()
	if addr == "" {
		return nil
	}
	a := &admin.AdvertisedStatus{Gossip: addr, By: why}
	for _, m := range c.Members() {
		if m.Self {
			a.Peers = m.Peer
		}
	}
	return a
}

// openHistory opens the lists of the edge's links and changes.
func (e *Part) openHistory(cfg *config.Edge) error {
	e.changes = admin.NewChanges(journal.InFile(cfg.StateFile("changes.jsonl")), e.Log)
	links := journal.InFile(cfg.StateFile("links.jsonl"))
	if links != nil && e.o.Records != nil {
		links = journal.Copied(links, journal.InRecords(e.o.Records, records.LinkKind), e.Log)
	}
	e.links = admin.NewLinks(links, e.Log)
	e.Life.Background("changes of the edge", e.changes.Run)
	e.Life.Background("links", e.links.Run)
	e.Life.Background("links of removed titles", func(ctx context.Context) error {
		return e.linking().FollowRemovals(ctx, e.edge.AnnouncedRemovals, e.Log)
	})
	return nil
}

// describe adds what the edge offers to viewers.
func (e *Part) describe(n *api.Node, host string) {
	cfg := e.live.Get()
	n.URLs.Viewers = core.EdgeExposure(cfg).ViewersURL(e.viewers, host)
	n.Tokens, n.Player, n.LinksError = cfg.Closed(), cfg.Player.Serve, cfg.WhyNoLinks()
	n.Xtream = cfg.Xtream.Serve
	n.Links = n.LinksError == ""
}

func (e *Part) linking() *admin.Linking {
	return &admin.Linking{Links: e.links, Replaced: e.Secrets.Ledger, Revocations: e.revoker, Revoked: &e.revocations.Set, NeedsToken: e.needsTokens, Sessions: e.sessions,
		Blocking:  e.blocking(),
		Issuers:   func() []string { return e.live.Get().Issuers(e.fetchedKeys()) },
		Key:       func() (token.Key, string) { return e.signer.Key(), e.live.Get().Tokens.Audience },
		OnlyLinks: func() bool { return e.signer.Key().CanSign() && len(e.live.Get().Issue.Clients) == 0 }}
}
