package node

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/loop"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/titles/encryption"
	"weir/node/internal/titles/sources"
	"weir/node/titles/channels"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/images"
	"weir/origin/playout"
	"weir/origin/policy"
	"weir/origin/subscribers"
	"weir/origin/territories"
)

// waitForFilms is for how long after a start apps get no catalogue rather than one without videos. A bucket that stays
// away must not hide the live channels.
const waitForFilms = 30 * time.Second

// A catalogFeed gives the catalogue, which apps read, the origin's channels and their changes.
type catalogFeed struct {
	catalogOptions
	served   *catalog.Catalog
	opened   time.Time
	refusals images.Refusals
	images   *images.Store // set by openImages
	inputs   *territories.InputLog
	behind   chan struct{} // has a signal while there is a backlog

	// Only contents and changes use what follows: the last contents, and what they were made of.
	last      *catalog.Contents
	from      catalogSources
	settings  catalogSettings
	cursor    channels.Cursor         // up to which the catalogue has the changes of channels
	addresses channels.AddressCursor  // by which it has recognised their relays
	stale     []string                // further channels that it has to receive again
	backlog   []string                // those that it receives bit by bit, after a change that concerns all
	scheduled []string                // the channels that had schedules at from.schedules
	undefined map[string]bool         // what UndefinedNames returned at the cursor
	listed    *channels.FleetListings // those that the catalogue has
}

// catalogOptions are the parts of an origin that its catalogue is made of. All must be given.
type catalogOptions struct {
	config     func() *config.Origin // in force
	records    records.Store
	lineup     *channels.Lineup
	titles     *titleIndex
	library    *film.Library
	schedules  *playout.Playout
	listings   *listingMerger
	others     *otherOrigins
	encryption *encryption.Service
	sources    *sources.Store
	accounts   *subscribers.Accounts
	packages   *subscribers.Packages

	// These are not called before the node runs.
	assets    func() fleet.LocalAssets
	makeAsset func(context.Context, origin.AssetRequest) (origin.AssetInfo, error)
	rights    func() *territories.Registry

	readAfter  <-chan struct{} // is closed when the sources of the EPG may be read
	withEdge   bool            // the node has an edge too
	log        *slog.Logger
	registerer prometheus.Registerer
}

type catalogSources struct {
	config      *config.Origin
	edge        *config.Edge // its names are those of this service
	restreams   *channels.Restreams
	schedules   uint64
	fleet       *channels.FleetListings
	encrypted   *policy.Rules
	guides      *sources.Guides
	lists       sources.Lists
	refusals    time.Time
	unavailable error
}

// catalogSettings are what the catalogue reads of the configs, besides the settings of channels.
type catalogSettings struct {
	catalog     config.Catalog
	takesFrames bool
	publicURL   string
	listen      string
}

func catalogSettingsOf(cfg *config.Origin) catalogSettings {
	return catalogSettings{catalog: cfg.Catalog, takesFrames: hasFFmpeg(cfg), publicURL: cfg.PublicURL, listen: cfg.Listen}
}

func (s catalogSettings) showsImagesLike(other catalogSettings) bool {
	return s.takesFrames == other.takesFrames && s.catalog.FetchImages == other.catalog.FetchImages &&
		slices.Equal(s.catalog.Guide, other.catalog.Guide)
}

var (
	errCatalogBehind  = errors.New("the catalogue waits for what the other origin has")
	errCatalogJoining = errors.New("the catalogue waits for the channels of the fleet")
	errCatalogLoading = errors.New("the catalogue waits for the list of videos")
)

// openCatalog opens the catalogue, and returns its feed.
func openCatalog(with catalogOptions) (p *catalogFeed, err error) {
	cfg := with.config()
	p = &catalogFeed{catalogOptions: with, inputs: territories.NewInputLog(with.records), behind: make(chan struct{}, 1)}
	o := catalog.Options{
		Records:        p.records,
		Library:        &catalogLibrary{inForce: p.config, library: p.library, current: p.assets, listings: p.listings},
		Assets:         func() []catalog.Film { return catalogFilms(nil, nil, p.assets().Assets()) },
		Contents:       p.contents,
		Changes:        p.changes,
		Revision:       func() uint64 { return p.schedules.Revision() + p.inputs.Revision() },
		Qualities:      p.qualities,
		Published:      p.published,
		Airing:         p.airing,
		Cut:            p.cut,
		CutAgain:       p.cutAgain,
		AudienceOf:     p.audienceOf,
		Admit:          p.admit,
		Image:          p.imagePath,
		Elsewhere:      p.others.isElsewhere,
		Radio:          p.titles.isRadio,
		Running:        p.titles.running,
		AssetsRevision: func() uint64 { return p.assets().AssetsRevision() },
		RecordedSince:  func(ctx context.Context) map[string]time.Time { return p.lineup.Origin.RecordedSince(ctx) },
		ReadAfter:      p.readAfter,
		CheckMemory:    checkMemory,
		WithEdge:       p.withEdge,
		Log:            p.log,
		Registerer:     p.registerer,
	}
	if cfg.Store.Dir != "" {
		o.Dir = filepath.Join(cfg.Store.Dir, "catalog")
		o.KeepFree = int64(cfg.Store.KeepFree)
	}
	if p.served, err = catalog.New(o); err != nil {
		return nil, err
	}
	p.opened = time.Now()
	return p, nil
}

// cut makes an asset of a channel's past.
func (p *catalogFeed) cut(ctx context.Context, name, channel string, start, end time.Time) error {
	_, err := p.makeAsset(ctx, origin.AssetRequest{Asset: name, Channel: channel, Start: start, End: end})
	return err
}

// qualities returns the lowest quality of each channel here. Only subscribers' lists need that, and a store without records
// may still join a pair.
func (p *catalogFeed) qualities() map[string]catalog.Quality {
	if p.accounts.IsEmpty() {
		return nil
	}
	return channels.LowestQualities(p.lineup.Origin.Streams())
}

// published returns the date up to which all renditions of a channel are published, and whether its recordings should
// wait: the peer leads it, or an origin that may have a part of them is restarting.
func (p *catalogFeed) published(channel string) (until time.Time, wait bool) {
	s, _ := p.lineup.Origin.Stream(channel) // one that is not there has published nothing
	for _, r := range s.Renditions {
		if !r.Dead && (until.IsZero() || r.Ends.Before(until)) {
			until = r.Ends
		}
	}
	return until, s.Role == "follower" || p.others.mayReturnWith(channel)
}

// airing returns the date up to which a channel is published, and whether its playlists end there. Of a pair, only the
// leader says so.
func (p *catalogFeed) airing(channel string) (until time.Time, ended bool) {
	s, _ := p.lineup.Origin.Stream(channel) // one that is not there has published nothing
	for _, r := range s.Renditions {
		if s.Role != "follower" && r.Ends.After(until) {
			until = r.Ends
		}
	}
	return until, s.Ended
}

// isBehind reports whether the other origin may list more. Videos can take hours to copy, but are listed before that.
func (p *catalogFeed) isBehind() bool {
	s := p.others.peer.status()
	library := p.library
	copiesFilms := slices.Equal(s.Behind, []string{library.Shared().Name()}) && library.ListsPeer()
	return !s.Ready && !copiesFilms
}

// sourcesNow returns what the contents are to be made of.
func (p *catalogFeed) sourcesNow() catalogSources {
	from := catalogSources{fleet: p.listings.refresh(), schedules: p.listings.revision(), config: p.config(),
		encrypted: p.encryption.Listed()}
	if p.others.fleet != nil && from.fleet == nil {
		from.unavailable = errCatalogJoining
	} else if p.others.peer.isPaired() && p.isBehind() {
		from.unavailable = errCatalogBehind
	} else if !p.library.Loaded() && time.Since(p.opened) < waitForFilms {
		from.unavailable = errCatalogLoading
	}
	from.edge, from.restreams = p.lineup.EdgeConfig(), p.lineup.Restreams()
	from.guides, from.lists = p.sources.Guides(), p.sources.Lists()
	from.refusals = p.refusals.Revised()
	return from
}

// contents returns what the origin has besides videos and assets. The catalogue makes one call at a time. Only the first
// contents have the channels, and changes brings the differences.
func (p *catalogFeed) contents() *catalog.Contents {
	before := p.cursor
	names, all := p.lineup.Advance(&p.cursor)
	if all {
		var some []string
		some, all = p.lineup.Concerned(before, p.cursor, channels.ListsDifferently)
		p.backlog = slices.AppendSeq(append(p.backlog, some...), maps.Keys(p.undefined))
	}
	was, from, settings := p.from, p.sourcesNow(), p.settings
	if from.config != was.config || from.edge != was.edge {
		settings = catalogSettingsOf(from.config)
		all = all || settings.catalog.TimeZone != p.settings.catalog.TimeZone
		p.backlog = append(p.backlog, p.lineup.AdvanceAddresses(&p.addresses)...)
	}
	isFirst := p.last == nil || (from.fleet == nil) != (was.fleet == nil)
	p.from, p.stale = from, names
	if all && !isFirst {
		p.backlog = p.allNames()
	}
	if !isFirst && from.restreams != was.restreams {
		p.stale = slices.AppendSeq(p.stale, maps.Keys(was.restreams.Into))
		p.stale = slices.AppendSeq(p.stale, maps.Keys(from.restreams.Into))
	}
	if !isFirst {
		p.stale = append(p.stale, from.lists.Differences(was.lists)...)
	}
	if isFirst || from.schedules != was.schedules {
		scheduled := p.schedules.Names()
		p.stale = slices.Concat(p.stale, p.scheduled, scheduled)
		p.scheduled = scheduled
	}
	if !isFirst && from.encrypted == was.encrypted && from.guides == was.guides && from.refusals == was.refusals &&
		errors.Is(from.unavailable, was.unavailable) && reflect.DeepEqual(settings, p.settings) {
		return p.last
	}
	cfg := from.config
	c := &catalog.Contents{Unavailable: from.unavailable, Zone: cfg.Catalog.Zone(), MaxAge: cfg.Catalog.MaxAge, URL: cfg.Catalog.URL,
		PublicURL: web.PublicURL(cfg.PublicURL), OnPort80: config.OnPort80(cfg.Listen),
		GuideEvery: cfg.Catalog.GuideEvery, GuideLimit: int64(cfg.Catalog.GuideLimit), Languages: cfg.Catalog.Languages,
		Encrypted: encryption.ForDirectory(*from.encrypted)}
	c.TakesFrames = settings.takesFrames
	c.KeepsImages = from.guides == was.guides && from.refusals == was.refusals && settings.showsImagesLike(p.settings)
	c.PastInputs = p.inputs.Of
	c.RefusesImage = func(ref catalog.ImageRef) bool { return p.refusals.Has(images.Source(ref)) }
	c.Guides, c.GuideHosts = from.guides.After(cfg.Catalog.Guide)
	c.GuideOwners, c.GuideShifts = from.guides.Owners(cfg.Catalog.Guide), cfg.Catalog.Shifts()
	if isFirst {
		c.Channels = p.allChannels(c.Zone)
	} else {
		c.KeepsChannels = true
	}
	p.last, p.settings = c, settings
	return c
}

// allNames returns the channels that the catalogue may have.
func (p *catalogFeed) allNames() []string {
	switch {
	case p.others.fleet == nil:
		return p.lineup.NamesWith(p.undefined)
	case p.from.fleet == nil:
		return nil
	}
	return append(p.from.fleet.Names(), p.lineup.APINames()...)
}

// allChannels returns the channels for contents that replace all that the catalogue has.
func (p *catalogFeed) allChannels(zone *time.Location) (all []catalog.Channel) {
	p.stale, p.backlog, p.listed = nil, nil, p.from.fleet
	if p.others.fleet == nil {
		p.undefined = p.lineup.UndefinedNames()
	}
	for _, c := range p.channels(p.allNames(), zone) {
		if c != nil { // else it was removed meanwhile
			all = append(all, *c)
		}
	}
	return all
}

// relistAtOnce is how many channels of the backlog the catalogue receives in one call, for which its readers wait.
const relistAtOnce = 100

// changes returns the channels that differ from what the catalogue has, and some of the backlog.
func (p *catalogFeed) changes() map[string]*catalog.Channel {
	names := append(p.stale, p.comingAndGoing()...)
	n := min(len(p.backlog), relistAtOnce)
	names = append(names, p.backlog[:n]...)
	p.stale, p.backlog = nil, p.backlog[n:]
	if len(p.backlog) > 0 {
		loop.Wake(p.behind)
	}
	return p.channels(names, p.last.Zone)
}

// clearBacklog has the catalogue take the backlog without waiting for requests, until ctx is done.
func (p *catalogFeed) clearBacklog(ctx context.Context) error {
	for {
		select {
		case <-p.behind:
			p.served.TakeChanges()
		case <-ctx.Done():
			return nil
		}
	}
}

// comingAndGoing returns the channels that have changed since its last call, but not by this node's config or the API.
func (p *catalogFeed) comingAndGoing() []string {
	if p.others.fleet == nil {
		was := p.undefined
		p.undefined = p.lineup.UndefinedNames()
		return channels.Differing(was, p.undefined)
	}
	if p.listed == p.from.fleet {
		return nil
	}
	names, all := p.from.fleet.Differences(p.listed)
	p.listed = p.from.fleet
	if all {
		p.backlog = p.allNames()
	}
	return append(names, p.schedules.Names()...) // they were configured anew with it
}

// channels returns some channels for the catalogue, with nil for one that is not listed.
func (p *catalogFeed) channels(names []string, zone *time.Location) map[string]*catalog.Channel {
	switch {
	case len(names) == 0 || p.others.fleet != nil && p.listed == nil:
		return nil
	case p.others.fleet != nil:
		return p.fleetChannels(names)
	}
	l := p.lineup
	some := make(map[string]*catalog.Channel, len(names))
	for _, name := range names {
		some[name] = nil
		if l.Config().Channels.IsInFile(name) || p.undefined[name] || l.Added.Definition(name) != nil {
			some[name] = new(p.channel(name, channels.ListingOf(new(l.Settings(name))), zone))
		}
	}
	return some
}

// fleetChannels is channels in a fleet, where each has the zone of its node.
func (p *catalogFeed) fleetChannels(names []string) map[string]*catalog.Channel {
	some, zones := map[string]*catalog.Channel{}, map[string]*time.Location{}
	for _, name := range names {
		if !p.listed.Has(name) && !p.lineup.IsFromAPI(name) {
			some[name] = nil
			continue
		}
		l := p.listed.Of(name)
		if zones[l.Zone] == nil {
			zones[l.Zone] = (&config.Catalog{TimeZone: l.Zone}).Zone()
		}
		some[name] = new(p.channel(name, p.lineup.WithDefinition(name, l), zones[l.Zone]))
	}
	return some
}

func (p *catalogFeed) channel(name string, cfg channels.Listing, zone *time.Location) catalog.Channel {
	c := catalog.Channel{Name: name, Listing: cfg.Entry(), CatchUp: cfg.Depth, Keeps: cfg.Depth, Window: cfg.Window}
	c.List = p.from.lists.Of(name)
	c.Event = p.lineup.EventOf(name, cfg.Event)
	c.Relays = slices.Concat(cfg.Relays, p.lineup.Relays(name))
	for _, title := range p.lineup.Restreams().Into[name] {
		c.Relays = append(c.Relays, catalog.Relayed{Title: title})
	}
	if len(cfg.Programmes) > 0 {
		c.Programmes = append(c.Programmes, func(from, to time.Time) []catalog.Programme { return cfg.Guide(from, to, zone) })
	}
	if programmes, status := p.guide(name); programmes != nil {
		c.Programmes = append(c.Programmes, programmes)
		c.Loading = func() bool { return p.schedules.IsPlanning(name) }
		c.CatchUp, c.Keeps, c.Window = status.DVR, 0, status.Window
		c.Event = catalog.Event{} // a schedule has no start and no end
	}
	return c
}
