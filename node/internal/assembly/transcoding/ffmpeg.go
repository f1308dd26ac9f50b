package transcoding

import (
	"weir/encoder/ffmpeg"
	"weir/internal/base/problem"
	"weir/node/config"
	"weir/node/internal/assembly/core"
	"weir/node/titles/channels"
)

// LimitWarnings returns the source of a warning that FFmpeg runs without the limits which the config sets.
func LimitWarnings(cfg *config.Encoder) func() problem.List {
	var all problem.List
	if _, err := ffmpeg.NewLimits(float64(cfg.CPU)/100, int64(cfg.Memory)); err != nil {
		all = problem.List{problem.New(problem.FFmpegUnlimited, "", err.Error())}
	}
	return func() problem.List { return all }
}

// CarryFFmpeg spares the channels of l the wait for FFmpeg's answers after a restart.
func CarryFFmpeg(n *core.Node, l *channels.Lineup) {
	l.FormerFFmpeg = n.Sockets.Carry("FFmpeg", l.FFmpegMemo)
}
