package apps

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct{ epgBytes *prometheus.CounterVec }

func newMetrics(r prometheus.Registerer) *metrics {
	epgBytes := metric.With(r).CounterVec("weir_edge_epg_bytes_total", "Bytes of text in new versions of the EPG for apps.", "result")
	return &metrics{epgBytes: metric.Begin(epgBytes, "compressed", "reused")}
}

func (m *metrics) wroteEPG(compressed, reused int64) {
	m.epgBytes.WithLabelValues("compressed").Add(float64(compressed))
	m.epgBytes.WithLabelValues("reused").Add(float64(reused))
}
