package node

import (
	"strings"

	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
	"weir/node/control/secrets"
	"weir/node/titles/watermarks"
)

// keepWatermarks opens the keys for watermarks, and lets operators replace them.
func (b *originNode) keepWatermarks() {
	b.watermarks = watermarks.New(watermarks.Options{Records: b.records.store, Sync: b.records.sync, Log: b.log})
	b.secrets.recorded = map[string]secrets.Recorded{api.SecretWatermarks: b.watermarks}
	b.env.warnOf(b.watermarks.Warnings)
	b.life.background("keys for watermarks", b.watermarks.Run)
}

// bypassWarnings tells operators that the watermark of some channels names nobody who comes straight to the origin.
func bypassWarnings(cfg *config.Origin, marked func() []string) problem.List {
	if !cfg.IsOpenToOthers() {
		return nil
	}
	names := marked()
	if len(names) == 0 {
		return nil
	}
	return problem.List{problem.Newf(problem.WatermarkBypassed, "",
		"anybody can fetch the watermarked channels (%d: %s) from this origin, and such a copy cannot be traced: "+
			"set access.mode to pull-key, cidr or mtls, and send viewers to an edge", len(names), strings.Join(names[:min(len(names), 3)], ", "))}
}
