package h3

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// An outcome is how a connection began.
type outcome uint8

const (
	served  outcome = iota
	failed          // its handshake did not end well
	crowded         // too many handshakes were under way
	full            // too many connections were open
	address         // too many of its address were open
	outcomes
)

// metrics are what a Server counts beside its requests.
type metrics struct {
	outcomes                [outcomes]prometheus.Counter
	open                    prometheus.Gauge
	retries, resumed, abuse prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, listener string) *metrics {
	f := metric.With(reg).Labelled(prometheus.Labels{"listener": listener})
	m := &metrics{
		open: f.Gauge("weir_http3_open_connections", "Connections of HTTP/3 that count against the limit."),
		retries: f.Counter("weir_http3_retries_total",
			"First packets whose senders had to prove their address, because many handshakes were under way."),
		resumed: f.Counter("weir_http3_resumed_total", "Connections of HTTP/3 that resumed a session by a ticket."),
		abuse: f.Counter("weir_http3_abuse_total",
			"Connections of HTTP/3 that were ended because their client abandoned too many requests."),
	}
	handshakes := f.CounterVec("weir_http3_handshakes_total",
		"Connections of HTTP/3 by how they began: served, failed, or refused as crowded, full or address.", "result")
	for o, name := range [outcomes]string{"served", "failed", "crowded", "full", "address"} {
		m.outcomes[o] = handshakes.WithLabelValues(name)
	}
	return m
}
