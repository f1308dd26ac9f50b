package token

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// metrics has its counters resolved.
type metrics struct {
	verdicts      [len(resultNames)]prometheus.Counter
	hits, badHits prometheus.Counter
	size, badSize prometheus.Gauge
}

// Reasons returns all results of [Reason].
func Reasons() (all []string) {
	for _, name := range resultNames[1:] {
		all = append(all, "token_"+name)
	}
	return all
}

func newMetrics(r prometheus.Registerer) *metrics {
	f := metric.With(r)
	verdicts := f.CounterVec("weir_token_verdicts_total", "Tokens judged, by result: ok, or why the viewer was refused.", "result")
	hits := f.CounterVec("weir_token_memo_hits_total",
		"Tokens judged from memory, by verdict: good or bad. The rest cost a signature check each.", "verdict")
	entries := f.GaugeVec("weir_token_memo_entries", "Verdicts remembered, by verdict: good or bad.", "verdict")
	m := &metrics{
		hits:    hits.WithLabelValues("good"),
		badHits: hits.WithLabelValues("bad"),
		size:    entries.WithLabelValues("good"),
		badSize: entries.WithLabelValues("bad"),
	}
	for i := range m.verdicts {
		m.verdicts[i] = verdicts.WithLabelValues(result(i).String())
	}
	return m
}
