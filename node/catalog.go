package node

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"weir/internal/transport/web"
	"weir/node/admin"
	"weir/node/channels"
	"weir/node/config"
	"weir/node/encryption"
	"weir/node/sources"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/film"
	"weir/origin/images"
	"weir/origin/policy"
)

// waitForFilms is for how long after a start apps get no catalogue rather than one without videos. A bucket that stays
// away must not hide the live channels.
const waitForFilms = 30 * time.Second

// catalogPart is what apps read.
type catalogPart struct {
	// schedule returns the programmes of a channel that is made of videos, and how far back it plays. programmes is nil
	// for any other channel.
	schedule func(channel string) (programmes func(from, to time.Time) []catalog.Programme, catchUp time.Duration)

	noSubscribers func() bool
	refusals      images.Refusals

	served  *catalog.Catalog
	opened  time.Time
	reloads atomic.Uint64 // counts changes of the schedules, which follow those of the config

	merging sync.Mutex // is held while merged, view or the schedules are replaced
	merged  atomic.Pointer[channels.FleetListings]
	view    <-chan struct{} // of the fleet that merged was made of

	// Only catalogContents and catalogChanges use what follows: the last contents, and what they were made of.
	contents  *catalog.Contents
	from      catalogSources
	added     uint64                  // the revision of the added channels that the catalogue has
	undefined map[string]bool         // what UndefinedNames returned then
	listed    *channels.FleetListings // those that the catalogue has
}

type catalogSources struct {
	config      *config.Origin
	reloads     uint64
	fleet       *channels.FleetListings
	encrypted   *policy.Rules
	guides      *sources.Guides
	refusals    time.Time
	noSteady    bool
	noTS        bool
	unavailable error
}

var (
	errCatalogBehind  = errors.New("the catalogue waits for what the other origin has")
	errCatalogJoining = errors.New("the catalogue waits for the channels of the fleet")
	errCatalogLoading = errors.New("the catalogue waits for the list of videos")
)

func (b *originNode) openCatalog(cfg *config.Origin) (err error) {
	o := catalog.Options{Contents: b.catalogContents, Library: &catalogLibrary{node: b}, Records: b.records,
		Published: b.published, Elsewhere: b.isElsewhere, Radio: b.isRadio, Log: b.log, Registerer: b.o.Registry,
		Cut: func(ctx context.Context, name, channel string, start, end time.Time) error {
			_, err := b.jobs.MakeAsset(ctx, origin.AssetRequest{Asset: name, Channel: channel, Start: start, End: end})
			return err
		}}
	o.Changes, o.Qualities = b.catalogChanges, b.qualities
	o.RecordedSince = func(ctx context.Context) map[string]time.Time { return b.origin.RecordedSince(ctx) }
	o.Image = b.imagePath
	if cfg.Store.Dir != "" {
		o.Dir, o.KeepFree = filepath.Join(cfg.Store.Dir, "catalog"), int64(cfg.Store.KeepFree)
	}
	if b.catalog.served, err = catalog.New(o); err != nil {
		return err
	}
	b.catalog.opened = time.Now()
	return nil
}

func (b *originNode) serveCatalog(cfg *config.Origin) error {
	c := b.catalog.served
	if cfg.Catalog.Serve {
		b.public = c.Viewers(b.public)
	}
	b.routes = append(b.routes, admin.CatalogRoutes(c)...)
	b.routes = append(b.routes, admin.ScheduleRoutes(b.playout.Playout, b.scheduler(), c)...)
	b.serveSources()
	b.warners = append(b.warners, c.Warnings)
	b.life.background("catalogue", c.Run)
	if b.fleet != nil {
		b.life.background("listings for the fleet", b.lineup.ReportGone)
	}
	return nil
}

// fleetListings returns the listings of the origin's fleet; nil: it is in none, or has not read them yet. It puts their
// schedules in force.
func (b *originNode) fleetListings() *channels.FleetListings {
	if b.fleet == nil || !b.fleet.Started() {
		return nil
	}
	p := &b.catalog
	p.merging.Lock()
	defer p.merging.Unlock()
	view, old := b.fleet.Changed(), p.merged.Load()
	if old != nil && p.view == view {
		return old
	}
	lineup := b.fleet.Lineup()
	lineup.Listings[b.fleet.Name()] = b.lineup.EncodedListings() // a reload counts here also while the database is away
	m := channels.MergeListings(lineup, old)
	p.view = view
	b.encryption.Learn(m.Encryption...)
	b.configureSchedules(m)
	p.merged.Store(m)
	return m
}

// qualities returns the lowest quality of each channel here. Only subscribers' lists need that, and a store without records
// may still join a pair.
func (b *originNode) qualities() map[string]catalog.Quality {
	if b.catalog.noSubscribers() {
		return nil
	}
	return channels.LowestQualities(b.origin.Streams())
}

// isElsewhere reports whether a channel is placed on another origin of the fleet.
func (b *originNode) isElsewhere(channel string) bool {
	if b.fleet == nil {
		return false
	}
	p := b.fleet.Placement(channel)
	return p != nil && p.Origin != "" && p.Origin != b.fleet.Here()
}

// published returns the date up to which all renditions of a channel are published, and whether its recordings should
// wait: the peer leads it, or an origin that may have a part of them is restarting.
func (b *originNode) published(channel string) (until time.Time, wait bool) {
	s, _ := b.origin.Stream(channel) // one that is not there has published nothing
	for _, r := range s.Renditions {
		if !r.Dead && (until.IsZero() || r.Ends.Before(until)) {
			until = r.Ends
		}
	}
	return until, s.Role == "follower" || b.siblings != nil && b.siblings.MayReturnWith(channel)
}

// catalogIsBehind reports whether the other origin may list more. Videos can take hours to copy, but are listed before that.
func (b *originNode) catalogIsBehind() bool {
	s, library := b.origin.PeerStatus(), b.films.library
	copiesFilms := slices.Equal(s.Behind, []string{library.Shared().Name()}) && library.ListsPeer()
	return !s.Ready && !copiesFilms
}

// catalogContents returns what the origin has besides videos and assets. The catalogue makes one call at a time.
func (b *originNode) catalogContents() *catalog.Contents {
	p, library := &b.catalog, b.films.library
	added := b.added.Revision()
	from := catalogSources{reloads: p.reloads.Load(), config: b.live.get(), fleet: b.fleetListings(), encrypted: b.encryption.Listed()}
	if b.fleet != nil && from.fleet == nil {
		from.unavailable = errCatalogJoining
	} else if b.isPaired() && b.catalogIsBehind() {
		from.unavailable = errCatalogBehind
	} else if !library.Loaded() && time.Since(p.opened) < waitForFilms {
		from.unavailable = errCatalogLoading
	}
	from.guides = b.sources.Guides()
	from.refusals = p.refusals.Revised()
	peer := b.origin.PeerStatus()
	from.noSteady = from.fleet != nil && from.fleet.NoSteady || peer.NoSteady
	from.noTS = from.fleet != nil && from.fleet.NoTS || peer.NoTS
	if p.from.fleet != nil { // catalogChanges brings the difference
		p.from.fleet = from.fleet
	}
	if from == p.from {
		return p.contents
	}
	cfg := from.config
	var names []string
	p.added, p.listed = added, from.fleet
	if b.fleet == nil {
		p.undefined = b.lineup.UndefinedNames()
		names = b.lineup.NamesWith(p.undefined)
	}
	c := &catalog.Contents{Unavailable: from.unavailable, Zone: cfg.Catalog.Zone(), MaxAge: cfg.Catalog.MaxAge, URL: cfg.Catalog.URL,
		PublicURL: web.PublicURL(cfg.PublicURL), OnPort80: config.OnPort80(cfg.Listen),
		GuideEvery: cfg.Catalog.GuideEvery, GuideLimit: int64(cfg.Catalog.GuideLimit), Languages: cfg.Catalog.Languages,
		Encrypted: encryption.ForDirectory(*from.encrypted), NoSteady: from.noSteady, NoTS: from.noTS}
	c.RefusesImage = func(ref catalog.ImageRef) bool { return p.refusals.Has(images.Source(ref)) }
	c.Guides, c.GuideHosts = from.guides.After(cfg.Catalog.Guide)
	for _, name := range names {
		c.Channels = append(c.Channels, p.channel(name, channels.ListingOf(new(b.lineup.Settings(name))), c.Zone))
	}
	if from.fleet != nil {
		for _, x := range b.fleetChannels(append(from.fleet.Names(), b.lineup.APINames()...)) {
			if x != nil { // else it was removed meanwhile
				c.Channels = append(c.Channels, *x)
			}
		}
	}
	p.contents, p.from = c, from
	return c
}

// catalogChanges returns the channels that differ from what the catalogue has.
func (b *originNode) catalogChanges() map[string]*catalog.Channel {
	if b.fleet != nil {
		return b.fleetChanges()
	}
	p, l := &b.catalog, b.lineup
	names, added := l.Added.ChangedSince(p.added)
	undefined := l.UndefinedNames()
	names = append(names, channels.Differing(p.undefined, undefined)...)
	p.added, p.undefined = added, undefined
	if len(names) == 0 {
		return nil
	}
	changed, inFile := map[string]*catalog.Channel{}, l.Config().Channels.InFile()
	for _, name := range names {
		changed[name] = nil
		if _, named := inFile[name]; named || undefined[name] || l.Added.Definition(name) != nil {
			changed[name] = new(p.channel(name, channels.ListingOf(new(l.Settings(name))), p.contents.Zone))
		}
	}
	return changed
}

// fleetChanges is catalogChanges in a fleet.
func (b *originNode) fleetChanges() map[string]*catalog.Channel {
	p := &b.catalog
	if p.listed == nil {
		return nil
	}
	names, added := b.added.ChangedSince(p.added)
	if p.listed != p.from.fleet { // the schedules were configured anew with it
		names = slices.Concat(names, p.from.fleet.Differences(p.listed, b.lineup.APINames), b.playout.Names())
	}
	p.added, p.listed = added, p.from.fleet
	return b.fleetChannels(names)
}

// fleetChannels returns some channels for the catalogue, with nil for one that the fleet does not list.
func (b *originNode) fleetChannels(names []string) map[string]*catalog.Channel {
	some, zones := map[string]*catalog.Channel{}, map[string]*time.Location{}
	for _, name := range names {
		if !b.catalog.listed.Has(name) && !b.lineup.IsFromAPI(name) {
			some[name] = nil
			continue
		}
		l := b.catalog.listed.Of(name)
		if zones[l.Zone] == nil {
			zones[l.Zone] = (&config.Catalog{TimeZone: l.Zone}).Zone()
		}
		some[name] = new(b.catalog.channel(name, b.lineup.WithDefinition(name, l), zones[l.Zone]))
	}
	return some
}

func (p *catalogPart) channel(name string, cfg channels.Listing, zone *time.Location) catalog.Channel {
	c := catalog.Channel{Name: name, Listing: cfg.Entry(), CatchUp: cfg.Depth, Keeps: cfg.Depth}
	if len(cfg.Programmes) > 0 {
		c.Programmes = append(c.Programmes, func(from, to time.Time) []catalog.Programme { return cfg.Guide(from, to, zone) })
	}
	if p.schedule != nil {
		if programmes, catchUp := p.schedule(name); programmes != nil {
			c.Programmes, c.CatchUp, c.Keeps = append(c.Programmes, programmes), catchUp, 0
		}
	}
	return c
}

// A catalogLibrary has the origin's videos and assets.
type catalogLibrary struct {
	node *originNode

	// Only Films uses what follows: its last result, and what that was made of.
	all      []catalog.Film
	config   *config.Origin
	fleet    *channels.NodeListings
	revision uint64
	assets   []origin.AssetInfo
}

// Film implements [catalog.Library].
func (l *catalogLibrary) Film(name string) (catalog.Film, bool) {
	configured := filmListings(l.node.live.get(), l.node.catalog.nodeListings())
	if f, ok := l.node.films.library.Get(name); ok {
		return catalogFilms(configured, []film.Info{f}, nil)[0], true
	}
	if a, ok := l.node.films.assets.Asset(name); ok {
		return catalogFilms(configured, nil, []origin.AssetInfo{a})[0], true
	}
	return catalog.Film{}, false
}

// Films implements [catalog.Library].
func (l *catalogLibrary) Films() []catalog.Film {
	library := l.node.films.library
	cfg, merged, revision, assets := l.node.live.get(), l.node.catalog.nodeListings(), library.Revision(), l.node.films.assets.Assets()
	if cfg != l.config || merged != l.fleet || revision != l.revision || !slices.EqualFunc(assets, l.assets, func(x, y origin.AssetInfo) bool {
		return x.Asset == y.Asset && x.Channel == y.Channel && x.Start.Equal(y.Start) && x.Duration == y.Duration
	}) {
		l.all, l.config, l.fleet, l.revision, l.assets = catalogFilms(filmListings(cfg, merged), library.List(), assets), cfg, merged, revision, assets
	}
	return l.all
}

// nodeListings returns those of the origin's fleet, or nil.
func (p *catalogPart) nodeListings() *channels.NodeListings {
	if m := p.merged.Load(); m != nil {
		return m.NodeListings
	}
	return nil
}

// filmListings returns what the config files say of videos and assets.
func filmListings(cfg *config.Origin, merged *channels.NodeListings) []config.FilmListing {
	if merged != nil {
		return merged.Films
	}
	return cfg.Catalog.Films
}

func catalogFilms(configured []config.FilmListing, films []film.Info, assets []origin.AssetInfo) []catalog.Film {
	all := make([]catalog.Film, 0, len(films)+len(assets))
	for _, f := range films {
		l := catalog.Listing{Title: f.Title, Description: f.Description, Tags: f.Tags, Facts: f.Facts}
		if f.SeriesPoster {
			l.SeriesImage, l.SeriesImageWins = "/vod/"+f.Name+"/series.jpg", f.ChosenSeriesPoster
		}
		if f.Poster {
			l.Image = "/vod/" + f.Name + "/poster.jpg"
		}
		all = append(all, catalog.Film{Name: f.Name, Listing: l, Duration: f.Duration, Made: f.Made, Subtitled: f.Subtitled || len(f.Subtitles) > 0})
	}
	for _, a := range assets {
		all = append(all, catalog.Film{Name: a.Asset, Duration: a.Duration, Channel: a.Channel, Start: a.Start, Made: a.Made,
			Gaps: a.Gaps, Subtitled: a.Subtitled})
	}
	byName := make(map[string]*config.FilmListing, len(configured))
	for i := range configured {
		byName[configured[i].Name] = &configured[i]
	}
	for i := range all {
		if f := byName[all[i].Name]; f != nil {
			all[i].Listing = f.Over(all[i].Listing)
		}
	}
	return all
}
