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
func (p *Part) serveTraces(cfg *config.Origin, keeper *snapshots.Keeper) {
	accounts := p.subscribers.Accounts
	t := tracer.New(tracer.Options{
		Keys:        p.watermarks.All,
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
		Log:        p.Log,
		Registerer: p.env.registry,
	})
	p.env.route(admin.TraceRoutes(t)...)
	p.Life.OnStop("traces", t.Close)
}
