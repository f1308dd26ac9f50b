package originnode

import (
	"context"
	"sync"

	"weir/encoder/ffmpeg"
	"weir/internal/protocol/watermark"
	"weir/internal/storage/records"
	"weir/node/config"
	"weir/node/internal/operations/tracer"
	"weir/node/operations/admin"
	"weir/node/operations/snapshots"
)

// serveTraces lets operators trace captures and restreams.
func (b *Part) serveTraces(cfg *config.Origin, keeper *snapshots.Keeper) {
	accounts := b.subscribers.Accounts
	t := tracer.New(tracer.Options{
		Keys:        b.watermarks.All,
		Subscribers: accounts,
		Removed: func(ctx context.Context, take func(watermark.Viewer)) error {
			return keeper.EachSubscriber(ctx, func(saved records.Record) {
				if v, isRemoved := accounts.Removed(saved); isRemoved {
					take(v)
				}
			})
		},
		Program: cfg.Encoder.FFmpeg,
		Sandbox: cfg.Sandbox(),
		Limits: sync.OnceValue(func() *ffmpeg.Limits {
			limits, _ := ffmpeg.NewLimits(float64(cfg.Encoder.CPU)/100, int64(cfg.Encoder.Memory)) // LimitWarnings has the error
			return limits
		}),
		Log:        b.Log,
		Registerer: b.env.registry,
	})
	b.env.route(admin.TraceRoutes(t)...)
	b.Life.OnStop("traces", t.Close)
}
