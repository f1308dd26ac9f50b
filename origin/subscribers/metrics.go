package subscribers

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// The results of requests for the feed.
const (
	resultChanges     = "changes"
	resultAll         = "all"
	resultWrongSecret = "wrong_secret"
	resultUnavailable = "unavailable"
)

type metrics struct{ requests *prometheus.CounterVec }

func newMetrics(reg prometheus.Registerer, subscribers, kept func() float64) metrics {
	with := metric.With(reg)
	with.GaugeFunc("weir_origin_subscribers", "Subscribers in the origin's store.", subscribers)
	with.GaugeFunc("weir_origin_subscribers_kept", "Changes of subscribers and packages that edges had and the store lacks.", kept)
	return metrics{metric.Begin(with.CounterVec("weir_origin_subscriber_feed_requests_total", "Requests of edges for subscribers, by result.", "result"),
		resultChanges, resultAll, resultWrongSecret, resultUnavailable)}
}

func newOwnCounts(reg prometheus.Registerer) *prometheus.CounterVec {
	return metric.Begin(metric.With(reg).CounterVec("weir_origin_self_service_total", "Subscribers' own changes of their password or link, by action.", "action"),
		actionPassword, actionLogout)
}
