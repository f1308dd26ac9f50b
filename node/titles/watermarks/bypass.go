package watermarks

import (
	"strings"

	"weir/internal/base/problem"
	"weir/node/config"
)

// BypassWarnings tells operators that the watermark of some channels names nobody who comes straight to the origin.
func BypassWarnings(cfg *config.Origin, marked func() []string) problem.List {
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
