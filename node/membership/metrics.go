package membership

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct{ refused prometheus.Counter }

func newMetrics(reg prometheus.Registerer, r *registry) *metrics {
	metric.With(reg).GaugeFunc("weir_node_joined_machines", "Machines that have joined the service, with the first one.",
		func() float64 { return float64(len(joined(r.machines()))) })
	return &metrics{refused: metric.With(reg).Counter("weir_node_joins_refused_total", "Attempts to join that this origin has refused.")}
}
