package overload

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type shedMetrics struct {
	shed     [Priorities]prometheus.Counter
	loads    [len(limitNames)]prometheus.Gauge
	refusals [len(limitNames)]prometheus.Counter
	videos   prometheus.Gauge
	level    prometheus.Gauge
}

func newShedMetrics(r prometheus.Registerer) *shedMetrics {
	f, m := metric.With(r), &shedMetrics{}
	shed := f.CounterVec("weir_edge_shed_total",
		"What was refused because others go first, by priority: playing, live, joining, rewinding, prefetch.", "priority")
	for p := range Priorities {
		m.shed[p] = shed.WithLabelValues(p.String())
	}
	loads := f.GaugeVec("weir_edge_load_ratio",
		"How much of a limit is in use: requests, bandwidth, fills, waiters, memory, processor, videos. 1 is all.", "limit")
	refusals := f.CounterVec("weir_edge_overload_refusals_total",
		"Viewers' requests refused under overload, by the limit that caused it.", "limit")
	for i, name := range limitNames {
		m.loads[i] = loads.WithLabelValues(name)
		m.refusals[i] = refusals.WithLabelValues(name)
	}
	m.videos = loads.WithLabelValues("videos")
	m.level = f.Gauge("weir_edge_overload_level",
		"How many of the five priorities are refused, from the lowest: prefetch, rewinding, joining, live, playing.")
	return m
}

// load updates the gauges.
func (m *shedMetrics) load(l load, level int) {
	for i, share := range l.shares() {
		m.loads[i].Set(share)
	}
	m.level.Set(float64(level))
}
