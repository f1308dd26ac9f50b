package admission

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// Register registers the metrics of c. reg may be nil.
func (c *Control) Register(reg prometheus.Registerer) {
	f := metric.With(reg)
	f.GaugeFunc("weir_origin_channels_refused", "Channels that store.memory has no room for.",
		func() float64 { return float64(c.Refused()) })
	f.GaugeFunc("weir_origin_memory_needed_ratio", "Share of their room in store.memory that the channels need.", c.Load)
}
