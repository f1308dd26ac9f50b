package node

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cmd/weir/config"
	"weir/edge"
	"weir/internal/spool"
	"weir/internal/upstream"
	"weir/internal/web"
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

// originClients are the clients of the origins that an edge may fetch from now.
type originClients struct {
	dialer  *dialer
	current atomic.Pointer[[]edge.Origin] // never changed, only replaced
}

func newOriginClients(d *dialer, cfg *config.Edge) (*originClients, error) {
	o := &originClients{dialer: d}
	o.current.Store(new([]edge.Origin))
	commit, _, err := o.prepare(nil, cfg)
	if err != nil {
		return nil, err
	}
	commit()
	return o, nil
}

// List returns the origins in order of preference.
func (o *originClients) List() []edge.Origin { return *o.current.Load() }

// prepare makes clients for the origins of new. Origins that old has too, with the same request
// settings, keep their connections.
func (o *originClients) prepare(old, new *config.Edge) (commit, discard func(), err error) {
	unused := map[string]edge.Origin{} // that are there now, by URL
	for _, have := range o.List() {
		unused[have.Name] = have
	}
	same := old != nil && sameRequests(old, new)
	requests, err := requestSettings(new)
	if err != nil {
		return nil, nil, err
	}
	var next, made []edge.Origin
	discard = func() { closeIdle(made) }
	for i, text := range new.Origins {
		if have, ok := unused[text]; ok && same {
			next = append(next, have)
			delete(unused, text)
			continue
		}
		base, err := url.Parse(text)
		if err == nil {
			settings := requests
			settings.Name, settings.Base = base.Host, base
			var c *upstream.Client
			if c, err = o.dialer.dial(settings); err == nil {
				made = append(made, edge.Origin{Name: text, Handler: c})
				next = append(next, made[len(made)-1])
			}
		}
		if err != nil {
			discard()
			return nil, nil, fmt.Errorf("origins[%d]: %w", i, err)
		}
	}
	return func() {
		o.current.Store(&next)
		for _, gone := range unused {
			closeIdle([]edge.Origin{gone})
		}
	}, discard, nil
}

// Close closes idle connections.
func (o *originClients) Close() { closeIdle(o.List()) }

func closeIdle(origins []edge.Origin) {
	for _, o := range origins {
		o.Handler.(*upstream.Client).Close()
	}
}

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
	o.TLS, err = cfg.OriginTLS.Config()
	return o, err
}

// dialPeer returns a client for another edge.
func (d *dialer) dialPeer(name, addr string) web.Handler {
	client, err := d.dial(upstream.Options{Name: name, Base: &url.URL{Scheme: "http", Host: addr}})
	if err != nil { // gossip accepted an address that cannot be in a URL
		return web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) { return nil, err })
	}
	return client
}
