package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"

	"weir/encoder/added"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
	"weir/internal/transport/hostaddr"
	"weir/internal/transport/upstream"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/control/secrets"
	"weir/node/control/settings"
	"weir/node/internal/control/operators"
	"weir/node/internal/titles/publishers"
	"weir/node/internal/titles/sources"
	"weir/node/operations/admin"
	"weir/node/titles/channels"
	"weir/node/titles/watermarks"
)

// NewEncoder assembles a node that encodes the channels of an origin's config and pushes them to the origins
// that it names. It also encodes pieces of their videos, where they allow that.
func NewEncoder(o Options[config.Origin]) (*Node, error) {
	n, err := newNode(&o)
	if err != nil {
		return nil, err
	}
	if err := o.Config.Check(); err != nil && o.state == "" { // weir serve has checked it by its own rules
		return nil, err
	}
	if len(o.Config.Encoder.Origins) == 0 && !o.Config.InFleet() {
		return nil, errors.New("encoder.origins: name the origins to push to, as in [http://origin1:8081] (--origin URL), or the database of their fleet")
	}
	layers := openLayers(n, &o, true)
	if n.core.secrets.ledger, err = secrets.OpenEncodersLedger(o.Config.ChannelsFile(true)); err != nil {
		return nil, err
	}
	var encoder *encodeNode
	if err = n.core.openAdmin(o.Config.Admin.Listen); err == nil {
		encoder, err = newEncodeNode(n.core, o.Config)
	}
	if err == nil {
		err = layers.govern(n, encoder.inForce(), encoder.role())
	}
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// newEncodeNode makes the parts of an encoder in n. After an error the caller closes n.
func newEncodeNode(n *coreNode, cfg *config.Origin) (*encodeNode, error) {
	b := &encodeNode{coreNode: n, first: cfg}
	b.name = "encoder"
	b.live = live[config.Origin]{prepare: b.prepare, secrets: b.secrets.ledger.Origin}
	b.secrets.parts = []string{api.PartEncoder}
	b.secrets.held = append(b.secrets.held, func() []secrets.Held { return secrets.OfEncoder(b.live.get()) })
	return b, b.assemble(b.live.start(cfg))
}

// encodeNode assembles the parts of an encoder, and changes them at a reload.
type encodeNode struct {
	*coreNode
	first      *config.Origin // the config that the parts are made of
	live       live[config.Origin]
	publishers publishers.Keys
	lineup     *channels.Lineup
	transcoder *channels.Transcoder
	database   *postgres.Store // nil: the encoder is in no fleet
	routes     []admin.Route
	warners    []func() problem.List // of /-/ready
	listeners  viewerListeners       // none: it has only the certificates for RTMPS
}

func (b *encodeNode) assemble(cfg *config.Origin) error {
	b.publishers.SetFile(cfg.Ingest.Publishers)
	open := b.openAlone
	if cfg.InFleet() {
		open = b.openInFleet
	}
	if err := open(cfg); err != nil {
		return err
	}
	carryFFmpeg(b.coreNode, b.lineup)
	b.warners = append(b.warners, limitWarnings(&cfg.Encoder))
	b.life.background("encoder", b.transcoder.Run)
	if err := b.encodeFilms(cfg); err != nil {
		return err
	}
	g := &publishers.Gate{Publishers: b.publishers.All, Open: !cfg.Ingest.Keyed(), Transcoder: b.transcoder}
	return servePublishers(b.coreNode, cfg, g, &b.listeners, nil)
}

// inForce returns the encoder's config, through which it is reloaded.
func (b *encodeNode) inForce() *live[config.Origin] { return &b.live }

// role returns what the encoder gives its node. It is called once.
func (b *encodeNode) role() role {
	o := admin.Options{
		Part:   b.part(),
		Config: func() []byte { return b.live.get().Effective() },
		Status: b.status,
		API:    b.routes,
		Page:   admin.Page{Name: b.name, Version: b.version},
	}
	return role{admin: o, viewers: &b.listeners,
		exposure: func() exposure { return originExposure(b.live.get()) },
		drain:    func() config.Drain { return b.live.get().Drain }}
}

// openAlone makes an encoder that pushes all its channels to the origins of its config.
func (b *encodeNode) openAlone(cfg *config.Origin) error {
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
	b.settings.follow = func(ctx context.Context) error { return b.settings.FollowIngest(ctx, ingests) }
	b.reportTo(&cfg.Encoder, ingests)
	inMemory, err := records.Open(records.Options{}) // the file alone keeps the channels
	if err != nil {
		return err
	}
	b.life.onStopBounded("records", inMemory.Close)
	byAPI, err := added.Open(added.Options{Records: inMemory, File: cfg.ChannelsFile(true), Log: b.log})
	if err != nil {
		return err
	}
	b.lineup = &channels.Lineup{Config: b.live.get, Added: byAPI, PictureKey: watermarks.PictureKeyOf(origins)}
	if b.transcoder, err = channels.NewTranscoder(b.log, b.registry, b.lineup, origins...); err != nil {
		return err
	}
	b.membership.ownChannels = func() int { return len(b.transcoder.All()) }
	b.routes = admin.WithSummaries(admin.WithCosts(admin.EncoderRoutes(b.transcoder), b.transcoder), b.lineup.Listed)
	return nil
}

// openInFleet makes an encoder that pushes the channels that are placed on it to their origins.
func (b *encodeNode) openInFleet(*config.Origin) error {
	db, err := openDatabase(b.coreNode, b.first, true, nil)
	if err != nil {
		return err
	}
	b.database = db
	b.admin.accounts = operators.New(operators.Options{Records: db, Lasts: true})
	b.settings.follow = settings.OpenStore(b.settings.Keeper, db, api.OnEncoder).Run
	b.first = b.live.start(b.loadedOrigin())
	b.reports.traits = append(b.reports.traits, b.addTraits)
	if err := followPublishers(b.coreNode, &b.publishers, db, b.first); err != nil {
		return err
	}
	keys := watermarks.New(watermarks.Options{Records: db, Sync: db.Sync, Log: b.log})
	b.lineup = &channels.Lineup{Config: b.live.get, PictureKey: keys.Pictures}
	lists, err := sources.Open(context.Background(), db)
	if err != nil { // the node starts without its database too
		b.log.Warn("sources cannot be brought up to date, retrying", "error", err)
	}
	if b.lineup.Added, err = added.Open(added.Options{Records: db, ReadOthers: lists.CatchUp, Log: b.log}); err != nil {
		return err
	}
	b.life.background("sources", func(ctx context.Context) error { lists.Run(ctx, b.log); return nil })
	b.lineup.SourceAccounts = lists.Account
	b.lineup.IsTelevision = lists.IsTelevision
	serve, err := joinFleet(b.coreNode, b.first, db, b.lineup, func(names []string) { b.transcoder.FollowFleet(names) })
	if err != nil {
		return err
	}
	if b.transcoder, err = channels.NewTranscoder(b.log, b.registry, b.lineup, b.lineup.Fleet.Router().Encoders(nil)); err != nil {
		return err
	}
	b.routes = admin.Forwarder{Fleet: b.lineup.Fleet, Log: b.log}.Routes(admin.WithCosts(admin.EncoderRoutes(b.transcoder), b.transcoder))
	b.routes = admin.WithSummaries(b.routes, b.lineup.Listed)
	b.warners = append(b.warners, db.Warnings, b.lineup.Fleet.Warnings)
	return serve()
}

// status is what /-/ready shows.
func (b *encodeNode) status() admin.Status {
	s := admin.Status{Streams: len(b.transcoder.All())}
	for _, warnings := range b.warners {
		s.Problems = append(s.Problems, warnings()...)
	}
	return b.coreNode.status(b.listeners.status(s))
}

// client returns a client of an origin's ingest listener.
func (b *encodeNode) client(origin, key string) (*upstream.Client, error) {
	base, err := url.Parse(origin)
	if err != nil {
		return nil, err
	}
	var h web.Header
	if key != "" {
		h.Set("Authorization", "Bearer "+key)
	}
	c, err := upstream.New(upstream.Options{Base: base, Log: b.log, Registerer: b.registry, Header: h, TLS: &tls.Config{MinVersion: tls.VersionTLS12}, MaxConns: 4096,
		Router: b.transport.Router(membership.Ingest), Private: !b.first.Encoder.TrustNetwork})
	if err != nil {
		return nil, err
	}
	b.life.onStopBounded("client of "+base.Host, func() error { c.Close(); return nil })
	return c, nil
}

// dialIngest returns dial with the rule of encoder.trust_network for the origins that have no TLS.
func dialIngest(cfg *config.Encoder, dial hostaddr.Dial) hostaddr.Dial {
	isPlain := map[string]bool{}
	for _, text := range cfg.Origins {
		if u, err := url.Parse(text); err == nil && u.Scheme == "http" && !cfg.TrustNetwork {
			isPlain[net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80"))] = true
		}
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if isPlain[address] {
			return hostaddr.PrivateOnly(dial)(ctx, network, address)
		}
		return dial(ctx, network, address)
	}
}

// prepare gets ready what a reload changes.
func (b *encodeNode) prepare(c *changes, old, new *config.Origin) error {
	if err := b.prepareAdmin(c, &new.Admin); err != nil {
		return err
	}
	if b.database != nil {
		if err := prepareDatabase(c, b.database, old, new); err != nil {
			return err
		}
	}
	b.lineup.Prepare(new)
	c.add(func() {
		if !samePublishers(old.Ingest.Publishers, new.Ingest.Publishers) {
			b.publishers.SetFile(new.Ingest.Publishers)
		}
		if err := b.transcoder.Apply(); err != nil {
			b.log.Error("channels cannot be changed", "error", err)
		}
		b.setLogLevel(new.Log)
	}, nil)
	return b.listeners.prepare(c, serverLimits{}, serverLimits{}, identity{tls: &new.TLS})
}
