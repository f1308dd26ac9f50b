package originnode

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"

	"weir/encoder/transcode"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/transport/outside"
	"weir/node/config"
	"weir/node/internal/assembly/fleetnode"
	"weir/node/internal/assembly/transcoding"
	"weir/node/internal/titles/encryption"
	"weir/node/operations/admin"
	"weir/node/system/resources"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/jobs"
)

// videoJobs adds videos, and keeps their names apart from those of recordings.
type videoJobs struct {
	jobsOptions
	queue *jobs.Queue
}

type jobsOptions struct {
	origin     *origin.Origin
	videos     *videoLibrary
	catalog    *catalog.Catalog
	addImage   admin.AddImage
	encryption *encryption.Service
	records    *recordStore
	bucket     blob.Store   // nil: no store.s3
	fleet      *fleet.Fleet // nil: the origin is in none
}

// runVideoJobs runs the queue that makes videos, and lets operators and the fleet reach it.
func runVideoJobs(env *partEnv, cfg *config.Origin, with jobsOptions) (*videoJobs, error) {
	p := &videoJobs{jobsOptions: with}
	o := jobs.Options{
		Room:       jobs.Room{FS: disk.OS(), Dir: cfg.Store.Dir, KeepFree: int64(cfg.Store.KeepFree)},
		Library:    p.videos.library,
		Transcoder: transcoding.VideoTranscoder(cfg, env.log),
		Settings:   func() jobs.Settings { return jobSettings(&env.config().VOD) },
		Partner:    p.videos.partner,
		Protect:    p.encryption.ProtectUpload,
		Log:        env.log,
		Registerer: env.registry,
	}
	if cfg.Store.Dir != "" {
		o.Dir = filepath.Join(cfg.Store.Dir, "jobs")
	}
	if cfg.VOD.OnOrigin {
		o.Workers = transcoding.VideoWorkers(cfg, runtime.GOMAXPROCS(0), resources.MemoryLimit())
	}
	if p.fleet != nil {
		o.Fleet = &jobs.Fleet{Name: p.fleet.Name(), Database: p.records.database, Bucket: p.bucket,
			Alive: p.fleet.Alive, Takes: cfg.HasFFmpeg()}
	}
	q, err := jobs.Open(o)
	if err != nil {
		return nil, err
	}
	if o.Dir != "" {
		env.life.Background("jobs", q.Run)
	}
	if cfg.VOD.Watch != "" && !outside.IsClosed() {
		env.life.Background("watched videos", func(ctx context.Context) error {
			return q.Watch(ctx, cfg.VOD.Watch, cfg.VOD.Settle)
		})
	}
	if cfg.VOD.Library != "" && !outside.IsClosed() {
		env.life.Background("library of videos", func(ctx context.Context) error {
			return q.WatchLibrary(ctx, cfg.VOD.Library, cfg.VOD.Settle)
		})
	}
	p.queue = q
	env.route(admin.AssetRoutes(p, p, q)...)
	env.route(admin.DetailRoutes(p.videos.library, p.catalog, p.addImage)...)
	env.route(admin.FolderRoutes(q)...)
	env.warnOf(q.Warnings)
	if p.fleet == nil {
		return p, nil
	}
	anyNode := func(string) (string, bool) { return fleetnode.Publisher, true }
	p.fleet.Offer(fleet.Pieces, &jobs.Dispatcher{Queue: q, Publisher: anyNode})
	if cfg.VOD.OnOrigin {
		w := &jobs.Worker{Beside: q, Transcoder: o.Transcoder, Room: jobs.Room{FS: disk.Private(), Dir: cmp.Or(o.Dir, os.TempDir()), KeepFree: o.Room.KeepFree}}
		fleetnode.EncodeVideos(env.life, env.log, cfg, p.fleet, w)
	}
	return p, nil
}

func jobSettings(v *config.VOD) jobs.Settings {
	return jobs.Settings{MaxSize: int64(v.MaxSize), MaxJobs: v.Queue, Defaults: v.JobDefaults, Replace: v.Replace, WatchLinks: v.WatchLinks,
		Film: transcode.Settings{Ladder: v.Ladder, Exact: true, Codec: v.Codec, Preset: v.Preset, Segment: v.Segment}}
}

// MakeAsset implements [admin.Assets]. It refuses the name of a video.
func (p *videoJobs) MakeAsset(ctx context.Context, r origin.AssetRequest) (origin.AssetInfo, error) {
	release, err := p.queue.Reserve(ctx, r.Asset)
	if err != nil {
		return origin.AssetInfo{}, err
	}
	defer release()
	defer p.videos.announce(ctx)
	return p.origin.MakeAsset(ctx, r)
}

// Assets implements [admin.Assets].
func (p *videoJobs) Assets() []origin.AssetInfo { return p.videos.recordings.Assets() }

// RemoveAssetByID implements [admin.Assets].
func (p *videoJobs) RemoveAssetByID(name, id string) error { return p.origin.RemoveAssetByID(name, id) }

// Films implements [admin.Films].
func (p *videoJobs) Films() (all []api.Film, known bool) {
	known = p.videos.library.Loaded()
	for _, i := range p.videos.library.List() {
		all = append(all, videoOf(i))
	}
	return all, known
}

// Film implements [admin.Films].
func (p *videoJobs) Film(name string) (api.Film, bool) {
	i, found := p.videos.library.Get(name)
	return videoOf(i), found
}

// Listed implements [admin.Films].
func (p *videoJobs) Listed(byName bool) ([]catalog.Item, bool) {
	all, known := p.catalog.Films(byName)
	return all, known && p.videos.library.Loaded()
}

func videoOf(i film.Info) api.Film {
	return api.Film{Name: i.Name, Path: api.FilmPath(i.Name), Version: i.Version, Title: i.Title, Duration: api.Seconds(i.Duration),
		Bytes: i.Bytes, Renditions: append([]string{}, i.Renditions...), Languages: append([]string{}, i.Languages...), Subtitles: i.Subtitles, Poster: i.Poster, Made: i.Made}
}

// RemoveFilm implements [admin.Films].
func (p *videoJobs) RemoveFilm(ctx context.Context, name, version string) (bool, error) {
	isRecording := slices.ContainsFunc(p.Assets(), func(a origin.AssetInfo) bool { return a.Asset == name })
	return removeVideo(ctx, p.videos.library, name, version, isRecording)
}

// removeVideo also removes a video that is not listed: its record is lost, or another origin has just written it.
func removeVideo(ctx context.Context, library *film.Library, name, version string, isRecording bool) (bool, error) {
	switch _, listed := library.Get(name); {
	case isRecording && !listed: // a recording does not wait for the bucket
		return false, nil
	case !library.Loaded():
		return false, api.Errorf(http.StatusServiceUnavailable, "storage", "the list of videos has not been read yet: weir status says why")
	}
	err := library.RemoveVersion(ctx, name, version)
	if errors.Is(err, film.ErrNotFound) {
		return false, nil
	}
	return true, err
}
