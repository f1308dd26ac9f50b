package node

import (
	"context"
	"log/slog"
	"reflect"
	"sync/atomic"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/base/faultlog"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/directory"
	"weir/internal/protocol/rights"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/operations/admin"
	"weir/origin/catalog"
	"weir/origin/subscribers"
	"weir/origin/territories"
)

// titleRights keeps where titles may be watched, and which are free.
type titleRights struct {
	rightsOptions
	log        *slog.Logger
	registry   *territories.Registry
	configured atomic.Pointer[map[string]territories.Setting] // by the config file
	recent     atomic.Pointer[territories.State]              // is up to a second old
}

type rightsOptions struct {
	records   *recordStore
	titles    *titleIndex
	videos    *videoLibrary
	catalog   *catalog.Catalog
	packages  *subscribers.Packages
	countries *countrySupport
}

// serveRights reads the rights, and adds them to the API.
func serveRights(env *originEnv, cfg *config.Origin, o rightsOptions) *titleRights {
	r := &titleRights{rightsOptions: o, log: env.log}
	r.configure(cfg)
	env.onReload(r.configure)
	r.registry = territories.New(territories.Options{Records: o.records.store, Volatile: o.records.volatile,
		Configured: r.configured.Load, Parts: o.titles.sourcesOf, Composed: o.titles.withSources,
		Recorded: o.videos.recordedAt, Revision: o.titles.partsRevision})
	a := admin.Rights{Registry: r.registry, Catalog: o.catalog, CheckName: config.CheckChannelName,
		Packages: o.packages.Limited, CountryWarnings: o.countries.edgeWarnings}
	env.route(a.Routes()...)
	env.warnOf(r.warnings)
	env.life.background("inputs of channels", r.noteInputs)
	env.life.background("rights of titles", r.refresh)
	return r
}

func (r *titleRights) configure(cfg *config.Origin) {
	if next := new(cfg.RightsByTitle()); !reflect.DeepEqual(next, r.configured.Load()) {
		r.configured.Store(next)
	}
}

// noteInputs keeps a record of which channels have titles of this service as inputs, until ctx is done.
func (r *titleRights) noteInputs(ctx context.Context) error {
	var faults faultlog.Log
	for range loop.OnBeat(ctx, 2*time.Second) {
		if !r.videos.hasMetOthers() || r.records.store.MayWrite() != nil { // /-/ready reports that
			continue
		}
		if err := r.registry.NoteInputs(ctx, r.titles.relays); err != nil && ctx.Err() == nil {
			faults.Any("inputs").Warn(r.log, "cannot store which titles limit a channel's recordings to countries, retrying", "error", err)
		}
	}
	return nil
}

func (r *titleRights) warnings() (all problem.List) {
	if _, err := r.registry.Now(context.Background()); err != nil {
		all = append(all, problem.New(problem.RightsUnreadable, "", "edges learn of no change of rights: "+err.Error()))
	}
	return all
}

// announcing returns the source of a directory that also has the rights, once the origin has the records of the others.
// It does not wait for the bucket, since edges serve no title until they have the rights.
func (r *titleRights) announcing(source func() *directory.Directory, hasHeard func() bool) func() *directory.Directory {
	var last, from *directory.Directory
	return func() *directory.Directory {
		d := source()
		if d == nil {
			return nil
		}
		var rules *rights.Rules
		var versions rights.Versions
		if state, err := r.registry.Now(context.Background()); err == nil && hasHeard() { // /-/ready reports an error
			rules, versions = state.All()
		}
		if d != from || rules != last.Rights {
			last, from = new(*d), d
			last.Rights, last.RightsVersions = rules, versions
			last.Unsure = d.Unsure || rules == nil // or edges would conclude that no title is limited
		}
		return last
	}
}

// refresh keeps the rights ready for [titleRights.marking], until ctx is done.
func (r *titleRights) refresh(ctx context.Context) error {
	for {
		if state, err := r.registry.Now(ctx); err == nil { // /-/ready reports an error
			r.recent.Store(state)
		}
		if !backoff.Sleep(ctx, loop.ToBeat(time.Second)) {
			return nil
		}
	}
}

// marking returns a handler that marks the responses of next for titles that are limited to countries.
func (r *titleRights) marking(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		resp, err := next.Serve(ctx, req)
		if err == nil && r.recent.Load().Limits(req.Path) {
			resp.Header.Set(rights.LimitedField, "1")
		}
		return resp, err
	})
}

// countrySupport warns of an edge that cannot enforce a limit to countries.
type countrySupport struct {
	edge *late[localEdge] // nil: the node has no edge
}

// edgeWarnings says if the edge of this node refuses whatever is limited to countries.
func (c *countrySupport) edgeWarnings() []string {
	if c.edge == nil || c.edge.get().knowsCountries() {
		return nil
	}
	return []string{"the edge cannot tell where a viewer is, and refuses what is limited to countries to all of them: set edge.tokens.countries_file"}
}
