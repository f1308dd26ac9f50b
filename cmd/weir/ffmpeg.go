package main

import (
	"context"
	"log/slog"
	"sync"

	"weir/encoder/ffmpeg"
	"weir/node/config"
)

// examineFFmpeg logs in the background what FFmpeg lacks for a node's config, so that the operator knows before the
// first video or ladder fails. stop ends that.
func examineFFmpeg(ctx context.Context, log *slog.Logger, cfg any) (stop func()) {
	c, _ := cfg.(*config.Origin)
	if serve, ok := cfg.(*config.Serve); ok {
		c = &serve.Origin
	}
	ctx, cancel := context.WithCancel(ctx)
	var examining sync.WaitGroup
	if c != nil && (c.Encodes() || c.EncodesVideos() || len(c.Encoder.Origins) > 0) {
		examining.Go(func() { logUnmetNeeds(ctx, log, c) })
	}
	return func() {
		cancel()
		examining.Wait()
	}
}

func logUnmetNeeds(ctx context.Context, log *slog.Logger, c *config.Origin) {
	tools, err := ffmpeg.Find(ctx, c.Encoder.FFmpeg, c.Sandbox())
	if ctx.Err() != nil {
		return
	}
	if err != nil { // an origin may only take pushes, and a channel that needs FFmpeg logs an error
		log.Info("no video or channel can be encoded", "error", err)
		return
	}
	if err := ffmpeg.CanConfine(); err != nil && c.Encoder.Confine {
		log.Warn("FFmpeg is not confined, so it can read weir's keys: weir doctor says what to do", "error", err)
	}
	if err := tools.TooOld(); err != nil {
		log.Error("videos and ladders will fail: "+ffmpeg.Remedy, "error", err)
	}
	if _, err := tools.Prober(); err != nil && c.EncodesVideos() {
		log.Warn("videos cannot be added", "error", err)
	}
	for _, need := range c.UnmetNeeds(tools) {
		say := log.Warn
		if need.Optional {
			say = log.Info
		}
		say("FFmpeg has no "+need.String()+", which is needed for "+need.For+": "+ffmpeg.Remedy, "file", tools.Program)
	}
}
