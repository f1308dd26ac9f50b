package node

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
	"weir/node/admin"
	"weir/node/config"
	"weir/node/settings"
	"weir/origin"
)

// settingsPart is what a node needs to go by the service's settings.
type settingsPart struct {
	*settings.Keeper
	layers settings.Node
	follow func(context.Context) error // passes changes to the keeper

	encoders *settings.EncoderServer // of an origin
}

// SettingsFile returns where a node with an *Origin, an *Edge or a *Serve keeps its copy of the service's settings; "":
// nowhere. encoder: the node is a weir encode.
func SettingsFile(cfg any, encoder bool) string {
	if e, ok := cfg.(*config.Edge); ok {
		return e.StateFile("edge-settings.json")
	}
	switch o := originOf(cfg); {
	case o.Store.Dir != "" && !encoder:
		return filepath.Join(o.Store.Dir, "settings.json")
	case o.ChannelsFile(encoder) != "":
		return o.ChannelsFile(encoder) + ".settings"
	}
	return ""
}

// originOf returns an *Origin, or that of a *Serve.
func originOf(cfg any) *config.Origin {
	if both, ok := cfg.(*config.Serve); ok {
		return &both.Origin
	}
	return cfg.(*config.Origin)
}

// openLayers lays the node's copy of the settings into o.Config.
func openLayers[C config.Config](n *Node, o *Options[C], encoder bool) *layered[C] {
	l := &layered[C]{reread: o.Reread, log: n.log, metrics: n.metrics}
	l.state.Store(&layering[C]{base: o.Config, loaded: o.Config})
	n.settings.layers = l
	n.settings.Keeper = settings.Open(settings.Options{File: SettingsFile(o.Config, encoder), Encoder: encoder, Node: l, Log: n.log, Registerer: o.Registry})
	o.Config = l.loaded()
	return l
}

// ApplyLayers is [Node.Reload] for a change of the service's machines. It takes the config file as it was last read, since
// an operator may be editing it.
func (n *Node) ApplyLayers() (Applied, error) { return n.applyLayers() }

// followSettings comes after all parts that settings change, so that it stops before them.
func (n *Node) followSettings() {
	n.life.background("copy of the settings", n.settings.Run)
	n.life.background("settings", n.settings.follow)
}

// loadedOrigin returns the origin's or the encoder's config with the settings that the node has now.
func (n *Node) loadedOrigin() *config.Origin {
	_, loaded := n.settings.layers.Configs()
	return originOf(loaded)
}

// openSettings reads the settings from the records, and returns the config that the other parts are to be made of. A
// store that was opened with a shorter DVR would delete the rest.
func (b *originNode) openSettings() (*config.Origin, error) {
	store := settings.OpenStore(b.settings.Keeper, b.records, api.OnAll)
	if err := b.settings.Err(); err != nil {
		return nil, err
	}
	b.settings.follow = store.Run
	b.o.Config = b.live.start(b.loadedOrigin())
	editor := &settings.Editor{Store: store, Check: b.checkSettings, Volatile: b.database == nil && RecordsFile(b.o.Config) == ""}
	b.routes = append(b.routes, admin.SettingsRoutes(editor)...)
	b.warners = append(b.warners, func() []string {
		if !b.pulled() { // a new origin has its copy before its records
			return nil
		}
		return store.Warnings()
	})
	return b.o.Config, nil
}

// checkSettings returns why the service cannot change to a config.
func (b *originNode) checkSettings(ctx context.Context, next any) error {
	if both, ok := next.(*config.Serve); ok {
		_, now := b.settings.layers.Configs()
		if err := b.edgeDomain.checkPorts(now.(*config.Serve).Edge.Domain, both.Edge.Domain); err != nil {
			return err
		}
	}
	cfg := originOf(next)
	if err := b.lineup.CheckDefaults(cfg); err != nil {
		return err
	}
	if err := b.transcoder.CheckConfig(cfg); err != nil {
		return err
	}
	return b.encryption.CheckConfig(ctx, cfg)
}

// serveSettings has the ingest listener tell encoders their settings.
func (b *originNode) serveSettings(cfg *config.Origin) error {
	var keys origin.Keyring
	identify := func(req *web.Request) settings.Publisher {
		if !cfg.Ingest.Keyed() { // only this machine reaches the listener
			return settings.Publisher{Known: true, Own: true}
		}
		all := b.publishers.All()
		for i := range keys.Having(all, strings.TrimPrefix(req.Header.Get("Authorization"), "Bearer ")) {
			p := &all[i]
			named := slices.Contains(b.live.get().VOD.Encoders, p.Name)
			own := named || len(p.Channels) == 0 || slices.Contains(p.Channels, "*")
			return settings.Publisher{Known: true, Own: own, Reports: named && b.isFromEncoder(req)}
		}
		return settings.Publisher{}
	}
	b.settings.encoders = &settings.EncoderServer{Keeper: b.settings.Keeper, Identify: identify, Next: b.ingest}
	b.ingest = b.settings.encoders
	beforeBody := b.beforeBody
	b.beforeBody = func(req *web.Request) error {
		if settings.IsEncoderRequest(req) {
			return nil
		}
		return beforeBody(req)
	}
	return nil
}
