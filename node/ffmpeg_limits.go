package node

import (
	"weir/encoder/ffmpeg"
	"weir/node/config"
)

// limitWarnings returns the source of a warning that FFmpeg runs without the limits which the config sets.
func limitWarnings(cfg *config.Encoder) func() []string {
	var all []string
	if _, err := ffmpeg.NewLimits(float64(cfg.CPU)/100, int64(cfg.Memory)); err != nil {
		all = []string{err.Error()}
	}
	return func() []string { return all }
}
