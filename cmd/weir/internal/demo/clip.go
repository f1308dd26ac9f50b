package demo

import (
	"context"
	"log/slog"

	"weir/bench"
)

// A clip is the encoder where FFmpeg is missing: a few seconds, looped. In low latency it is a
// small video that turns, since only that is at hand in chunks.
type clip struct {
	name    string // of the encoder; "": none
	key     string // the publisher's
	origins []*origin
	low     bool
	log     *slog.Logger
}

// describeClip says what plays since a program is missing.
func describeClip(missing string, low bool) string {
	what := "an embedded clip, looped"
	if low {
		what = "an embedded video of 128x72, looped, in chunks of a third of a second"
	}
	return what + " (no program " + missing + " was found)"
}

// Run pushes until ctx is done.
func (c *clip) Run(ctx context.Context) error {
	to, err := newTee(c.origins, c.log)
	if err != nil {
		return err
	}
	defer to.close()
	if err := c.push(ctx, to); ctx.Err() == nil {
		return err
	}
	return nil // the stop has cut the uploads
}

func (c *clip) push(ctx context.Context, to *tee) error {
	channel := Channel
	if c.name != "" {
		channel += "@" + c.name
	}
	if c.low {
		f, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: to, Channel: channel, Key: c.key,
			Sources: []string{"big", "hi", "lo", "sound"}})
		if err != nil {
			return err
		}
		return f.Run(ctx)
	}
	e, err := bench.NewEncoder(bench.EncoderOptions{Ingest: to, Channel: channel, Key: c.key, Log: c.log})
	if err != nil {
		return err
	}
	return e.Run(ctx)
}
