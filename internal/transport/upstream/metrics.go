package upstream

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// metrics are what clients of one name count together.
type metrics struct {
	requests    *prometheus.CounterVec
	ok          prometheus.Counter
	seconds     prometheus.Histogram
	bytes       prometheus.Counter
	inFlight    prometheus.Gauge
	waiting     prometheus.Gauge
	connections prometheus.Gauge
	lookups     *prometheus.CounterVec
}

func newMetrics(reg prometheus.Registerer, upstream string) *metrics {
	f := metric.With(reg).Labelled(prometheus.Labels{"upstream": upstream})
	m := &metrics{
		requests: f.CounterVec("weir_upstream_requests_total",
			"Requests to an upstream that have ended: answered whole, or with the reason why not.", "outcome"),
		seconds: f.Histogram("weir_upstream_request_seconds", "Time from a request to an upstream to the last byte of its answer.",
			[]float64{.001, .005, .02, .1, .25, .5, 1, 2, 4, 8, 16, 60}),
		bytes:       f.Counter("weir_upstream_response_bytes_total", "Bytes of answers' bodies received from an upstream."),
		inFlight:    f.Gauge("weir_upstream_in_flight", "Requests to an upstream under way."),
		waiting:     f.Gauge("weir_upstream_waiting", "Requests that wait for a connection to an upstream, because all are in use."),
		connections: f.Gauge("weir_upstream_connections", "Open connections to an upstream, in use and idle."),
		lookups: f.CounterVec("weir_upstream_lookups_total",
			"Times that an upstream's name was looked up, by result: ok, failed, or kept where the addresses known before were used on.", "result"),
	}
	m.ok = m.requests.WithLabelValues("ok")
	// A series that appears with its first event would hide that from alerts: increase() does not know
	// that there was a zero before.
	for _, reason := range [...]string{reasonBusy, "upstream_bad", "upstream_timeout", "upstream_tls", "upstream_unreachable", "upstream_closed", "upstream_cut", "cancelled"} {
		m.requests.WithLabelValues(reason)
	}
	for _, result := range [...]string{"ok", "kept", "failed"} {
		m.lookups.WithLabelValues(result)
	}
	return m
}

// count adds one request that began at start. Reason is one of a few fixed
// words; "": it was answered.
func (m *metrics) count(reason string, start time.Time) {
	m.seconds.Observe(time.Since(start).Seconds())
	if reason == "" {
		m.ok.Inc()
		return
	}
	m.requests.WithLabelValues(reason).Inc()
}
