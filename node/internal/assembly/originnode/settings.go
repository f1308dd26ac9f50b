package originnode

import (
	"context"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/settings"
	"weir/node/internal/titles/encryption"
	"weir/node/operations/admin"
)

// readSettings puts the settings in an origin's records in force, and lets operators edit them.
func (p *Part) readSettings(checker *late[settingsChecker]) error {
	shared, r := &p.Settings, p.records
	store := settings.OpenStore(shared.Keeper, r.store, api.OnAll)
	if err := shared.Err(); err != nil {
		return err
	}
	shared.Follow = store.Run
	check := func(ctx context.Context, next any) error { return checker.get().check(ctx, next) }
	loss := func(ctx context.Context, next any) api.Loss { return checker.get().loss(ctx, next) }
	p.editor = &settings.Editor{Store: store, Check: check, Loss: loss, Volatile: r.volatile}
	p.env.route(admin.SettingsRoutes(p.editor)...)
	p.env.warnOf(func() problem.List {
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
	edge       *late[LocalEdge] // nil: the node has no edge
}

// check returns why the service cannot change to a config.
func (s *settingsChecker) check(ctx context.Context, next any) error {
	if both, ok := next.(*config.Serve); ok {
		_, now := s.layers.Configs()
		if err := s.edge.get().CheckDomain(now.(*config.Serve).Edge.Domain, both.Edge.Domain); err != nil {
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
