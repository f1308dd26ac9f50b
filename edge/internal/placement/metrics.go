package placement

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/steering"
	"weir/internal/base/metric"
)

type metrics struct {
	lowered   prometheus.Counter
	steered   []prometheus.Counter // by steering.Reason
	redirects *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer) *metrics {
	f := metric.With(r)
	m := &metrics{lowered: f.Counter("weir_edge_lowered_segments_total", "Requests for segments of MPEG-TS that were redirected to a lower rendition.")}
	steered := f.CounterVec("weir_edge_steered_total",
		"Responses to players that asked which edge to play from, by why it is that one: placed (they begin), stays, unknown (this edge does not know theirs: they stay), or they are to leave theirs: gone (or about to stop), full, home (there is room in their own zone again).", "why")
	for _, why := range steering.Reasons() {
		m.steered = append(m.steered, steered.WithLabelValues(why.String()))
	}
	m.redirects = f.CounterVec("weir_edge_redirects_total",
		"Starting players for whom the edge has looked for another. They were redirected: placed, full, gone, home. Or not: stays, unreachable, cors.", "why")
	metric.Begin(m.redirects, steering.Placed.String(), steering.Full.String(), steering.Gone.String(), steering.Home.String(),
		steering.Stays.String(), keptByNetwork, keptByPage)
	return m
}

func exportQualitySteps(r prometheus.Registerer, steps func() float64) {
	metric.With(r).GaugeFunc("weir_edge_quality_steps",
		"By how many renditions the edge has lowered the highest quality, because its bandwidth is nearly used up.", steps)
}

func exportSegmentViewers(r prometheus.Registerer, count func() int) {
	metric.With(r).GaugeFunc("weir_edge_segment_viewers",
		"Viewers of other edges who have loaded a segment from this autoscaled edge in the last 15 s.", func() float64 { return float64(count()) })
}
