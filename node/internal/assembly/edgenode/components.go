package edgenode

import (
	"weir/cache"
	"weir/edge"
	"weir/edge/census"
	"weir/edge/cluster"
	"weir/edge/keys"
	"weir/edge/profiles"
	"weir/edge/report"
	"weir/edge/subscribers"
	"weir/node/config"
	"weir/node/internal/assembly/listeners"
	"weir/node/system/listen"
)

// Components are those of an edge that an origin in its node uses, or that tests of whole nodes inspect.
type Components struct {
	Edge        *edge.Edge
	Cache       *cache.Cache
	Census      *census.Census
	Countries   *keys.Countries
	Verifier    *keys.Verifier
	Subscribers *subscribers.Copy // nil: there are none
	Profiles    *profiles.Service // likewise
	Viewers     *listeners.Viewers
	Report      func() *report.Reporter
	Origins     func() []edge.Origin  // of the default route
	Peers       func() []cluster.Peer // the other edges that are alive
	PeerPort    func() *listen.Port   // nil: the edge is alone

	// CheckDomain refuses a first domain whose ports this process cannot open.
	CheckDomain func(now, next config.Domain) error
}

// Components returns the edge's parts.
func (e *Part) Components() Components {
	return Components{Edge: e.edge, Cache: e.cache, Census: e.census, Countries: e.countries, Verifier: e.verifier,
		Subscribers: e.subscribers, Profiles: e.profiles, Viewers: e.viewers, Report: e.viewersReporter,
		Origins: e.origins.List, Peers: e.alivePeers, PeerPort: e.peerSocket.Load, CheckDomain: e.domain.checkPorts}
}
