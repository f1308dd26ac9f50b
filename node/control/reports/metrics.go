package reports

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func newGauge(reg prometheus.Registerer) *prometheus.GaugeVec {
	g := metric.With(reg).GaugeVec("weir_node_difference", "1 while the node sees nodes differ in a config key that must agree, else 0.", "key")
	for _, r := range rules() {
		g.WithLabelValues(r.key)
	}
	return g
}
