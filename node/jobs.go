package node

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"weir/encoder/ladder"
	"weir/encoder/transcode"
	"weir/internal/protocol/api"
	"weir/internal/storage/blob"
	"weir/internal/storage/disk"
	"weir/internal/transport/dns"
	"weir/internal/transport/outside"
	"weir/node/config"
	"weir/node/control/membership"
	"weir/node/internal/titles/encryption"
	"weir/node/operations/admin"
	"weir/node/system/resources"
	"weir/origin"
	"weir/origin/catalog"
	"weir/origin/film"
	"weir/origin/fleet"
	"weir/origin/jobs"
)

// videoJobs adds videos, and keeps their names apart from those of assets.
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
func runVideoJobs(env *originEnv, cfg *config.Origin, with jobsOptions) (*videoJobs, error) {
	p := &videoJobs{jobsOptions: with}
	o := jobs.Options{
		Room:       jobs.Room{FS: disk.OS(), Dir: cfg.Store.Dir, KeepFree: int64(cfg.Store.KeepFree)},
		Library:    p.videos.library,
		Transcoder: filmTranscoder(cfg, env.log),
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
		o.Workers = filmWorkers(cfg, runtime.GOMAXPROCS(0), resources.MemoryLimit())
	}
	if p.fleet != nil {
		o.Fleet = &jobs.Fleet{Name: p.fleet.Name(), Database: p.records.database, Bucket: p.bucket,
			Alive: p.fleet.Alive, Takes: config.HasFFmpeg(cfg)}
	}
	q, err := jobs.Open(o)
	if err != nil {
		return nil, err
	}
	if o.Dir != "" {
		env.life.background("jobs", q.Run)
	}
	if cfg.VOD.Watch != "" && !outside.IsClosed() {
		env.life.background("watched videos", func(ctx context.Context) error {
			return q.Watch(ctx, cfg.VOD.Watch, cfg.VOD.Settle)
		})
	}
	if cfg.VOD.Library != "" && !outside.IsClosed() {
		env.life.background("library of videos", func(ctx context.Context) error {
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
	anyNode := func(string) (string, bool) { return fleetPublisher, true }
	p.fleet.Offer(fleet.Pieces, &jobs.Dispatcher{Queue: q, Publisher: anyNode})
	if cfg.VOD.OnOrigin {
		w := &jobs.Worker{Beside: q, Transcoder: o.Transcoder, Room: jobs.Room{FS: disk.Private(), Dir: cmp.Or(o.Dir, os.TempDir()), KeepFree: o.Room.KeepFree}}
		encodeForFleet(env.life, env.log, cfg, p.fleet, w)
	}
	return p, nil
}

// fleetPublisher stands for a publisher and their key between the nodes of a fleet, whose listener admits no others.
const fleetPublisher = "fleet"

// encodeForFleet has w encode pieces of the other origins' jobs, if this node encodes.
func encodeForFleet(life *lifecycle, log *slog.Logger, cfg *config.Origin, f *fleet.Fleet, w *jobs.Worker) {
	if !cfg.Fleet.Encode || !config.HasFFmpeg(cfg) {
		return
	}
	busy := jobs.Busy(f.Records())
	w.Key, w.Machine, w.Client, w.Log = fleetPublisher, f.Name(), &http.Client{Transport: f.Transport(fleet.Pieces)}, log
	w.Fleet = func() []string {
		return slices.DeleteFunc(busy(), func(node string) bool { return node == f.Name() || !f.Alive(node) })
	}
	life.background("videos of the fleet", w.Run)
}

func jobSettings(v *config.VOD) jobs.Settings {
	return jobs.Settings{MaxSize: int64(v.MaxSize), MaxJobs: v.Queue, Defaults: v.JobDefaults, Replace: v.Replace, WatchLinks: v.WatchLinks,
		Film: transcode.Settings{Ladder: v.Ladder, Exact: true, Codec: v.Codec, Preset: v.Preset, Segment: v.Segment}}
}

func filmTranscoder(cfg *config.Origin, log *slog.Logger) *jobs.FFmpeg {
	e := &cfg.Encoder
	return &jobs.FFmpeg{Program: e.FFmpeg, Sandbox: cfg.Sandbox(), CPU: float64(e.CPU) / 100, Memory: int64(e.Memory), Log: log}
}

// pieceMemory is what one FFmpeg is allowed for a piece of up to 1080p. With the default ladder it peaks at about 600 MiB.
const pieceMemory = int64(config.GiB)

// filmWorkers returns how many pieces a machine encodes at once. By default they have to fit beside store.memory, because
// a container that exceeds its limit is killed as a whole. A memory of 0 is unknown.
func filmWorkers(cfg *config.Origin, processors int, memory int64) int {
	if cfg.VOD.Workers > 0 || memory == 0 {
		return cmp.Or(cfg.VOD.Workers, processors)
	}
	l, _ := ladder.Parse(cfg.VOD.Ladder) // the config has checked it
	height := int64(max(l.Top(), 1080))
	each := pieceMemory * height * height / (1080 * 1080)
	return max(min(processors, int((memory-int64(cfg.MediaMemory()))/each)), 1)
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
func (p *videoJobs) Assets() []origin.AssetInfo { return p.videos.assets.Assets() }

// RemoveAssetByID implements [admin.Assets].
func (p *videoJobs) RemoveAssetByID(name, id string) error { return p.origin.RemoveAssetByID(name, id) }

// Films implements [admin.Films].
func (p *videoJobs) Films() (all []api.Film, known bool) {
	known = p.videos.library.Loaded()
	for _, i := range p.videos.library.List() {
		all = append(all, filmOf(i))
	}
	return all, known
}

// Film implements [admin.Films].
func (p *videoJobs) Film(name string) (api.Film, bool) {
	i, found := p.videos.library.Get(name)
	return filmOf(i), found
}

// Listed implements [admin.Films].
func (p *videoJobs) Listed(byName bool) ([]catalog.Item, bool) {
	all, known := p.catalog.Films(byName)
	return all, known && p.videos.library.Loaded()
}

func filmOf(i film.Info) api.Film {
	return api.Film{Name: i.Name, Path: api.FilmPath(i.Name), Version: i.Version, Title: i.Title, Duration: api.Seconds(i.Duration),
		Bytes: i.Bytes, Renditions: append([]string{}, i.Renditions...), Languages: append([]string{}, i.Languages...), Subtitles: i.Subtitles, Poster: i.Poster, Made: i.Made}
}

// RemoveFilm implements [admin.Films].
func (p *videoJobs) RemoveFilm(ctx context.Context, name, version string) (bool, error) {
	isAsset := slices.ContainsFunc(p.Assets(), func(a origin.AssetInfo) bool { return a.Asset == name })
	return removeFilm(ctx, p.videos.library, name, version, isAsset)
}

// removeFilm also removes a video that is not listed: its record is lost, or another origin has just written it.
func removeFilm(ctx context.Context, library *film.Library, name, version string, isAsset bool) (bool, error) {
	switch _, listed := library.Get(name); {
	case isAsset && !listed: // an asset does not wait for the bucket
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

// encodeFilms has an encoder work on the videos of its origins. Outside a fleet they decide whether its key may.
func (b *encodeNode) encodeFilms(cfg *config.Origin) error {
	workers, room := filmWorkers(cfg, runtime.GOMAXPROCS(0), resources.MemoryLimit()), jobs.Room{FS: disk.Private(), Dir: os.TempDir(), KeepFree: int64(cfg.Store.KeepFree)}
	if f := b.lineup.Fleet; f != nil {
		w := &jobs.Worker{Pieces: workers, Room: room, Transcoder: filmTranscoder(cfg, b.log)}
		encodeForFleet(b.life, b.log, cfg, f, w)
		return nil
	}
	if cfg.Encoder.Key == "" {
		return nil
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("this machine's name: %w", err)
	}
	transport := &http.Transport{ // without a proxy, as channels are pushed
		DialContext:            b.transport.Router(membership.Ingest).Dial(dialIngest(&cfg.Encoder, dns.Dial(5*time.Second))),
		TLSClientConfig:        &tls.Config{MinVersion: tls.VersionTLS12},
		TLSHandshakeTimeout:    5 * time.Second,
		MaxResponseHeaderBytes: 64 << 10,
		MaxIdleConnsPerHost:    workers + 1,
		IdleConnTimeout:        ingestIdle / 2,
	}
	w := &jobs.Worker{
		Key:        cfg.Encoder.Key,
		Machine:    cmp.Or(cfg.Encoder.Name, host),
		Pieces:     workers,
		Room:       room,
		Transcoder: filmTranscoder(cfg, b.log),
		Client:     &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }},
		Log:        b.log,
	}
	for _, text := range cfg.Encoder.Origins {
		u, err := url.Parse(text)
		if err != nil {
			return fmt.Errorf("encoder.origins: %w", err)
		}
		w.Origins = append(w.Origins, u)
	}
	b.life.onStop("connections for videos", func(context.Context) error { transport.CloseIdleConnections(); return nil })
	b.life.background("videos", w.Run)
	return nil
}
