package origins

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type originMetrics struct {
	retries *prometheus.CounterVec
	hedges  *prometheus.CounterVec
	probes  *prometheus.CounterVec
	fleet   *prometheus.CounterVec
	moves   prometheus.Counter
}

func newOriginMetrics(o *Stage, r prometheus.Registerer) *originMetrics {
	f := metric.With(r)
	if r != nil {
		r.MustRegister(originsUp{o})
	}
	f.GaugeFunc("weir_edge_origins_up", "Origins that are not known to fail.", func() float64 { up, _ := o.Up(time.Now()); return float64(up) })
	return &originMetrics{
		retries: metric.Begin(f.CounterVec("weir_edge_retries_total",
			"Times that an origin was asked for what one had failed to answer: ok, failed, or withheld because too many had failed.", "result"), "ok", "failed", "withheld"),
		hedges: metric.Begin(f.CounterVec("weir_edge_hedges_total",
			"Times that an origin was so late that the next one was to be asked as well: won by that, lost to the first, failed, or withheld by the budget.", "result"), "won", "lost", "failed", "withheld"),
		probes: metric.Begin(f.CounterVec("weir_edge_probes_total", "Probes of origins, by result: ok, failed.", "result"), "ok", "failed"),
		fleet: metric.Begin(f.CounterVec("weir_edge_fleet_requests_total",
			"Requests for a channel of a fleet that its origin did not answer at once: held for a move, relayed by another origin, or answered by the former one.", "result"), "held", "relayed", "former"),
		moves: f.Counter("weir_edge_channel_moves_total", "Times that the directory of a fleet gave a channel another placement."),
	}
}

// originsUp tells of each origin that is configured now whether it is well.
type originsUp struct{ of *Stage }

var originUp = prometheus.NewDesc("weir_edge_origin_up",
	"1 for an origin that is not known to fail, 0 for one that is asked only for want of another.", []string{"origin"}, nil)

func (o originsUp) Describe(ch chan<- *prometheus.Desc) { ch <- originUp }

func (o originsUp) Collect(ch chan<- prometheus.Metric) {
	told := map[string]bool{}
	for name, well := range o.of.each(time.Now()) {
		if !told[name] {
			told[name] = true
			ch <- prometheus.MustNewConstMetric(originUp, prometheus.GaugeValue, float64(btoi(well)), name)
		}
	}
}

func btoi(b bool) int {
	if b {
		return 1
	}
	return 0
}
