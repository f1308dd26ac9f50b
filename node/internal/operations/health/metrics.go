package health

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/node/system/machine"
)

type metrics struct{ losses, near *prometheus.GaugeVec }

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	return &metrics{
		losses: f.GaugeVec("weir_node_recent_losses",
			"Refusals and lost media in the last five minutes, by their cause and its config key.", "cause", "key"),
		near: f.GaugeVec("weir_node_limit_near", "1 while the node is close to a limit, else 0.", "cause", "key"),
	}
}

func (m *metrics) set(w *watch, count int, near bool) {
	if len(w.events) > 0 {
		m.losses.WithLabelValues(w.name, w.key).Set(float64(count))
	}
	if near {
		m.near.WithLabelValues(w.name, w.key).Set(1)
	} else if w.near != "" {
		m.near.WithLabelValues(w.name, w.key).Set(0)
	}
}

// ExportMachine exports how much of its machine is in use.
func ExportMachine(reg prometheus.Registerer, use func() machine.Use) {
	ratio := func(part, whole int64) float64 { return float64(min(part, whole)) / float64(max(1, whole)) }
	for resource, share := range map[string]func(machine.Use) float64{
		"processor": func(u machine.Use) float64 { return u.Urgent },
		"memory":    func(u machine.Use) float64 { return ratio(u.Memory, u.MemoryLimit) },
		"disk":      func(u machine.Use) float64 { return ratio(u.DiskSize-u.DiskFree, u.DiskSize) },
		"network":   func(u machine.Use) float64 { return ratio(max(u.Sent, u.Received), u.Link) },
		"files":     func(u machine.Use) float64 { return ratio(u.Files, u.MaxFiles) },
	} {
		metric.With(reg).Labelled(prometheus.Labels{"resource": resource}).GaugeFunc("weir_machine_use_ratio",
			"The used share of a resource of the machine or cgroup; 0: not known.",
			func() float64 { return share(use()) })
	}
}

// ExportOriginLimits exports the limits of an origin's config that its gauges are compared with.
func ExportOriginLimits(reg prometheus.Registerer, maxChannels, keepFree func() float64) {
	f := metric.With(reg)
	f.GaugeFunc("weir_origin_max_channels", "The value of ingest.max_channels.", maxChannels)
	f.GaugeFunc("weir_store_keep_free_bytes", "The value of store.keep_free.", keepFree)
}
