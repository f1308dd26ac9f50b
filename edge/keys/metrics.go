package keys

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
)

// keySetMetrics count fetches of the keys that issuers publish.
type keySetMetrics struct{ ok, failed prometheus.Counter }

func newKeySetMetrics(reg prometheus.Registerer) *keySetMetrics {
	fetches := promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "weir_token_key_set_fetches_total", Help: "Key sets (tokens.key_sets) fetched, by result: ok or failed.",
	}, []string{"result"})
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
	return promauto.With(reg).NewCounterVec(prometheus.CounterOpts{
		Name: "weir_tokens_issued_total", Help: "Tokens signed for clients, by their names in issue.clients_file.",
	}, []string{"client"})
}

func newCountryMetrics(reg prometheus.Registerer, c *Countries) {
	promauto.With(reg).NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weir_token_countries_built_timestamp_seconds", Help: "When the database in tokens.countries_file was made, in Unix time; 0: there is none.",
	}, c.built)
}
