package streamlimit

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// newMetrics exports how many streams the edge serves and counts, and returns the counter of those that were ended.
func newMetrics(reg prometheus.Registerer, here, counted func() int) prometheus.Counter {
	auto := metric.With(reg)
	auto.GaugeFunc("weir_streams_places", "Concurrent streams through this edge of subscribers, and of tokens that have a limit.",
		func() float64 { return float64(here()) })
	auto.GaugeFunc("weir_streams_counted", "Such streams in the cluster that this edge counts.", func() float64 { return float64(counted()) })
	return auto.Counter("weir_streams_ended_total", "Such streams at this edge that were ended for being one too many.")
}
