package fleet

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct {
	nodes                              *prometheus.GaugeVec
	channels, load, capacity, problems prometheus.Gauge
	moves                              prometheus.Counter
	forwarded                          *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer) *metrics {
	m := metric.With(reg)
	return &metrics{
		nodes:    m.GaugeVec("weir_fleet_nodes", "Nodes of the fleet, as this one sees them.", "state"),
		channels: m.Gauge("weir_fleet_channels", "Channels that this node publishes or encodes."),
		load:     m.Gauge("weir_fleet_load_cores", "What encoding this node's channels is reckoned to cost."),
		capacity: m.Gauge("weir_fleet_capacity_cores", "What this node offers for encoding."),
		problems: m.Gauge("weir_fleet_misplaced_channels", "Channels that fit nowhere, or that config files define differently."),
		moves:    m.Counter("weir_fleet_moves_total", "Channels that have moved to this node."),
		forwarded: metric.Begin(m.CounterVec("weir_fleet_forwarded_requests_total", "Requests that this node has passed on to another.", "service"),
			string(API), string(Machine), string(viewers), string(publishers), string(encoders), string(folders), string(streams)),
	}
}

// show sets the gauges.
func (m *metrics) show(v *view, self *Node) {
	count := map[State]int{Alive: 0, Draining: 0, Dead: 0}
	for name := range v.nodes {
		count[v.state(name)]++
	}
	for state, n := range count {
		m.nodes.WithLabelValues(string(state)).Set(float64(n))
	}
	channels, load := v.usage(v.here)
	m.channels.Set(float64(channels))
	m.load.Set(load / 100)
	m.capacity.Set(self.Capacity / 100)
	m.problems.Set(float64(len(v.problems())))
}
