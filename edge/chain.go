package edge

import (
	"weir/edge/internal/exchange"
	"weir/edge/internal/live"
	"weir/edge/internal/origins"
	"weir/edge/internal/peers"
	"weir/edge/internal/picking"
	"weir/edge/internal/request"
	"weir/edge/internal/slicing"
	"weir/edge/internal/stitch"
	"weir/internal/protocol/presence"
)

// A chain has the stages that fetch what the cache of a route lacks. Each has a response or asks the next one.
type chain struct {
	live    *live.Stage
	slices  *slicing.Stage
	peers   *peers.Stage
	origins *origins.Stage

	headers  *request.HeaderPolicy // what upstream receives of a viewer's header
	parser   *request.Parser       // makes the targets that the stages fetch
	presence *presence.Reporter
	picker   *picking.Picker
}

// newChain assembles the stages, beginning with the last one.
func newChain(s *routeSpec, shared sharedState) (_ *chain, err error) {
	o := &s.opts
	loop := request.Loop{Cluster: o.Cluster, Node: o.Node}
	timeouts := request.Timeouts{Head: o.OriginTimeout, Block: o.BlockTimeout}
	shown := new(stitch.Stitcher)
	sender := exchange.New(o.Registerer)
	sender.Route = s.upstream
	originMetrics := o.Registerer
	if s.isDefault() {
		originMetrics = s.metrics
	}

	c := &chain{headers: newHeaderPolicy(o, loop)}
	c.parser = request.NewParser(c.headers, o.QueryAll)
	c.origins = origins.New(origins.Options{List: o.Origins, Shown: shown, Loop: loop, Timeouts: timeouts,
		Hedge: o.Hedge, Probe: o.Probe, Encrypted: s.encrypted(), RightsFile: s.rightsFile(), CodeKeyFile: s.codeKeyFile(),
		AreWeir: o.Subscribers != nil && s.isDefault(), AskAtOnce: o.knowsCountries(),
		Sender: sender, Log: o.Log, Registerer: originMetrics})
	c.peers = peers.New(peers.Options{Node: o.Node, Cluster: o.Peers, Shield: o.Shield, Ledger: o.Ledger, Loop: loop,
		Timeouts: timeouts, HopTimeout: o.HopTimeout, Fallback: o.Fallback, QueryAll: o.QueryAll,
		Next: c.origins, Sender: sender, Log: o.Log, Registerer: o.Registerer})
	c.slices, err = slicing.New(slicing.Options{Cache: s.cache, MinSize: o.SliceOver, SliceSize: o.Slice,
		Budget: shared.videos, QueryAll: o.QueryAll, Owns: c.peers.Owns,
		Next: c.origins.Guard(c.peers), Registerer: o.Registerer})
	if err != nil {
		return nil, err
	}
	c.picker = picking.New(c.origins.CodeKey, o.Registerer)
	c.presence = newReporter(o, loop, c.origins)
	c.live = live.New(live.Options{Playlists: o.Aware, Stitcher: shown, Cache: s.cache, QueryAll: o.QueryAll,
		Steering: func() bool { return o.steering() != nil }, Headers: c.headers, Parser: c.parser,
		MayPrefetch: shared.shedder.MayPrefetch, TooFar: o.TooFar, Position: c.origins.Position, Responds: c.origins.Responds,
		Next: presenceStage{c.presence, c.slices}, Peers: c.peers, Log: o.Log})
	return c, nil
}

func newHeaderPolicy(o *Options, loop request.Loop) *request.HeaderPolicy {
	p := &request.HeaderPolicy{Tokens: o.Tokens, Subscribers: o.Subscribers != nil && !o.Public,
		DropCookies: o.DropCookies, Loop: loop}
	if !o.HideVia {
		p.Via = "1.1 " + o.Node
	}
	return p
}
