package jobs

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"weir/encoder/ffmpeg"
	"weir/encoder/transcode"
)

// A Transcoder does the steps of package transcode. It adds to their options what concerns this machine's FFmpeg.
type Transcoder interface {
	Plan(ctx context.Context, src transcode.Source, s transcode.Settings, o transcode.Options) (*transcode.Plan, error)
	EncodePiece(ctx context.Context, p *transcode.Plan, n int, src transcode.Source, dir string, o transcode.Options) error
	CheckPiece(p *transcode.Plan, n int, dir string) error
	Assemble(ctx context.Context, p *transcode.Plan, pieceDir func(n int) string, dir string, o transcode.Options) (notes []string, err error)
}

// lowestPriority is the nice value at which live channels hardly notice videos.
const lowestPriority = 19

// ffmpegPatience is how long FFmpeg may take to say what it can do. A saturated machine only delays a job.
const ffmpegPatience = 10 * time.Minute

// FFmpeg is the [Transcoder] that runs FFmpeg, on one processor for each piece. It looks for the program when it is
// first needed.
type FFmpeg struct {
	Program string
	Sandbox ffmpeg.Sandbox
	CPU     float64 // processors that each process may use; 0: all
	Memory  int64   // bytes, likewise
	Log     *slog.Logger

	finding sync.Mutex // guards what follows, and is held while FFmpeg is looked for
	tools   *ffmpeg.Tools
	limits  *ffmpeg.Limits
}

func (f *FFmpeg) complete(ctx context.Context, o *transcode.Options) error {
	f.finding.Lock()
	defer f.finding.Unlock()
	if f.tools == nil {
		sandbox := f.Sandbox
		sandbox.Patience = ffmpegPatience
		tools, _, err := ffmpeg.Detect(ctx, f.Program, "off", sandbox)
		if err != nil {
			return err
		}
		f.tools = tools
		if f.limits, err = ffmpeg.NewLimits(f.CPU, f.Memory); err != nil {
			f.Log.Warn("FFmpeg encodes videos without CPU and memory limits", "error", err)
		}
	}
	o.Tools, o.Limits, o.Threads, o.Nice = f.tools, f.limits, 1, lowestPriority
	return nil
}

// Plan implements [Transcoder].
func (f *FFmpeg) Plan(ctx context.Context, src transcode.Source, s transcode.Settings, o transcode.Options) (*transcode.Plan, error) {
	if err := f.complete(ctx, &o); err != nil {
		return nil, fmt.Errorf("%s: probe: %w", src.Name, err)
	}
	file, err := transcode.Probe(ctx, src, o)
	if err != nil {
		return nil, err
	}
	return transcode.NewPlan(file, s)
}

// EncodePiece implements [Transcoder].
func (f *FFmpeg) EncodePiece(ctx context.Context, p *transcode.Plan, n int, src transcode.Source, dir string, o transcode.Options) error {
	if err := f.complete(ctx, &o); err != nil {
		return fmt.Errorf("%s: encode: %w", src.Name, err)
	}
	return transcode.EncodePiece(ctx, p, n, src, dir, o)
}

// CheckPiece implements [Transcoder].
func (*FFmpeg) CheckPiece(p *transcode.Plan, n int, dir string) error {
	return transcode.CheckPiece(p, n, dir)
}

// Assemble implements [Transcoder].
func (*FFmpeg) Assemble(ctx context.Context, p *transcode.Plan, pieceDir func(n int) string, dir string, o transcode.Options) ([]string, error) {
	return transcode.Assemble(ctx, p, pieceDir, dir, o)
}
