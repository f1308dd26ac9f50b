package node

import (
	"context"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/settings"
	"weir/node/internal/titles/encryption"
	"weir/node/operations/admin"
)

// settingsPart is what a node needs to go by the service's settings.
type settingsPart struct {
	*settings.Keeper
	layers settings.Node
	follow func(context.Context) error // passes changes to the keeper
}

// openLayers lays the node's copy of the settings into o.Config.
func openLayers[C config.Config](n *Node, o *Options[C], encoder bool) *layered[C] {
	l := &layered[C]{reread: o.Reread, log: n.core.log, metrics: n.metrics}
	l.state.Store(&layering[C]{base: o.Config, loaded: o.Config})
	n.core.settings.layers = l
	n.core.settings.Keeper = settings.Open(settings.Options{File: settings.FileOf(o.Config, encoder), Encoder: encoder, Node: l, Log: n.core.log, Registerer: n.core.registry})
	o.Config = l.loaded()
	return l
}

// ApplyLayers is [Node.Reload] for a change of the service's machines. It takes the config file as it was last read, since
// an operator may be editing it.
func (n *Node) ApplyLayers() (Applied, error) { return n.applyLayers() }

// followSettings comes after all parts that settings change, so that it stops before them.
func (n *coreNode) followSettings() {
	n.life.background("copy of the settings", n.settings.Run)
	n.life.background("settings", n.settings.follow)
}

// loadedOrigin returns the origin's or the encoder's config with the settings that the node has now.
func (n *coreNode) loadedOrigin() *config.Origin {
	_, loaded := n.settings.layers.Configs()
	return config.OriginOf(loaded)
}

// readSettings puts the settings in an origin's records in force, and lets operators edit them.
func (b *originNode) readSettings(checker *late[settingsChecker]) error {
	p, r := &b.settings, b.records
	store := settings.OpenStore(p.Keeper, r.store, api.OnAll)
	if err := p.Err(); err != nil {
		return err
	}
	p.follow = store.Run
	check := func(ctx context.Context, next any) error { return checker.get().check(ctx, next) }
	loss := func(ctx context.Context, next any) api.Loss { return checker.get().loss(ctx, next) }
	b.editor = &settings.Editor{Store: store, Check: check, Loss: loss, Volatile: r.volatile}
	b.env.route(admin.SettingsRoutes(b.editor)...)
	b.env.warnOf(func() problem.List {
		if !r.pulled() { // a new origin has its copy before its records
			return nil
		}
		return store.Warnings()
	})
	return nil
}

// A settingsChecker refuses settings that the running parts cannot follow.
type settingsChecker struct {
	layers     settings.Node
	channels   *liveChannels
	encryption *encryption.Service
	edge       *late[localEdge] // nil: the node has no edge
}

// check returns why the service cannot change to a config.
func (s *settingsChecker) check(ctx context.Context, next any) error {
	if both, ok := next.(*config.Serve); ok {
		_, now := s.layers.Configs()
		if err := s.edge.get().checkDomain(now.(*config.Serve).Edge.Domain, both.Edge.Domain); err != nil {
			return err
		}
	}
	cfg := config.OriginOf(next)
	if err := s.channels.lineup.CheckDefaults(cfg); err != nil {
		return err
	}
	if err := s.channels.transcoder.CheckConfig(cfg); err != nil {
		return err
	}
	return s.encryption.CheckConfig(ctx, cfg)
}

// loss says which recorded media a change of the settings would delete.
func (s *settingsChecker) loss(ctx context.Context, next any) api.Loss {
	_, now := s.layers.Configs()
	return s.channels.lineup.LossOfConfig(ctx, config.OriginOf(now), config.OriginOf(next))
}
