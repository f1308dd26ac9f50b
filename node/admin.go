package node

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/protocol/contentkey"
	"weir/internal/transport/web"
	"weir/node/operations/admin"
	"weir/node/system/listen"
	"weir/node/system/localauth"
)

// openAdmin opens the admin listener. It comes before all other parts, and so is the first to be served and the last
// to close: a start or a stop that hangs can be observed.
func (n *coreNode) openAdmin(address string) (err error) {
	if n.admin.listener, err = listen.Open(listen.Options{Key: "admin.listen", Address: address, Sockets: n.sockets, Log: n.log}); err != nil {
		return err
	}
	var ln listener = n.admin.listener
	if n.sockets.Inherited() {
		ln = afterStart{n.admin.listener, n.state.Up(), make(chan struct{})}
	}
	n.life.serve("admin listener", ln)
	n.addrs.Admin = n.admin.listener.Addr()
	n.issueCredential()
	return nil
}

// issueCredential lets the commands of root and of the node's user read without a token. Its socket closes before the admin
// listener does, so that the next node on that address finds the name free.
func (n *coreNode) issueCredential() {
	issuer, err := localauth.Listen(n.addrs.Admin)
	if err != nil {
		n.log.Warn("commands need --admin-token for this node, even on its machine", "error", err)
		return
	}
	n.admin.credential = issuer.Credential()
	n.life.onStop("socket for commands", func(context.Context) error { return issuer.Close() }) // also of a node that never ran
	n.life.background("local credential for commands", issuer.Run)
}

// adminOptions returns what the admin listener shows of the edge.
func (e *edgeNode) adminOptions() admin.Options {
	return admin.Options{
		Config: func() []byte { return e.live.get().Effective() },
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
		Part:      admin.Part{Name: api.PartEdge, Node: e.name, Changes: e.changes, Describe: e.describe},
		Peers:     e.reporter.Peers,
		FindLinks: e.edge.IdentifyOrigins,
		Edge:      e.report,
		Linking:   e.linking(),
		Page: admin.Page{Name: e.name, Version: e.version, Media: web.HandlerFunc(e.fetchMedia),
			Licensers:  func() []string { return e.live.get().Player.LicenceOrigins },
			Restricted: func() bool { return e.needsTokens() || e.live.get().Hooks.Authorize != "" || e.edge.LimitsTitles() }},
		Tokens: e.signer,
	}
}

func (e *edgeNode) adminOrigins() admin.Origins {
	a := &e.live.get().Admin
	return admin.Origins{URLs: a.Origins, Token: a.OriginToken, Roots: a.OriginCA.Pool(), TrustNetwork: e.live.get().Fetch.TrustNetwork}
}

// exposure returns how the edge is reached now.
func (e *edgeNode) exposure() exposure { return edgeExposure(e.live.get()) }

// peer returns the other edge of that name; nil: there is none that can be reached.
func (e *edgeNode) peer(name string) web.Handler {
	for _, p := range e.reporter.Peers() {
		if p.Name() == name {
			return p
		}
	}
	return nil
}

// fetchMedia gets what the operator's page plays from the first origin that has it. It passes by the
// cache, so that previews of channels that no viewer watches start no prefetching and count as no viewer.
func (e *edgeNode) fetchMedia(ctx context.Context, req *web.Request) (resp *web.Response, err error) {
	err = &web.Error{Status: http.StatusNotFound, Err: errors.New("no route has this path (routes)")}
	if contentkey.Is(req.Path) {
		req.Header = web.NewHeader(contentkey.RequestField, "1", "CDN-Loop", "weir; node="+e.name)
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
func (e *edgeNode) status() admin.Status {
	up, all := e.edge.OriginsUp()
	s := admin.Status{Origins: &admin.OriginsStatus{Up: up, All: all}}
	if c := e.seat.Cluster(); c != nil {
		s.Members = c.Alive()
		s.Advertised = advertisedBy(c)
	}
	if e.expectsRevocations() && e.revoker.Starting() {
		s.Reasons = append(s.Reasons, "starting: requesting revocations from the other edges")
	}
	c := e.reporter.Snapshot()
	s.Problems = append(c.Wrong(), e.domain.warnings()...)
	s.Problems = append(s.Problems, e.usual.warnings()...)
	s.Problems = append(s.Problems, e.unreached()...)
	s.Problems = append(s.Problems, e.farApart()...)
	s.Problems = append(s.Problems, e.slowPath()...)
	s.Problems = append(s.Problems, e.edge.QualityWarnings()...)
	s.Problems = append(s.Problems, e.cdns.Warnings()...)
	s.Problems = append(s.Problems, e.revocations.Warnings()...)
	s.Problems = append(s.Problems, e.drained.Warnings()...)
	s = e.coreNode.status(e.viewers.status(s))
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
