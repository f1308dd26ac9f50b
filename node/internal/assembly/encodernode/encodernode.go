// Package encodernode assembles an encoder from an origin's config, and changes its parts at a reload. The encoder pushes
// to the origins that the config names, or to those of its fleet.
package encodernode

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/url"

	"weir/encoder/added"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/secrets"
	"weir/node/control/settings"
	"weir/node/internal/assembly/core"
	"weir/node/internal/assembly/fleetnode"
	"weir/node/internal/assembly/listeners"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/assembly/transcoding"
	"weir/node/internal/control/operators"
	"weir/node/internal/operations/journal"
	"weir/node/internal/titles/publishers"
	"weir/node/internal/titles/sources"
	"weir/node/operations/admin"
	"weir/node/titles/channels"
	"weir/node/titles/watermarks"
)

// New makes the parts of an encoder in n. After an error the caller closes n.
func New(n *core.Node, cfg *config.Origin) (*Part, error) {
	p := &Part{Node: n, first: cfg}
	p.Name = "encoder"
	p.live = reload.Config[config.Origin]{Prepare: p.prepare, Secrets: p.Secrets.Ledger.Origin}
	p.Secrets.Parts = []string{api.PartEncoder}
	p.Secrets.Held = append(p.Secrets.Held, func() []secrets.Held { return secrets.OfEncoder(p.live.Get()) })
	return p, p.assemble(p.live.Start(cfg))
}

// A Part is the encoder of a node. It assembles the parts of that encoder, and changes them at a reload.
type Part struct {
	*core.Node
	first      *config.Origin // the config that the parts are made of
	live       reload.Config[config.Origin]
	publishers publishers.Keys
	lineup     *channels.Lineup
	transcoder *channels.Transcoder
	database   *postgres.Store // nil: the encoder is in no fleet
	routes     []admin.Route
	warners    []func() problem.List // of /-/ready
	listeners  listeners.Viewers     // none: it has only the certificates for RTMPS
}

func (p *Part) assemble(cfg *config.Origin) error {
	p.publishers.SetFile(cfg.Ingest.Publishers)
	open := p.openAlone
	if cfg.InFleet() {
		open = p.openInFleet
	}
	if err := open(cfg); err != nil {
		return err
	}
	transcoding.CarryFFmpeg(p.Node, p.lineup)
	p.warners = append(p.warners, transcoding.LimitWarnings(&cfg.Encoder))
	p.Life.Background("encoder", p.transcoder.Run)
	if err := p.encodeVideos(cfg); err != nil {
		return err
	}
	g := &publishers.Gate{Publishers: p.publishers.All, Open: !cfg.Ingest.Keyed(), Transcoder: p.transcoder}
	return transcoding.ServePublishers(p.Node, cfg, g, &p.listeners, nil)
}

// Config returns the encoder's config, through which it is reloaded.
func (p *Part) Config() *reload.Config[config.Origin] { return &p.live }

// Role returns what the encoder gives its node. It is called once.
func (p *Part) Role() core.Role {
	o := admin.Options{
		Part:   p.part(),
		Config: func() []byte { return p.live.Get().Effective() },
		Status: p.status,
		API:    p.routes,
		Page:   admin.Page{Name: p.Name, Version: p.Version},
	}
	return core.Role{Admin: o, Viewers: &p.listeners,
		Exposure: func() core.Exposure { return core.OriginExposure(p.live.Get()) },
		Drain:    func() config.Drain { return p.live.Get().Drain }}
}

// openAlone makes an encoder that pushes all its channels to the origins of its config.
func (p *Part) openAlone(cfg *config.Origin) error {
	var origins []web.Handler
	var ingests []*settings.Ingest
	for _, text := range cfg.Encoder.Origins {
		c, err := p.client(text, cfg.Encoder.Key)
		if err != nil {
			return fmt.Errorf("encoder.origins: %w", err)
		}
		origins = append(origins, c)
		ingests = append(ingests, &settings.Ingest{Client: c})
	}
	p.Settings.Follow = func(ctx context.Context) error { return p.Settings.FollowIngest(ctx, ingests) }
	p.reportTo(&cfg.Encoder, ingests)
	inMemory, err := records.Open(records.Options{}) // the file alone keeps the channels
	if err != nil {
		return err
	}
	p.Life.OnStopBounded("records", inMemory.Close)
	byAPI, err := added.Open(added.Options{Records: inMemory, File: cfg.ChannelsFile(true), Log: p.Log})
	if err != nil {
		return err
	}
	p.lineup = &channels.Lineup{Config: p.live.Get, Added: byAPI, PictureKey: watermarks.PictureKeyOf(origins)}
	if p.transcoder, err = channels.NewTranscoder(p.Log, p.Registry, p.lineup, origins...); err != nil {
		return err
	}
	p.Membership.OwnChannels = func() int { return len(p.transcoder.All()) }
	p.routes = admin.WithSummaries(admin.WithCosts(admin.EncoderRoutes(p.transcoder), p.transcoder), p.lineup.Listed)
	return nil
}

// openInFleet makes an encoder that pushes the channels that are placed on it to their origins.
func (p *Part) openInFleet(*config.Origin) error {
	db, err := fleetnode.OpenDatabase(p.Node, p.first, true, nil)
	if err != nil {
		return err
	}
	p.database = db
	p.Admin.Accounts = operators.New(operators.Options{Records: db, Lasts: true})
	p.Settings.Follow = settings.OpenStore(p.Settings.Keeper, db, api.OnEncoder).Run
	p.first = p.live.Start(p.LoadedOrigin())
	p.Reports.Traits = append(p.Reports.Traits, p.addTraits)
	if err := transcoding.FollowPublishers(p.Node, &p.publishers, db, p.first); err != nil {
		return err
	}
	keys := watermarks.New(watermarks.Options{Records: db, Sync: db.Sync, Log: p.Log})
	p.lineup = &channels.Lineup{Config: p.live.Get, PictureKey: keys.Pictures}
	lists, err := sources.Open(context.Background(), db)
	if err != nil { // the node starts without its database too
		p.Log.Warn("sources cannot be brought up to date, retrying", "error", err)
	}
	if p.lineup.Added, err = added.Open(added.Options{Records: db, ReadOthers: lists.CatchUp, Log: p.Log}); err != nil {
		return err
	}
	p.Life.Background("sources", func(ctx context.Context) error { lists.Run(ctx, p.Log); return nil })
	p.lineup.SourceAccounts = lists.Account
	p.lineup.IsTelevision = lists.IsTelevision
	serve, err := fleetnode.Join(p.Node, p.first, db, p.lineup, func(names []string) { p.transcoder.FollowFleet(names) })
	if err != nil {
		return err
	}
	if p.transcoder, err = channels.NewTranscoder(p.Log, p.Registry, p.lineup, p.lineup.Fleet.Router().Encoders(nil)); err != nil {
		return err
	}
	p.routes = admin.Forwarder{Fleet: p.lineup.Fleet, Log: p.Log}.Routes(admin.WithCosts(admin.EncoderRoutes(p.transcoder), p.transcoder))
	p.routes = admin.WithSummaries(p.routes, p.lineup.Listed)
	p.warners = append(p.warners, db.Warnings, p.lineup.Fleet.Warnings)
	return serve()
}

// status is what /-/ready shows.
func (p *Part) status() admin.Status {
	s := admin.Status{Streams: len(p.transcoder.All())}
	for _, warnings := range p.warners {
		s.Problems = append(s.Problems, warnings()...)
	}
	return p.Node.Status(p.listeners.Status(s))
}

// client returns a client of an origin's ingest listener.
func (p *Part) client(origin, key string) (*upstream.Client, error) {
	base, err := url.Parse(origin)
	if err != nil {
		return nil, err
	}
	var h web.Header
	if key != "" {
		h.Set("Authorization", "Bearer "+key)
	}
	c, err := upstream.New(upstream.Options{Base: base, Log: p.Log, Registerer: p.Registry, Header: h, TLS: &tls.Config{MinVersion: tls.VersionTLS12}, MaxConns: 4096,
		Router: p.Transport.Router(membership.Ingest), Private: !p.first.Encoder.TrustNetwork})
	if err != nil {
		return nil, err
	}
	p.Life.OnStopBounded("client of "+base.Host, func() error { c.Close(); return nil })
	return c, nil
}

// prepare gets ready what a reload changes.
func (p *Part) prepare(c *reload.Changes, old, new *config.Origin) error {
	if err := p.PrepareAdmin(c, &new.Admin); err != nil {
		return err
	}
	if p.database != nil {
		if err := fleetnode.PrepareDatabase(c, p.database, old, new); err != nil {
			return err
		}
	}
	p.lineup.Prepare(new)
	c.Add(func() {
		if !transcoding.SamePublishers(old.Ingest.Publishers, new.Ingest.Publishers) {
			p.publishers.SetFile(new.Ingest.Publishers)
		}
		if err := p.transcoder.Apply(); err != nil {
			p.Log.Error("channels cannot be changed", "error", err)
		}
		p.SetLogLevel(new.Log)
	}, nil)
	return p.listeners.Prepare(c, listeners.Limits{}, listeners.Limits{}, listeners.Identity{TLS: &new.TLS})
}

// part returns what the encoder is to its admin listener. It is called once.
func (p *Part) part() admin.Part {
	var store journal.Store
	if p.database != nil {
		store = journal.InRecords(p.database, records.ChangeKind)
	} else if file := p.first.ChannelsFile(true); file != "" {
		store = journal.InFile(file + ".changes.jsonl")
	}
	return p.OpenChanges(api.PartEncoder, store, func(n *api.Node, host string) { p.DescribePublishers(core.OriginExposure(p.live.Get()), &n.URLs, host) })
}
