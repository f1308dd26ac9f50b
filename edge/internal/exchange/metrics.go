package exchange

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type senderMetrics struct {
	upstream  *prometheus.CounterVec
	failovers *prometheus.CounterVec
}

// upstreamKinds are the values of the label upstream.
var upstreamKinds = [...]string{"peer", "former", "shield", "origin"}

var CodeClasses = [...]string{"1xx", "2xx", "3xx", "4xx", "5xx"}

func newSenderMetrics(r prometheus.Registerer) *senderMetrics {
	f := metric.With(r)
	m := &senderMetrics{
		upstream: f.CounterVec("weir_edge_upstream_requests_total",
			"Requests of this edge, by whom it asked (peer, former owner, shield, origin) and result: class of status code, timeout, error, busy (no connection was free) or cancelled (another was faster).", "upstream", "result"),
		failovers: metric.Begin(f.CounterVec("weir_edge_failovers_total",
			"Times that the next was asked because this one failed, by whom that was (peer, shield, origin).", "upstream"), upstreamKinds[:]...),
	}
	for _, who := range upstreamKinds {
		for _, result := range append(CodeClasses[:], "timeout", "error", "busy", "cancelled") {
			m.upstream.WithLabelValues(who, result)
		}
	}
	return m
}

// codeClass returns the class of a status code, such as "2xx".
func codeClass(status int) string { return CodeClasses[min(max(status/100, 1), len(CodeClasses))-1] }
