package node

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/media"
	"weir/internal/protocol/directory"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
	"weir/node/channels"
	"weir/node/config"
	"weir/origin/catalog"
	"weir/origin/fleet"
	"weir/origin/playout"
)

// maxGuide bounds the programmes of a scheduled channel in the EPG.
const maxGuide = 20_000

// playoutPart is the channels that are made of stored programmes.
type playoutPart struct {
	*playout.Playout
	source  programmeSource
	stored  *channels.Schedules
	journal *blob.Disk // nil: no store.dir, and so no schedule
}

// A programmeSource is the handler for videos and assets. It is set before the playout runs, which is made first.
type programmeSource struct{ web.Handler }

// Source implements [media.Finder].
func (p *programmeSource) Source(ctx context.Context, path string) (media.Source, string, error) {
	if f, ok := p.Handler.(media.Finder); ok {
		return f.Source(ctx, path)
	}
	return nil, "", nil
}

func (b *originNode) openPlayout(cfg *config.Origin) (err error) {
	o := playout.Options{Source: &b.playout.source, Find: b.findProgrammes, Episodes: b.episodesOf, Bucket: b.storage.bucket,
		Backdate: b.o.BackdateSchedules, Encrypter: b.encryption.encrypter, Log: b.log, Registerer: b.o.Registry,
		Hold: func(p playout.Programme) func() {
			if p.Path == assetPath(p.Name) {
				return func() {}
			}
			return b.films.library.Hold(p.Name, p.Version)
		}}
	o.ClockJumped = func(within time.Duration) time.Duration { return b.origin.ClockJumped(within) }
	o.Others, o.Unavailable = b.otherOrigins(fleet.Schedules), b.whyUnavailable
	o.Alone = func() bool { return !b.isPaired() }
	o.Pair = func() (ready bool, behind []string) {
		s := b.origin.PeerStatus()
		return s.Ready, s.Behind
	}
	if cfg.Store.Dir != "" {
		// It is small, and has to be written also when the DVR has filled the disk up to store.keep_free.
		if b.playout.journal, err = blob.NewDisk(blob.DiskOptions{Dir: filepath.Join(cfg.Store.Dir, "schedules")}); err != nil {
			return err
		}
		o.Journal = b.playout.journal
	}
	if b.playout.Playout, err = playout.New(o); err != nil {
		return err
	}
	if b.playout.stored, err = channels.ReadSchedules(b.records); err != nil {
		return fmt.Errorf("read the schedules: %w", err)
	}
	b.shared = append(b.shared, sharedSchedules{b.playout.Shared(), b.playout.stored})
	return nil
}

// sharedSchedules keeps an origin of a pair unready until the schedules that it has copied are in force.
type sharedSchedules struct {
	playout.Shared
	stored *channels.Schedules
}

// Lacks reports whether something of the other origin is not in force yet.
func (s sharedSchedules) Lacks() (bool, error) {
	if s.stored.Feed.Behind() {
		return true, nil
	}
	return s.Shared.Lacks()
}

func (b *originNode) servePlayout(cfg *config.Origin) error {
	p := &b.playout
	p.source.Handler = b.public
	if err := p.Configure(b.playout.stored.WithFiles(cfg, nil)); err != nil {
		return err
	}
	p.stored.Changed = b.schedulesChanged
	b.life.background("schedules of the API", func(ctx context.Context) error {
		var faults faultlog.Log
		p.stored.Feed.Run(ctx, func(err error) {
			if err != nil {
				faults.Any("schedules").Warn(b.log, "cannot read the changes of schedules, retrying", "error", err)
			}
		})
		return nil
	})
	b.public = p.Viewers(b.public)
	b.encryption.finder = &programmeSource{Handler: b.public}
	b.pushOutputs(b.encryption.finder)
	if b.fleet != nil {
		b.public = b.withGeneration(b.public)
	}
	admit := b.beforeBody
	b.beforeBody = func(req *web.Request) error {
		if err := admit(req); err != nil {
			return err
		}
		if name := pushedChannel(req.Path); p.Has(name) {
			return channels.ErrScheduled(name)
		}
		return nil
	}
	b.catalog.schedule = p.guide
	b.warners = append(b.warners, b.playoutWarnings)
	b.preparers = append(b.preparers, b.preparePlayout)
	b.life.background("schedules", func(ctx context.Context) error {
		if p.journal != nil {
			if err := p.journal.Sweep(); err != nil {
				b.log.Warn("incomplete files in store.dir/schedules cannot be removed", "error", err)
			}
		}
		return p.Run(ctx)
	})
	return nil
}

// withGeneration adds to the responses of scheduled channels the generation of their placement, which edges follow.
func (b *originNode) withGeneration(next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		rest, live := strings.CutPrefix(req.Path, "/live/")
		name, _, _ := strings.Cut(rest, "/")
		number := b.fleet.Generation(name)
		if !live || !b.playout.Has(name) || number == 0 {
			return next.Serve(ctx, req)
		}
		resp, err := next.Serve(ctx, req)
		generation := strconv.FormatUint(number, 10)
		if e, ok := errors.AsType[*web.Error](err); ok {
			named := *e // others may return the same error
			named.Header = e.Header.Clone()
			named.Header.Set(directory.GenerationField, generation)
			return nil, &named
		} else if err == nil {
			resp.Header.Set(directory.GenerationField, generation)
		}
		return resp, err
	})
}

// scheduler returns what the API changes schedules with.
func (b *originNode) scheduler() channels.Scheduler {
	return channels.Scheduler{Lineup: b.lineup, Records: b.records, Listings: b.fleetListings}
}

// configureSchedules puts all schedules in force. The caller holds b.catalog.merging.
func (b *originNode) configureSchedules(merged *channels.FleetListings) {
	if err := b.playout.Configure(b.playout.stored.WithFiles(b.live.get(), merged)); err != nil {
		b.log.Error("schedules cannot be changed", "error", err)
	}
}

// schedulesChanged has the playout, the catalogue and the fleet follow a reload or a change by the API.
func (b *originNode) schedulesChanged() {
	b.catalog.merging.Lock()
	b.configureSchedules(b.catalog.merged.Load())
	b.catalog.merging.Unlock()
	b.catalog.reloads.Add(1)
	if b.fleet != nil {
		b.fleet.Refresh()
	}
}

// pushedChannel returns the channel of a request that the origin has admitted for ingest; "": it is for something else.
func pushedChannel(path string) string {
	rest, ok := strings.CutPrefix(path, "/ingest/")
	if !ok {
		return ""
	}
	if keyed, ok := strings.CutPrefix(rest, "k/"); ok {
		_, rest, _ = strings.Cut(keyed, "/")
	}
	name, _, _ := strings.Cut(rest, "/")
	name, _, _ = strings.Cut(name, "@")
	return name
}

func assetPath(name string) string { return "/vod/" + name + "/" }

// findProgrammes returns the videos and assets of these names.
func (b *originNode) findProgrammes(names []string) (map[string]playout.Programme, error) {
	if !b.films.library.Loaded() {
		return nil, errors.New("the list of videos has not been read yet")
	}
	found, others := map[string]playout.Programme{}, map[string]bool{}
	for _, name := range names {
		if f, ok := b.films.library.Get(name); ok {
			found[name] = playout.Programme{Name: name, Version: f.Edition(), Path: f.Path()}
		} else {
			others[name] = true
		}
	}
	if len(others) == 0 {
		return found, nil
	}
	for _, a := range b.films.assets.Assets() {
		if others[a.Asset] {
			found[a.Asset] = playout.Programme{Name: a.Asset, Version: fmt.Sprint(a.Channel, "-", a.Start.UnixMilli(), "-", a.End.UnixMilli()), Path: assetPath(a.Asset)}
		}
	}
	return found, nil
}

// whyUnavailable returns an error for an asset that no living origin of the fleet has.
func (b *originNode) whyUnavailable(p playout.Programme) error {
	if all, ok := b.films.assets.(*fleet.Assets); ok && p.Path == assetPath(p.Name) {
		return all.Unavailable(p.Name)
	}
	return nil
}

// episodesOf returns the videos of a series.
func (b *originNode) episodesOf(series string) (names []string, _ error) {
	if err := b.catalog.served.Unavailable(); err != nil {
		return nil, err
	}
	for _, f := range b.catalog.served.Episodes(series) {
		names = append(names, f.Name)
	}
	return names, nil
}

func (b *originNode) preparePlayout(c *changes, _, next *config.Origin) error {
	all := next.Scheduled()
	for name, ch := range all {
		if err := ch.Check(); err != nil {
			return fmt.Errorf("channels.%s: %w", name, err)
		}
		if !b.playout.Has(name) && b.lineup.IsPublished(name) {
			return fmt.Errorf("channels.%s.schedule: an encoder's channel has that name: take another, or first run weir channel remove %[1]s", name)
		}
	}
	c.add(b.schedulesChanged, nil)
	return nil
}

func (b *originNode) playoutWarnings() []string {
	all := b.playout.stored.Warnings(b.live.get())
	for _, name := range b.playout.Names() {
		s, _ := b.playout.Status(name)
		for _, warning := range s.Warnings {
			all = append(all, fmt.Sprintf("channels.%s.schedule: %s", name, warning))
		}
		if b.lineup.IsPublished(name) { // from before the start, from the live folder, or from the other origin
			all = append(all, fmt.Sprintf("channels.%s.schedule: an encoder's channel has that name too, and viewers do not get it: stop its encoder, and run weir channel remove %[1]s", name))
		}
	}
	return all
}

// guide returns the programmes of a scheduled channel, and how far back it plays.
func (p *playoutPart) guide(channel string) (func(from, to time.Time) []catalog.Programme, time.Duration) {
	s, ok := p.Status(channel)
	if !ok {
		return nil, 0
	}
	return func(from, to time.Time) (list []catalog.Programme) {
		for _, a := range p.Airings(channel, from, to, maxGuide) {
			if start, end := a.Start.Round(time.Second), a.End.Round(time.Second); end.After(start) {
				list = append(list, catalog.Programme{Start: start, End: end, Film: a.Programme})
			}
		}
		return list
	}, s.DVR
}
