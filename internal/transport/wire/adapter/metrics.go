package adapter

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// metrics are what one listener counts. The handles of the frequent cases are
// resolved once: a hit costs a few atomic additions.
type metrics struct {
	Requests *prometheus.CounterVec
	ready    [len(methods)][6]prometheus.Counter // by index in methods, by first digit of the status
	seconds  prometheus.Histogram
	Bytes    prometheus.Counter
	InFlight prometheus.Gauge
	Panics   prometheus.Counter
	Gone     prometheus.Counter // clients that left
	Slow     prometheus.Counter // clients that were cut for slowness

	cutKnown, cutUnknown prometheus.Counter // bodies that failed, by whether their length was known
}

// methods are the values of the label "method"; the last stands for the rest.
var methods = [...]string{"GET", "HEAD", "OPTIONS", "POST", "PUT", "DELETE", "other"}

// classes are the values of the label "code_class", by first digit; "none" is
// an exchange that ended without an answer.
var classes = [...]string{"none", "1xx", "2xx", "3xx", "4xx", "5xx"}

func newMetrics(reg prometheus.Registerer, listener string) *metrics {
	f := metric.With(reg).Labelled(prometheus.Labels{"listener": listener})
	m := &metrics{
		Requests: f.CounterVec("weir_http_requests_total",
			"Exchanges that have ended, by method and class of the status sent.", "method", "code_class"),
		seconds: f.Histogram("weir_http_request_seconds",
			"Time from a request's header to the last byte of its answer, waiting on purpose included.", []float64{.001, .005, .02, .1, .25, .5, 1, 2, 4, 8, 16, 60}),
		Bytes:    f.Counter("weir_http_response_bytes_total", "Bytes of answers' bodies handed to the network."),
		InFlight: f.Gauge("weir_http_in_flight", "Exchanges under way."),
		Panics: f.Counter("weir_http_panics_total",
			"Panics caught while an exchange was served: each is a bug, the log has the stack."),
	}
	gone := f.CounterVec("weir_http_client_gone_total",
		"Exchanges whose client left (left), or was cut for slowness (slow), before the end of the answer.", "reason")
	m.Gone, m.Slow = gone.WithLabelValues("left"), gone.WithLabelValues("slow")
	cut := f.CounterVec("weir_http_responses_cut_total",
		"Responses whose body broke off while the client was reading, by whether its length was known.", "length")
	m.cutKnown, m.cutUnknown = cut.WithLabelValues("known"), cut.WithLabelValues("unknown")
	for i, method := range methods {
		for c, class := range classes {
			m.ready[i][c] = m.Requests.WithLabelValues(method, class)
		}
	}
	return m
}

// count adds one exchange that ended with status; 0: with no answer at all.
func (m *metrics) count(method string, status int) {
	class := status / 100
	if class < 0 || class >= len(classes) {
		class = 5
	}
	for i, name := range methods {
		if name == method || i == len(methods)-1 {
			m.ready[i][class].Inc()
			return
		}
	}
}
