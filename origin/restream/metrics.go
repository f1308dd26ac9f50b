package restream

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/protocol/api"
)

var (
	labels   = []string{"channel", "output"}
	failing  = prometheus.NewDesc("weir_output_failing", "1 while an output cannot push to its target, by channel and the output's place in its list.", labels, nil)
	sent     = prometheus.NewDesc("weir_output_sent_bytes_total", "Bytes of media that an output has pushed.", labels, nil)
	failures = prometheus.NewDesc("weir_output_failures_total", "Times that an output could not connect, or lost its connection.", labels, nil)
)

type collector struct{ *Restreamer }

func (r *Restreamer) register() { metric.Register(r.o.Registerer, collector{r}) }

func (collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{failing, sent, failures} {
		to <- d
	}
}

func (c collector) Collect(to chan<- prometheus.Metric) {
	for channel, list := range c.all() {
		for i, out := range list {
			s, place, fails := out.status(), strconv.Itoa(i+1), 0.0
			if s.State == api.Failing {
				fails = 1
			}
			to <- prometheus.MustNewConstMetric(failing, prometheus.GaugeValue, fails, channel, place)
			to <- prometheus.MustNewConstMetric(sent, prometheus.CounterValue, float64(s.Bytes), channel, place)
			to <- prometheus.MustNewConstMetric(failures, prometheus.CounterValue, float64(s.Failures), channel, place)
		}
	}
}
