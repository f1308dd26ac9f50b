package profiles

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func registerActivityPause(r prometheus.Registerer, seconds func() float64) {
	metric.With(r).GaugeFunc("weir_profiles_activity_pause_seconds", "How long an edge has to wait between two batches of playbacks and refusals.", seconds)
}

type metrics struct{ changes, notes, failures prometheus.Counter }

func newMetrics(r prometheus.Registerer) metrics {
	f := metric.With(r)
	return metrics{
		changes:  f.Counter("weir_profiles_changes_total", "Changes to profiles that were merged, from edges and from the peer."),
		notes:    f.Counter("weir_profiles_activity_total", "Changes to subscribers' playbacks and refusals that were merged, from edges and from the peer."),
		failures: f.Counter("weir_profiles_failures_total", "Attempts to read or store profiles that failed."),
	}
}
