package originnode

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"weir/internal/base/faultlog"
	"weir/internal/base/problem"
	"weir/internal/media"
	"weir/internal/protocol/directory"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/control/peers"
	"weir/node/internal/titles/listings"
	"weir/node/titles/channels"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/encrypt"
	"weir/origin/fleet"
	"weir/origin/playout"
)

// scheduledChannels are the channels that are made of stored programmes.
type scheduledChannels struct {
	*playout.Playout
	source  programmeSource
	stored  *channels.Schedules
	journal *blob.Disk // nil: no store.dir, and so no schedule
}

// A programmeSource is the handler for videos and recordings. It is set before the playout runs, which is made first.
type programmeSource struct{ web.Handler }

// Source implements [media.Finder].
func (p *programmeSource) Source(ctx context.Context, path string) (media.Source, string, error) {
	if f, ok := p.Handler.(media.Finder); ok {
		return f.Source(ctx, path)
	}
	return nil, "", nil
}

type playoutOptions struct {
	records   records.Store
	bucket    blob.Store // nil: no store.s3
	videos    *videoLibrary
	encrypter *encrypt.Encrypter
	others    *peers.Origins
	backdate  bool // [Options.BackdateSchedules]
	origin    *late[origin.Origin]
	catalog   *late[catalog.Catalog]
}

func openScheduledChannels(env *partEnv, cfg *config.Origin, with playoutOptions) (p *scheduledChannels, err error) {
	p = new(scheduledChannels)
	peer := with.others.Peer
	o := playout.Options{
		Source:      &p.source,
		Find:        with.videos.findProgrammes,
		Hold:        with.videos.hold,
		Unavailable: with.videos.whyUnavailable,
		Bucket:      with.bucket,
		Backdate:    with.backdate,
		Encrypter:   with.encrypter,
		Others:      with.others.Clients(fleet.Schedules),
		Alone:       func() bool { return !peer.IsPaired() },
		ClockJumped: func(within time.Duration) time.Duration { return with.origin.get().ClockJumped(within) },
		Log:         env.log,
		Registerer:  env.registry,
	}
	o.Episodes = func(series string) ([]string, error) {
		c := with.catalog.get()
		if err := c.Unavailable(); err != nil {
			return nil, err
		}
		return episodeNames(c, series), nil
	}
	o.Pair = func() (ready bool, behind []string) {
		s := peer.Status()
		return s.Ready, s.Behind
	}
	if cfg.Store.Dir != "" {
		// It is small, and has to be written also when the DVR has filled the disk up to store.keep_free.
		if p.journal, err = blob.NewDisk(blob.DiskOptions{Dir: filepath.Join(cfg.Store.Dir, "schedules")}); err != nil {
			return nil, err
		}
		o.Journal = p.journal
	}
	if p.Playout, err = playout.New(o); err != nil {
		return nil, err
	}
	if p.stored, err = channels.ReadSchedules(with.records); err != nil {
		return nil, fmt.Errorf("read the schedules: %w", err)
	}
	env.shareWithPeer(sharedSchedules{p.Shared(), p.stored})
	return p, nil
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

// load puts the schedules in force, and follows their changes by the API. videos serves videos and recordings.
func (p *scheduledChannels) load(env *partEnv, cfg *config.Origin, videos web.Handler,
	listings *listings.Merger) error {
	p.source.Handler = videos
	if err := p.Configure(p.stored.WithFiles(cfg, nil)); err != nil {
		return err
	}
	p.stored.Changed = listings.SchedulesChanged
	env.life.Background("schedules of the API", func(ctx context.Context) error {
		var faults faultlog.Log
		p.stored.Feed.Run(ctx, func(err error) {
			if err != nil {
				faults.Any("schedules").Warn(env.log, "cannot read the changes of schedules, retrying", "error", err)
			}
		})
		return nil
	})
	return nil
}

// air plays the schedules while the node runs, and follows their changes by a reload.
func (p *scheduledChannels) air(env *partEnv, l *channels.Lineup, listings *listings.Merger) {
	env.warnOf(func() problem.List { return p.warnings(l) })
	env.onPrepare(func(c *reload.Changes, next *config.Origin) error {
		if err := p.check(l, next); err != nil {
			return err
		}
		c.Add(listings.SchedulesChanged, nil)
		return nil
	})
	env.life.Background("schedules", func(ctx context.Context) error {
		if p.journal != nil {
			if err := p.journal.Sweep(); err != nil {
				env.log.Warn("incomplete files in store.dir/schedules cannot be removed", "error", err)
			}
		}
		return p.Run(ctx)
	})
}

// withGeneration adds to the responses of scheduled channels the generation of their placement, which edges follow.
func (p *scheduledChannels) withGeneration(f *fleet.Fleet, next web.Handler) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		rest, live := strings.CutPrefix(req.Path, "/live/")
		name, _, _ := strings.Cut(rest, "/")
		number := f.Generation(name)
		if !live || !p.Has(name) || number == 0 {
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

// check returns why the schedules of a config cannot be put in force.
func (p *scheduledChannels) check(l *channels.Lineup, next *config.Origin) error {
	all := next.Scheduled()
	for name, ch := range all {
		if err := ch.Check(); err != nil {
			return fmt.Errorf("channels.%s: %w", name, err)
		}
		if !p.Has(name) && l.IsPublished(name) {
			return fmt.Errorf("channels.%s.schedule: an encoder's channel has that name: take another, or first run weir channel remove %[1]s", name)
		}
	}
	return nil
}

func (p *scheduledChannels) warnings(l *channels.Lineup) problem.List {
	all := p.stored.Warnings(l.Config())
	for _, name := range p.Names() {
		s, _ := p.Status(name)
		for _, warning := range s.Warnings {
			all = append(all, warning.Within(name, "channels."+name+".schedule"))
		}
		if l.IsPublished(name) { // from before the start, from the live folder, or from the other origin
			all = append(all, problem.Newf(problem.ScheduleNameTaken, name,
				"channels.%s.schedule: an encoder's channel has that name too, and viewers do not get it: stop its encoder, and run weir channel remove %[1]s", name))
		}
	}
	return all
}

// episodeNames returns the videos of a series.
func episodeNames(c *catalog.Catalog, series string) (names []string) {
	for _, f := range c.Episodes(series) {
		names = append(names, f.Name)
	}
	return names
}
