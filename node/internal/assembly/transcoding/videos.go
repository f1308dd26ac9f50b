package transcoding

import (
	"cmp"
	"log/slog"

	"weir/encoder/ladder"
	"weir/node/config"
	"weir/origin/jobs"
)

// VideoTranscoder returns the FFmpeg that makes videos, within the limits of a config.
func VideoTranscoder(cfg *config.Origin, log *slog.Logger) *jobs.FFmpeg {
	e := &cfg.Encoder
	return &jobs.FFmpeg{Program: e.FFmpeg, Sandbox: cfg.Sandbox(), CPU: float64(e.CPU) / 100, Memory: int64(e.Memory), Log: log}
}

// pieceMemory is what one FFmpeg is allowed for a piece of up to 1080p. With the default ladder it peaks at about 600 MiB.
const pieceMemory = int64(config.GiB)

// VideoWorkers returns how many pieces a machine encodes at once. By default they have to fit beside store.memory, because
// a container that exceeds its limit is killed as a whole. A memory of 0 is unknown.
func VideoWorkers(cfg *config.Origin, processors int, memory int64) int {
	if cfg.VOD.Workers > 0 || memory == 0 {
		return cmp.Or(cfg.VOD.Workers, processors)
	}
	l, _ := ladder.Parse(cfg.VOD.Ladder) // the config has checked it
	height := int64(max(l.Top(), 1080))
	each := pieceMemory * height * height / (1080 * 1080)
	return max(min(processors, int((memory-int64(cfg.MediaMemory()))/each)), 1)
}
