package profiles

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func newDroppedEvents(r prometheus.Registerer) prometheus.Counter {
	return metric.With(r).Counter("weir_edge_activity_dropped_total", "Playbacks and refusals of subscribers that the edge had no room to note.")
}

func newMetrics(r prometheus.Registerer, q *queue) (failures prometheus.Counter) {
	f := metric.With(r)
	f.GaugeFunc("weir_edge_profiles_queued_bytes", "Changes to profiles that no origin has stored yet.", func() float64 { return float64(q.bytes()) })
	return f.Counter("weir_edge_profiles_failures_total", "Calls about profiles that no origin served.")
}

func newTrouble(r prometheus.Registerer) *trouble {
	f := metric.With(r)
	return &trouble{
		reads:    f.Counter("weir_edge_profiles_reads_total", "Reads of profiles, for devices and for children's limits."),
		failures: f.Counter("weir_edge_profiles_read_failures_total", "Reads of profiles that no origin served in time."),
	}
}
