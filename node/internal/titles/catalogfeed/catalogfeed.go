// Package catalogfeed gives an origin's catalogue its channels, videos and recordings, and their changes.
//
// It promises that a change of one channel costs the same beside thousands, and that a change of all reaches the
// catalogue in batches, so that no request waits for the whole.
package catalogfeed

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
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/encryption"
	"weir/node/internal/titles/listings"
	"weir/node/internal/titles/sources"
	"weir/node/internal/titles/titleindex"
	"weir/node/system/resources"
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

// waitForVideos is for how long after a start apps get no catalogue rather than one without videos. A bucket that stays
// away must not hide the live channels.
const waitForVideos = 30 * time.Second

// A Feed gives the catalogue, which apps read, the origin's channels and their changes.
type Feed struct {
	Options
	Catalog  *catalog.Catalog
	opened   time.Time
	refusals images.Refusals
	images   *images.Store // set by OpenImages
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

// Options are the parts of an origin that its catalogue is made of. All must be given.
type Options struct {
	Config     func() *config.Origin // in force
	Records    records.Store
	Lineup     *channels.Lineup
	Titles     *titleindex.Index
	Library    *film.Library
	Schedules  *playout.Playout
	Listings   *listings.Merger
	Others     *peers.Origins
	Encryption *encryption.Service
	Sources    *sources.Store
	Accounts   *subscribers.Accounts
	Packages   *subscribers.Packages

	// These are not called before the node runs.
	Recordings func() fleet.LocalAssets
	MakeAsset  func(context.Context, origin.AssetRequest) (origin.AssetInfo, error)
	Rights     func() *territories.Registry

	ReadAfter  <-chan struct{} // is closed when the sources of the EPG may be read
	WithEdge   bool            // the node has an edge too
	Log        *slog.Logger
	Registerer prometheus.Registerer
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
	return catalogSettings{catalog: cfg.Catalog, takesFrames: cfg.HasFFmpeg(), publicURL: cfg.PublicURL, listen: cfg.Listen}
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

// Open opens the catalogue, and returns its feed.
func Open(with Options) (p *Feed, err error) {
	cfg := with.Config()
	p = &Feed{Options: with, inputs: territories.NewInputLog(with.Records), behind: make(chan struct{}, 1)}
	o := catalog.Options{
		Records:        p.Records,
		Library:        &catalogLibrary{inForce: p.Config, library: p.Library, source: p.Recordings, listings: p.Listings},
		Assets:         func() []catalog.Film { return catalogVideos(nil, nil, p.Recordings().Assets()) },
		Contents:       p.contents,
		Changes:        p.changes,
		Revision:       func() uint64 { return p.Schedules.Revision() + p.inputs.Revision() },
		Qualities:      p.qualities,
		Published:      p.published,
		Airing:         p.airing,
		Cut:            p.cut,
		CutAgain:       p.cutAgain,
		AudienceOf:     p.audienceOf,
		Admit:          p.admit,
		Image:          p.imagePath,
		Elsewhere:      p.Others.IsElsewhere,
		Radio:          p.Titles.IsRadio,
		Running:        p.Titles.Running,
		AssetsRevision: func() uint64 { return p.Recordings().AssetsRevision() },
		RecordedSince:  func(ctx context.Context) map[string]time.Time { return p.Lineup.Origin.RecordedSince(ctx) },
		ReadAfter:      p.ReadAfter,
		CheckMemory:    resources.CheckMemory,
		WithEdge:       p.WithEdge,
		Log:            p.Log,
		Registerer:     p.Registerer,
	}
	if cfg.Store.Dir != "" {
		o.Dir = filepath.Join(cfg.Store.Dir, "catalog")
		o.KeepFree = int64(cfg.Store.KeepFree)
	}
	if p.Catalog, err = catalog.New(o); err != nil {
		return nil, err
	}
	p.opened = time.Now()
	return p, nil
}

// cut makes a recording of a channel's past.
func (p *Feed) cut(ctx context.Context, name, channel string, start, end time.Time) error {
	_, err := p.MakeAsset(ctx, origin.AssetRequest{Asset: name, Channel: channel, Start: start, End: end})
	return err
}

// qualities returns the lowest quality of each channel here. Only subscribers' lists need that, and a store without records
// may still join a pair.
func (p *Feed) qualities() map[string]catalog.Quality {
	if p.Accounts.IsEmpty() {
		return nil
	}
	return channels.LowestQualities(p.Lineup.Origin.Streams())
}

// published returns the date up to which all renditions of a channel are published, and whether its recordings should
// wait: the peer leads it, or an origin that may have a part of them is restarting.
func (p *Feed) published(channel string) (until time.Time, wait bool) {
	s, _ := p.Lineup.Origin.Stream(channel) // one that is not there has published nothing
	for _, r := range s.Renditions {
		if !r.Dead && (until.IsZero() || r.Ends.Before(until)) {
			until = r.Ends
		}
	}
	return until, s.Role == "follower" || p.Others.MayReturnWith(channel)
}

// airing returns the date up to which a channel is published, and whether its playlists end there. Of a pair, only the
// leader says so.
func (p *Feed) airing(channel string) (until time.Time, ended bool) {
	s, _ := p.Lineup.Origin.Stream(channel) // one that is not there has published nothing
	for _, r := range s.Renditions {
		if s.Role != "follower" && r.Ends.After(until) {
			until = r.Ends
		}
	}
	return until, s.Ended
}

// isBehind reports whether the other origin may list more. Videos can take hours to copy, but are listed before that.
func (p *Feed) isBehind() bool {
	s := p.Others.Peer.Status()
	library := p.Library
	copiesVideos := slices.Equal(s.Behind, []string{library.Shared().Name()}) && library.ListsPeer()
	return !s.Ready && !copiesVideos
}

// sourcesNow returns what the contents are to be made of.
func (p *Feed) sourcesNow() catalogSources {
	from := catalogSources{fleet: p.Listings.Refresh(), schedules: p.Listings.Revision(), config: p.Config(),
		encrypted: p.Encryption.Listed()}
	if p.Others.Fleet != nil && from.fleet == nil {
		from.unavailable = errCatalogJoining
	} else if p.Others.Peer.IsPaired() && p.isBehind() {
		from.unavailable = errCatalogBehind
	} else if !p.Library.Loaded() && time.Since(p.opened) < waitForVideos {
		from.unavailable = errCatalogLoading
	}
	from.edge, from.restreams = p.Lineup.EdgeConfig(), p.Lineup.Restreams()
	from.guides, from.lists = p.Sources.Guides(), p.Sources.Lists()
	from.refusals = p.refusals.Revised()
	return from
}

// contents returns what the origin has besides videos and recordings. The catalogue makes one call at a time. Only the first
// contents have the channels, and changes brings the differences.
func (p *Feed) contents() *catalog.Contents {
	before := p.cursor
	names, all := p.Lineup.Advance(&p.cursor)
	if all {
		var some []string
		some, all = p.Lineup.Concerned(before, p.cursor, channels.ListsDifferently)
		p.backlog = slices.AppendSeq(append(p.backlog, some...), maps.Keys(p.undefined))
	}
	was, from, settings := p.from, p.sourcesNow(), p.settings
	if from.config != was.config || from.edge != was.edge {
		settings = catalogSettingsOf(from.config)
		all = all || settings.catalog.TimeZone != p.settings.catalog.TimeZone
		p.backlog = append(p.backlog, p.Lineup.AdvanceAddresses(&p.addresses)...)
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
		scheduled := p.Schedules.Names()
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
	c.GuideEncodings = cfg.Catalog.Encodings()
	if isFirst {
		c.Channels = p.allChannels(c.Zone)
	} else {
		c.KeepsChannels = true
	}
	p.last, p.settings = c, settings
	return c
}

// allNames returns the channels that the catalogue may have.
func (p *Feed) allNames() []string {
	switch {
	case p.Others.Fleet == nil:
		return p.Lineup.NamesWith(p.undefined)
	case p.from.fleet == nil:
		return nil
	}
	return append(p.from.fleet.Names(), p.Lineup.APINames()...)
}

// allChannels returns the channels for contents that replace all that the catalogue has.
func (p *Feed) allChannels(zone *time.Location) (all []catalog.Channel) {
	p.stale, p.backlog, p.listed = nil, nil, p.from.fleet
	if p.Others.Fleet == nil {
		p.undefined = p.Lineup.UndefinedNames()
	}
	for _, c := range p.channels(p.allNames(), zone) {
		if c != nil { // else it was removed meanwhile
			all = append(all, *c)
		}
	}
	return all
}

// RelistAtOnce is how many channels of the backlog the catalogue receives in one call, for which its readers wait.
const RelistAtOnce = 100

// changes returns the channels that differ from what the catalogue has, and some of the backlog.
func (p *Feed) changes() map[string]*catalog.Channel {
	names := append(p.stale, p.addedOrRemoved()...)
	n := min(len(p.backlog), RelistAtOnce)
	names = append(names, p.backlog[:n]...)
	p.stale, p.backlog = nil, p.backlog[n:]
	if len(p.backlog) > 0 {
		loop.Wake(p.behind)
	}
	return p.channels(names, p.last.Zone)
}

// Run has the catalogue take the backlog without waiting for requests, until ctx is done.
func (p *Feed) Run(ctx context.Context) error {
	for {
		select {
		case <-p.behind:
			p.Catalog.TakeChanges()
		case <-ctx.Done():
			return nil
		}
	}
}

// addedOrRemoved returns the channels that have changed since its last call, but not by this node's config or the API.
func (p *Feed) addedOrRemoved() []string {
	if p.Others.Fleet == nil {
		was := p.undefined
		p.undefined = p.Lineup.UndefinedNames()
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
	return append(names, p.Schedules.Names()...) // they were configured anew with it
}

// channels returns some channels for the catalogue, with nil for one that is not listed.
func (p *Feed) channels(names []string, zone *time.Location) map[string]*catalog.Channel {
	switch {
	case len(names) == 0 || p.Others.Fleet != nil && p.listed == nil:
		return nil
	case p.Others.Fleet != nil:
		return p.fleetChannels(names)
	}
	l := p.Lineup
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
func (p *Feed) fleetChannels(names []string) map[string]*catalog.Channel {
	some, zones := map[string]*catalog.Channel{}, map[string]*time.Location{}
	for _, name := range names {
		if !p.listed.Has(name) && !p.Lineup.IsFromAPI(name) {
			some[name] = nil
			continue
		}
		l := p.listed.Of(name)
		if zones[l.Zone] == nil {
			zones[l.Zone] = (&config.Catalog{TimeZone: l.Zone}).Zone()
		}
		some[name] = new(p.channel(name, p.Lineup.WithDefinition(name, l), zones[l.Zone]))
	}
	return some
}

func (p *Feed) channel(name string, cfg channels.Listing, zone *time.Location) catalog.Channel {
	c := catalog.Channel{Name: name, Listing: cfg.Entry(), CatchUp: cfg.Depth, Keeps: cfg.Depth, Window: cfg.Window}
	c.List = p.from.lists.Of(name)
	c.Event = p.Lineup.EventOf(name, cfg.Event)
	c.Relays = slices.Concat(cfg.Relays, p.Lineup.Relays(name))
	for _, title := range p.Lineup.Restreams().Into[name] {
		c.Relays = append(c.Relays, catalog.Relayed{Title: title})
	}
	if len(cfg.Programmes) > 0 {
		c.Programmes = append(c.Programmes, func(from, to time.Time) []catalog.Programme { return cfg.Guide(from, to, zone) })
	}
	if programmes, status := p.epgOf(name); programmes != nil {
		c.Programmes = append(c.Programmes, programmes)
		c.Loading = func() bool { return p.Schedules.IsPlanning(name) }
		c.CatchUp, c.Keeps, c.Window = status.DVR, 0, status.Window
		c.Event = catalog.Event{} // a schedule has no start and no end
	}
	return c
}

// maxEPGProgrammes bounds the programmes of a scheduled channel in the EPG.
const maxEPGProgrammes = 20_000

// epgOf returns the programmes of a scheduled channel, and its status.
func (p *Feed) epgOf(channel string) (func(from, to time.Time) []catalog.Programme, playout.Status) {
	s, ok := p.Schedules.Status(channel)
	if !ok {
		return nil, s
	}
	return func(from, to time.Time) (list []catalog.Programme) {
		for _, a := range p.Schedules.Airings(channel, from, to, maxEPGProgrammes) {
			if start, end := a.Start.Round(time.Second), a.End.Round(time.Second); end.After(start) {
				list = append(list, catalog.Programme{Start: start, End: end, Film: a.Programme})
			}
		}
		return list
	}, s
}
