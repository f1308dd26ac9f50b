package membership

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/transport/web"
)

type metrics struct{ refused prometheus.Counter }

func newMetrics(reg prometheus.Registerer, r *registry, w *watcher) *metrics {
	metric.With(reg).GaugeFunc("weir_node_joined_machines", "Machines that have joined the service, with the first one.",
		func() float64 { return float64(len(joined(r.machines()))) })
	metric.With(reg).GaugeFunc("weir_node_missing_machines", "Machines that have joined and are silent, without autoscaled edges.",
		func() float64 { return float64(len(w.missingNames())) })
	return &metrics{refused: metric.With(reg).Counter("weir_node_joins_refused_total", "Attempts to join that this origin has refused.")}
}

// reasonStranger is the label of a caller that the service does not list.
const reasonStranger = "stranger"

func newRefusals(reg prometheus.Registerer) *prometheus.CounterVec {
	refused := metric.With(reg).CounterVec("weir_node_callers_refused_total", "Callers that were refused on the port for joined machines.", "reason")
	return metric.Begin(refused, reasonStranger, reasonRemoved, reasonRole, reasonSelf)
}

// refusalOf returns the label for why a caller was refused.
func refusalOf(err error) string {
	switch reason := web.ReasonOf(err); reason {
	case reasonRemoved, reasonRole, reasonSelf:
		return reason
	}
	return reasonStranger
}
