package keys

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// keySetMetrics count fetches of the keys that issuers publish.
type keySetMetrics struct{ ok, failed prometheus.Counter }

func newKeySetMetrics(reg prometheus.Registerer) *keySetMetrics {
	fetches := metric.With(reg).CounterVec("weir_token_key_set_fetches_total", "Key sets (tokens.key_sets) fetched, by result: ok or failed.", "result")
	return &keySetMetrics{fetches.WithLabelValues("ok"), fetches.WithLabelValues("failed")}
}

// count counts a fetch that ended with err.
func (m *keySetMetrics) count(err error) {
	if err != nil {
		m.failed.Inc()
		return
	}
	m.ok.Inc()
}

// newIssuedMetric counts the tokens that were signed.
func newIssuedMetric(reg prometheus.Registerer) *prometheus.CounterVec {
	return metric.With(reg).CounterVec("weir_tokens_issued_total", "Tokens signed for clients, by their names in issue.clients_file.", "client")
}

func newCountryMetrics(reg prometheus.Registerer, c *Countries) {
	metric.With(reg).GaugeFunc("weir_token_countries_built_timestamp_seconds",
		"When the database in tokens.countries_file was made, in Unix time; 0: there is none.", c.built)
}
