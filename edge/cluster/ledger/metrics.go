package ledger

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct {
	records [sources]prometheus.Counter // by how they came here
	lost    prometheus.Counter
	refused *prometheus.CounterVec
}

func newMetrics(r prometheus.Registerer) *metrics {
	auto, m := metric.With(r), &metrics{}
	records := auto.CounterVec("weir_cluster_records_total",
		"Records (purges and the like) received, by source: self (issued here), gossip, state (the regular exchange) or peer (sent directly).", "source")
	for s := range sources {
		m.records[s] = records.WithLabelValues(s.String())
	}
	m.lost = auto.Counter("weir_cluster_records_lost_total",
		"Times that no member had the missing records of a node any more, so that everything they may have asked for was done.")
	m.refused = auto.CounterVec("weir_cluster_records_refused_total",
		"Messages with records that were refused, by reason: large, unknown, form or sum.", "reason")
	for _, reason := range []string{"large", "unknown", "form", "sum"} {
		m.refused.WithLabelValues(reason) // increase() needs a zero before the first
	}
	return m
}
