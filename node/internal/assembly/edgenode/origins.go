package edgenode

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"path"
	"slices"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge"
	"weir/internal/storage/blob/s3"
	"weir/internal/transport/handover"
	"weir/internal/transport/spool"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/reports"
	"weir/node/internal/assembly/reload"
	"weir/origin"
)

// maxBody bounds a response of an origin or peer, in bytes: it only guards against one that never
// ends. Whether it is cached is up to cache.max_object.
const maxBody = 64 << 30

// A dialer makes HTTP clients for origins, peers and hooks, all with the limits of fetch.
type dialer struct {
	fetch config.Fetch
	slab  *spool.Slab
	log   *slog.Logger
	reg   prometheus.Registerer

	transport *membership.Transport // nil: the node is no weir serve

	local    string          // the URL of the origin in this process; "": there is none
	handover *handover.Table // has that origin's bodies
}

// dial returns a client for what o says.
func (d *dialer) dial(o upstream.Options) (*upstream.Client, error) {
	f := &d.fetch
	o.Slab, o.Log, o.Registerer = d.slab, d.log, d.reg
	o.MaxConns, o.MaxHeld, o.MaxWaiting, o.WaitTimeout = f.Connections, f.Held, f.ConnectionQueue, f.ConnectionWait
	o.MaxIdle, o.IdleTimeout, o.ConnLifetime = f.IdleConnections, f.ConnectionIdle, f.ConnectionLifetime
	o.DialTimeout, o.StallTimeout, o.MaxBody = f.DialTimeout, f.StallTimeout, maxBody
	return upstream.New(o)
}

// originClients are the clients of the origins that one route may fetch from now.
type originClients struct {
	dialer  *dialer
	foreign bool                      // the origins are those of a route, and may belong to another service
	current atomic.Pointer[originSet] // never changed, only replaced
}

// An originSet has the origins of one config.
type originSet struct {
	config  *config.Edge
	bucket  config.RouteS3
	origins []edge.Origin
	clients []*upstream.Client // of each origin
}

func newOriginClients(d *dialer, foreign bool) *originClients {
	o := &originClients{dialer: d, foreign: foreign}
	o.current.Store(&originSet{})
	return o
}

// List returns the origins in order of preference.
func (o *originClients) List() []edge.Origin { return o.current.Load().origins }

// prepare makes clients for the origins of cfg, or for the bucket if there is one, and returns them. Origins that are
// there already with the same request settings keep their connections.
func (o *originClients) prepare(c *reload.Changes, cfg *config.Edge, bucket config.RouteS3) ([]edge.Origin, error) {
	old, next := o.current.Load(), &originSet{config: cfg, bucket: bucket}
	requests, err := requestSettings(cfg)
	if err != nil {
		return nil, err
	}
	c.Add(func() { o.current.Store(next); old.closeAllBut(next) }, func() { next.closeAllBut(old) })
	same := old.config != nil && sameRequests(old.config, cfg) && old.bucket == bucket
	switch {
	case bucket.Bucket != "" && same:
		next.origins, next.clients = old.origins, old.clients
	case bucket.Bucket != "":
		err = next.addBucket(o.dialer, requests)
	}
	requests.Router = o.dialer.transport.Router(membership.Media)
	for i, text := range cfg.Origins {
		var client *upstream.Client
		if j := slices.IndexFunc(old.origins, func(o edge.Origin) bool { return o.Name == text }); j >= 0 && same {
			client = old.clients[j]
		} else if requests.Base, err = url.Parse(text); err == nil {
			client, err = o.dialer.dial(requests)
		}
		if err != nil {
			return nil, fmt.Errorf("origins[%d]: %w", i, err)
		}
		next.origins, next.clients = append(next.origins, o.origin(cfg, text, client)), append(next.clients, client)
	}
	return next.origins, err
}

// origin returns the origin at a URL, which the client reaches.
func (o *originClients) origin(cfg *config.Edge, url string, client *upstream.Client) edge.Origin {
	var handler web.Handler = client
	if url == o.dialer.local {
		handler = o.dialer.handover.Client(client, client.CountReceived)
	}
	proven := []string{cfg.OriginKey}
	if !o.foreign {
		proven = append(proven, cfg.Subscribers.Secret)
	}
	secrets := slices.DeleteFunc(append(cfg.Subscribers.Secrets(), cfg.OriginKey), func(s string) bool { return s == "" })
	return edge.Origin{Name: url, Handler: reports.AsEdge(handler, proven...), Secrets: secrets}
}

func (s *originSet) addBucket(d *dialer, requests upstream.Options) error {
	c := &s.bucket
	name := "s3://" + path.Join(c.Bucket, c.Prefix)
	bucket, err := s3.NewOrigin(s3.Options{Endpoint: c.Endpoint, Bucket: c.Bucket, Region: c.Region, Prefix: c.Prefix,
		PathStyle: map[string]*bool{"true": new(true), "false": new(false)}[c.PathStyle],
		Roots:     requests.TLS.RootCAs, Profile: c.Profile, CredentialsFile: c.CredentialsFile, Log: d.log.With("origin", name)})
	if err != nil {
		return err
	}
	requests.Base, requests.TLS.RootCAs = bucket.Base, bucket.Roots
	client, err := d.dial(requests)
	if err == nil {
		s.origins, s.clients = []edge.Origin{{Name: name, Handler: bucket.Handler(client)}}, []*upstream.Client{client}
	}
	return err
}

// closeAllBut closes the idle connections of the clients that other does not have.
func (s *originSet) closeAllBut(other *originSet) {
	for _, c := range s.clients {
		if !slices.Contains(other.clients, c) {
			c.Close()
		}
	}
}

// Close closes idle connections.
func (o *originClients) Close() { o.current.Load().closeAllBut(&originSet{}) }

// sameRequests reports whether both configs have the same settings for requests to origins.
func sameRequests(a, b *config.Edge) bool {
	return a.OriginKey == b.OriginKey && a.OriginHost == b.OriginHost && maps.Equal(a.OriginHeaders, b.OriginHeaders) && a.OriginTLS == b.OriginTLS
}

// requestSettings returns what holds for requests to every origin.
func requestSettings(cfg *config.Edge) (o upstream.Options, err error) {
	for name, value := range cfg.OriginHeaders {
		o.Header.Set(name, value)
	}
	if cfg.OriginKey != "" {
		o.Header.Set(origin.PullKeyHeader, cfg.OriginKey)
	}
	if cfg.OriginHost != config.OriginHostUpstream {
		o.Host = cfg.OriginHost
	}
	o.Private = cfg.SendsSecrets() && !cfg.Fetch.TrustNetwork
	o.TLS, err = cfg.OriginTLS.Config()
	return o, err
}

// dialPeer returns a client for another edge.
func (d *dialer) dialPeer(name, addr string) web.Handler {
	client, err := d.dial(upstream.Options{Name: name, Base: &url.URL{Scheme: "http", Host: addr}, Router: d.transport.RouterTo(name),
		Private: !d.fetch.TrustNetwork})
	if err != nil { // gossip accepted an address that cannot be in a URL
		return web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return nil, err })
	}
	return client
}
