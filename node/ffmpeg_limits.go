package node

import (
	"weir/encoder/ffmpeg"
	"weir/internal/base/problem"
	"weir/node/config"
)

// limitWarnings returns the source of a warning that FFmpeg runs without the limits which the config sets.
func limitWarnings(cfg *config.Encoder) func() problem.List {
	var all problem.List
	if _, err := ffmpeg.NewLimits(float64(cfg.CPU)/100, int64(cfg.Memory)); err != nil {
		all = problem.List{problem.New(problem.FFmpegUnlimited, "", err.Error())}
	}
	return func() problem.List { return all }
}
