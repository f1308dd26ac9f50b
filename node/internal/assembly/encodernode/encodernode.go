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
	b := &Part{Node: n, first: cfg}
	b.Name = "encoder"
	b.live = reload.Live[config.Origin]{Prepare: b.prepare, Secrets: b.Secrets.Ledger.Origin}
	b.Secrets.Parts = []string{api.PartEncoder}
	b.Secrets.Held = append(b.Secrets.Held, func() []secrets.Held { return secrets.OfEncoder(b.live.Get()) })
	return b, b.assemble(b.live.Start(cfg))
}

// Part assembles the parts of an encoder, and changes them at a reload.
type Part struct {
	*core.Node
	first      *config.Origin // the config that the parts are made of
	live       reload.Live[config.Origin]
	publishers publishers.Keys
	lineup     *channels.Lineup
	transcoder *channels.Transcoder
	database   *postgres.Store // nil: the encoder is in no fleet
	routes     []admin.Route
	warners    []func() problem.List // of /-/ready
	listeners  listeners.Viewers     // none: it has only the certificates for RTMPS
}

func (b *Part) assemble(cfg *config.Origin) error {
	b.publishers.SetFile(cfg.Ingest.Publishers)
	open := b.openAlone
	if cfg.InFleet() {
		open = b.openInFleet
	}
	if err := open(cfg); err != nil {
		return err
	}
	transcoding.CarryFFmpeg(b.Node, b.lineup)
	b.warners = append(b.warners, transcoding.LimitWarnings(&cfg.Encoder))
	b.Life.Background("encoder", b.transcoder.Run)
	if err := b.encodeFilms(cfg); err != nil {
		return err
	}
	g := &publishers.Gate{Publishers: b.publishers.All, Open: !cfg.Ingest.Keyed(), Transcoder: b.transcoder}
	return transcoding.ServePublishers(b.Node, cfg, g, &b.listeners, nil)
}

// InForce returns the encoder's config, through which it is reloaded.
func (b *Part) InForce() *reload.Live[config.Origin] { return &b.live }

// Role returns what the encoder gives its node. It is called once.
func (b *Part) Role() core.Role {
	o := admin.Options{
		Part:   b.part(),
		Config: func() []byte { return b.live.Get().Effective() },
		Status: b.status,
		API:    b.routes,
		Page:   admin.Page{Name: b.Name, Version: b.Version},
	}
	return core.Role{Admin: o, Viewers: &b.listeners,
		Exposure: func() core.Exposure { return core.OriginExposure(b.live.Get()) },
		Drain:    func() config.Drain { return b.live.Get().Drain }}
}

// openAlone makes an encoder that pushes all its channels to the origins of its config.
func (b *Part) openAlone(cfg *config.Origin) error {
	var origins []web.Handler
	var ingests []*settings.Ingest
	for _, text := range cfg.Encoder.Origins {
		c, err := b.client(text, cfg.Encoder.Key)
		if err != nil {
			return fmt.Errorf("encoder.origins: %w", err)
		}
		origins = append(origins, c)
		ingests = append(ingests, &settings.Ingest{Client: c})
	}
	b.Settings.Follow = func(ctx context.Context) error { return b.Settings.FollowIngest(ctx, ingests) }
	b.reportTo(&cfg.Encoder, ingests)
	inMemory, err := records.Open(records.Options{}) // the file alone keeps the channels
	if err != nil {
		return err
	}
	b.Life.OnStopBounded("records", inMemory.Close)
	byAPI, err := added.Open(added.Options{Records: inMemory, File: cfg.ChannelsFile(true), Log: b.Log})
	if err != nil {
		return err
	}
	b.lineup = &channels.Lineup{Config: b.live.Get, Added: byAPI, PictureKey: watermarks.PictureKeyOf(origins)}
	if b.transcoder, err = channels.NewTranscoder(b.Log, b.Registry, b.lineup, origins...); err != nil {
		return err
	}
	b.Membership.OwnChannels = func() int { return len(b.transcoder.All()) }
	b.routes = admin.WithSummaries(admin.WithCosts(admin.EncoderRoutes(b.transcoder), b.transcoder), b.lineup.Listed)
	return nil
}

// openInFleet makes an encoder that pushes the channels that are placed on it to their origins.
func (b *Part) openInFleet(*config.Origin) error {
	db, err := fleetnode.OpenDatabase(b.Node, b.first, true, nil)
	if err != nil {
		return err
	}
	b.database = db
	b.Admin.Accounts = operators.New(operators.Options{Records: db, Lasts: true})
	b.Settings.Follow = settings.OpenStore(b.Settings.Keeper, db, api.OnEncoder).Run
	b.first = b.live.Start(b.LoadedOrigin())
	b.Reports.Traits = append(b.Reports.Traits, b.addTraits)
	if err := transcoding.FollowPublishers(b.Node, &b.publishers, db, b.first); err != nil {
		return err
	}
	keys := watermarks.New(watermarks.Options{Records: db, Sync: db.Sync, Log: b.Log})
	b.lineup = &channels.Lineup{Config: b.live.Get, PictureKey: keys.Pictures}
	lists, err := sources.Open(context.Background(), db)
	if err != nil { // the node starts without its database too
		b.Log.Warn("sources cannot be brought up to date, retrying", "error", err)
	}
	if b.lineup.Added, err = added.Open(added.Options{Records: db, ReadOthers: lists.CatchUp, Log: b.Log}); err != nil {
		return err
	}
	b.Life.Background("sources", func(ctx context.Context) error { lists.Run(ctx, b.Log); return nil })
	b.lineup.SourceAccounts = lists.Account
	b.lineup.IsTelevision = lists.IsTelevision
	serve, err := fleetnode.Join(b.Node, b.first, db, b.lineup, func(names []string) { b.transcoder.FollowFleet(names) })
	if err != nil {
		return err
	}
	if b.transcoder, err = channels.NewTranscoder(b.Log, b.Registry, b.lineup, b.lineup.Fleet.Router().Encoders(nil)); err != nil {
		return err
	}
	b.routes = admin.Forwarder{Fleet: b.lineup.Fleet, Log: b.Log}.Routes(admin.WithCosts(admin.EncoderRoutes(b.transcoder), b.transcoder))
	b.routes = admin.WithSummaries(b.routes, b.lineup.Listed)
	b.warners = append(b.warners, db.Warnings, b.lineup.Fleet.Warnings)
	return serve()
}

// status is what /-/ready shows.
func (b *Part) status() admin.Status {
	s := admin.Status{Streams: len(b.transcoder.All())}
	for _, warnings := range b.warners {
		s.Problems = append(s.Problems, warnings()...)
	}
	return b.Node.Status(b.listeners.Status(s))
}

// client returns a client of an origin's ingest listener.
func (b *Part) client(origin, key string) (*upstream.Client, error) {
	base, err := url.Parse(origin)
	if err != nil {
		return nil, err
	}
	var h web.Header
	if key != "" {
		h.Set("Authorization", "Bearer "+key)
	}
	c, err := upstream.New(upstream.Options{Base: base, Log: b.Log, Registerer: b.Registry, Header: h, TLS: &tls.Config{MinVersion: tls.VersionTLS12}, MaxConns: 4096,
		Router: b.Transport.Router(membership.Ingest), Private: !b.first.Encoder.TrustNetwork})
	if err != nil {
		return nil, err
	}
	b.Life.OnStopBounded("client of "+base.Host, func() error { c.Close(); return nil })
	return c, nil
}

// prepare gets ready what a reload changes.
func (b *Part) prepare(c *reload.Changes, old, new *config.Origin) error {
	if err := b.PrepareAdmin(c, &new.Admin); err != nil {
		return err
	}
	if b.database != nil {
		if err := fleetnode.PrepareDatabase(c, b.database, old, new); err != nil {
			return err
		}
	}
	b.lineup.Prepare(new)
	c.Add(func() {
		if !transcoding.SamePublishers(old.Ingest.Publishers, new.Ingest.Publishers) {
			b.publishers.SetFile(new.Ingest.Publishers)
		}
		if err := b.transcoder.Apply(); err != nil {
			b.Log.Error("channels cannot be changed", "error", err)
		}
		b.SetLogLevel(new.Log)
	}, nil)
	return b.listeners.Prepare(c, listeners.Limits{}, listeners.Limits{}, listeners.Identity{TLS: &new.TLS})
}

// part returns what the encoder is to its admin listener. It is called once.
func (b *Part) part() admin.Part {
	var store journal.Store
	if b.database != nil {
		store = journal.InRecords(b.database, records.ChangeKind)
	} else if file := b.first.ChannelsFile(true); file != "" {
		store = journal.InFile(file + ".changes.jsonl")
	}
	return b.OpenChanges(api.PartEncoder, store, func(n *api.Node, host string) { b.DescribePublishers(core.OriginExposure(b.live.Get()), &n.URLs, host) })
}
