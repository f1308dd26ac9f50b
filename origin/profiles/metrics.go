package profiles

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct{ changes, notes, failures prometheus.Counter }

func newMetrics(r prometheus.Registerer) metrics {
	f := metric.With(r)
	return metrics{
		changes:  f.Counter("weir_profiles_changes_total", "Changes to profiles that were merged, from edges and from the peer."),
		notes:    f.Counter("weir_profiles_activity_total", "Changes to subscribers' playbacks and refusals that were merged, from edges and from the peer."),
		failures: f.Counter("weir_profiles_failures_total", "Attempts to read or store profiles that failed."),
	}
}
