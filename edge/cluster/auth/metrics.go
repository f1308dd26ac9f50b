package auth

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func newMetrics(r prometheus.Registerer) (refused [len(refusals)]prometheus.Counter) {
	all := metric.With(r).CounterVec("weir_cluster_verify_failures_total", "Requests to the peer listener that were refused, by reason.", "reason")
	for i := range refusals {
		refused[i] = all.WithLabelValues(refusals[i].label)
	}
	return refused
}
