package overload

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type shedMetrics struct {
	shed     [Priorities]prometheus.Counter
	loads    [len(limitNames)]prometheus.Gauge
	refusals [len(limitNames)]prometheus.Counter
	slowed   [lanes]prometheus.Counter
	limit    prometheus.Gauge
	behind   prometheus.Gauge
	videos   prometheus.Gauge
	level    prometheus.Gauge
}

func newShedMetrics(r prometheus.Registerer) *shedMetrics {
	f, m := metric.With(r), &shedMetrics{}
	shed := f.CounterVec("weir_edge_shed_total",
		"What was refused because others go first, by priority: playing, live, joining, rewinding, extras, prefetch.", "priority")
	for p := range Priorities {
		m.shed[p] = shed.WithLabelValues(p.String())
	}
	loads := f.GaugeVec("weir_edge_load_ratio",
		"How much of a limit is in use: requests, bandwidth, fills, waiters, memory, processor, uplink, videos. 1 is all.", "limit")
	refusals := f.CounterVec("weir_edge_overload_refusals_total",
		"Viewers' requests refused under overload, by the limit that caused it.", "limit")
	for i, name := range limitNames {
		m.loads[i] = loads.WithLabelValues(name)
		m.refusals[i] = refusals.WithLabelValues(name)
	}
	m.videos = loads.WithLabelValues("videos")
	m.level = f.Gauge("weir_edge_overload_level",
		"Each level refuses more: prefetch, extras and rewinding, joining, live, playing.")
	slowed := f.CounterVec("weir_edge_slowed_total",
		"Responses that have waited for spare bandwidth, by kind: list, extra, read_ahead.", "kind")
	for in, name := range map[Lane]string{List: "list", Extra: "extra", ReadAhead: "read_ahead"} {
		m.slowed[in] = slowed.WithLabelValues(name)
	}
	m.limit = f.Gauge("weir_edge_bandwidth_bytes_per_second", "The configured or detected limit on bandwidth; 0: not known.")
	m.behind = f.Gauge("weir_edge_viewers_behind_ratio",
		"The share of viewers' connections that fall behind together; 0: the uplink is not full.")
	return m
}

// load updates the gauges.
func (m *shedMetrics) load(l load, level int) {
	for i, share := range l.shares() {
		m.loads[i].Set(share)
	}
	m.level.Set(float64(level))
}
