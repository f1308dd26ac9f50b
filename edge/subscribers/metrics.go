package subscribers

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct{ failures prometheus.Counter }

func newMetrics(r prometheus.Registerer, c *Copy) *metrics {
	f := metric.With(r)
	f.GaugeFunc("weir_edge_subscribers", "Subscribers in this edge's copy.", func() float64 { return float64(c.Len()) })
	return &metrics{
		failures: f.Counter("weir_edge_subscribers_failures_total", "Attempts in which no origin sent the changes of subscribers."),
	}
}
