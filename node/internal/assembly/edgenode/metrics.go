package edgenode

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/protocol/api"
)

// exportRemaining returns what exports who still depends on a draining edge.
func exportRemaining(reg prometheus.Registerer) func(api.Remaining) {
	gauges := metric.With(reg).GaugeVec("weir_edge_remaining_viewers", "Viewers who still depend on this edge while it drains, by the reason. Else 0.", "reason")
	export := func(r api.Remaining) {
		for _, some := range r.ByReason() {
			gauges.WithLabelValues(some.Reason).Set(float64(some.Count))
		}
	}
	export(api.Remaining{})
	return export
}

// exportTooFar exports whether an edge has given up low latency.
func exportTooFar(reg prometheus.Registerer, tooFar func() bool) {
	metric.With(reg).GaugeFunc("weir_edge_too_far", "1 while new viewers get the steady form, because the path from the origins cannot carry low latency. Else 0.",
		func() float64 {
			if tooFar() {
				return 1
			}
			return 0
		})
}

// tentativeMetrics returns the registerer for a part that may be discarded or replaced while the node runs.
func tentativeMetrics(reg prometheus.Registerer) *metric.Tentative {
	return &metric.Tentative{Registerer: reg}
}
