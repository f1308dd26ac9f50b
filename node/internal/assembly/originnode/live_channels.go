package originnode

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/problem"
	"weir/internal/transport/web"
	"weir/node/config"
	"weir/node/internal/assembly/reload"
	"weir/node/internal/assembly/transcoding"
	"weir/node/operations/admin"
	"weir/node/titles/channels"
	"weir/origin"
	"weir/origin/folder"
)

// liveChannels brings the media of publishers, folders and inputs into the origin, or in a fleet into the one that has
// their channel.
type liveChannels struct {
	log          *slog.Logger
	origin       *origin.Origin
	lineup       *channels.Lineup
	demand       *channels.Demand     // opens channels for their first viewer
	transcoder   *channels.Transcoder // runs the channels that have inputs
	ingest       ingestChain
	folderIngest web.Handler
}

// newLiveChannels takes a lineup that has its origin, and its fleet if there is one.
func newLiveChannels(env *partEnv, l *channels.Lineup, demand *channels.Demand) (c *liveChannels, err error) {
	o := l.Origin
	c = &liveChannels{log: env.log, origin: o, lineup: l, demand: demand, folderIngest: o.LocalIngest(),
		ingest: ingestChain{handler: o.Ingest(), beforeBody: o.BeforeBody}}
	encoderIngest := o.EncoderIngest()
	if f := l.Fleet; f != nil {
		encoderIngest = f.Router().Encoders(encoderIngest)
		c.folderIngest = f.Router().Folders(c.folderIngest, l.UploadedWant)
		c.ingest.handler = f.Router().Publishers(c.ingest.handler, c.ingest.beforeBody, l.UploadedWant)
	}
	if c.transcoder, err = channels.NewTranscoder(env.log, env.registry, l, encoderIngest); err != nil {
		return nil, err
	}
	demand.Transcoder = c.transcoder
	demand.Refuses = o.Refuses
	env.onPrepare(func(_ *reload.Changes, next *config.Origin) error {
		l.Prepare(next)
		return nil
	})
	env.warnOf(transcoding.LimitWarnings(&l.Config().Encoder), c.transcoder.Refusals)
	return c, nil
}

func newDemand(reg prometheus.Registerer) *channels.Demand {
	return &channels.Demand{CountBusy: newSourceBusyCounter(reg).Inc, CountFull: newEncoderBusyCounter(reg).Inc}
}

// viewers returns next behind what opens channels on demand, and passes on those of other origins.
func (c *liveChannels) viewers(next web.Handler) web.Handler {
	next = c.demand.Viewers(next)
	if f := c.lineup.Fleet; f != nil {
		return f.Router().Viewers(next)
	}
	return next
}

// followPeer keeps the channels open that have viewers at the other origin of a pair, until ctx is done.
func (c *liveChannels) followPeer(ctx context.Context) error {
	return c.demand.FollowPeer(ctx, c.origin)
}

// watchFolder publishes what encoders write into a directory, if one is configured.
func (c *liveChannels) watchFolder(env *partEnv, cfg *config.Ingest) error {
	if cfg.Watch.Dir == "" {
		return nil
	}
	f, err := folder.New(folder.Options{
		Dir:         cfg.Watch.Dir,
		Ingest:      c.folderIngest,
		Published:   c.origin.LastPublished,
		Poll:        cfg.Watch.Poll,
		MaxChannels: cfg.MaxChannels,
		Log:         env.log,
		Registerer:  env.registry,
	})
	if err != nil {
		return err
	}
	env.life.Background("folder", f.Run)
	return nil
}

// encode runs the channels that have inputs while the node runs.
func (c *liveChannels) encode(env *partEnv, peer *config.Peer, r *recordStore) {
	run := c.transcoder.Run
	if peer.On() {
		run = func(ctx context.Context) error { return c.transcoder.RunPaired(ctx, r.pulled) }
	}
	env.life.Background("encoder", run)
}

// refuseLosses refuses a reload that would delete recorded media, since no one can confirm what a file says.
func (c *liveChannels) refuseLosses(reload *reload.Changes, next *config.Origin) error {
	if !reload.OfFile {
		return nil
	}
	if loss := c.lineup.LossOfConfig(context.Background(), c.lineup.Config(), next); loss != "" {
		return fmt.Errorf("the file would delete %s: to accept that, restart weir, or use weir settings set --yes in its place", string(loss))
	}
	return nil
}

// reconfigure has the channels follow a reload.
func (c *liveChannels) reconfigure(old, new *config.Origin) {
	if err := c.transcoder.Apply(); err != nil {
		c.log.Error("channels cannot be changed", "error", err)
	}
	c.origin.LimitStore(originStore(new))
	c.lineup.FollowDefaults(old)
}

// status is what /-/ready shows of the channels and their disk.
func (c *liveChannels) status() admin.Status {
	s := admin.Status{Streams: c.origin.StreamCount()}
	if disk := c.origin.StoreStatus(); disk.State != origin.StoreOff {
		s.Store = &admin.StoreStatus{
			State: disk.State.String(), Behind: disk.Behind.Round(time.Millisecond).String(), Queue: disk.Queue, Bytes: disk.Bytes, Free: disk.Free,
		}
		if disk.State != origin.StoreOK {
			s.Store.Since = disk.Since
			warning := fmt.Sprintf("the disk (store.dir) is %s, worst for channel %s: live playback goes on, but what is published now is missing in DVR and after a restart", disk.State, disk.Worst)
			if disk.Err != nil {
				warning += ": " + disk.Err.Error()
			}
			s.Problems = append(s.Problems, problem.New(problem.DiskFailing, disk.State.String(), warning))
		}
	}
	return s
}

func originStore(cfg *config.Origin) *origin.Store {
	c := cfg.Store
	if c.Dir == "" {
		return nil
	}
	headroom, assured := cfg.DVRHeadroom()
	return &origin.Store{Dir: c.Dir, Max: int64(c.Max), KeepFree: int64(c.KeepFree),
		AssetsApart: cfg.HasDefaultMax(), Headroom: int64(headroom), Assured: int64(assured)}
}
