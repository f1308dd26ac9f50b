package members

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func newLossCounter(r prometheus.Registerer) prometheus.Counter {
	return metric.With(r).Counter("weir_edge_autoscaled_lost_total",
		"Times that an autoscaled edge has stopped responding without a drain, while it sent segments to this edge's viewers.")
}
