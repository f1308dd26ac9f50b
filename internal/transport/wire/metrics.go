package wire

import (
	"log/slog"
	"net/netip"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/faultlog"
	"weir/internal/base/metric"
	"weir/internal/transport/wire/adapter"
	"weir/internal/transport/wire/h2"
)

// tlsMetrics are what a TLS listener counts beside its requests.
type tlsMetrics struct {
	h1, h2, weak, bad, slow, left, crowded prometheus.Counter // handshakes
	seconds                                prometheus.Histogram
	resumed                                prometheus.Counter
	abuse                                  [h2.Abuses]prometheus.Counter
	badConnections, badStreams             prometheus.Counter // of HTTP/2

	log    *slog.Logger
	faults faultlog.Log
}

func newTLSMetrics(reg prometheus.Registerer, listener string, log *slog.Logger) *tlsMetrics {
	f := metric.With(reg).Labelled(prometheus.Labels{"listener": listener})
	hands := f.CounterVec("weir_tls_handshakes_total", "TLS handshakes by how they ended: h1 and h2 began to be served.", "result")
	ended := f.CounterVec("weir_http2_abuse_total",
		"Connections of HTTP/2 that were ended because their client did too much of something.", "what")
	broken := f.CounterVec("weir_http2_errors_total",
		"Connections and streams of HTTP/2 that were ended because their client broke a rule of the protocol.", "scope")
	m := &tlsMetrics{
		log: log, badConnections: broken.WithLabelValues("connection"), badStreams: broken.WithLabelValues("stream"),
		resumed: f.Counter("weir_tls_resumed_total", "TLS handshakes that resumed a session by its ticket."),
		h1:      hands.WithLabelValues("h1"), h2: hands.WithLabelValues("h2"),
		weak: hands.WithLabelValues("weak_cipher"), bad: hands.WithLabelValues("failed"), slow: hands.WithLabelValues("timeout"),
		left: hands.WithLabelValues("left"), crowded: hands.WithLabelValues("crowded_out"),
		seconds: f.Histogram("weir_tls_handshake_seconds",
			"Time from a connection's start to the end of its handshake, of those that succeeded.", []float64{.002, .01, .05, .1, .25, .5, 1, 2.5, 10}),
	}
	for a := h2.NoAbuse + 1; a < h2.Abuses; a++ {
		m.abuse[a] = ended.WithLabelValues(a.String())
	}
	return m
}

// connectionFailed notes a connection of HTTP/2 that is ended for its client's fault.
func (m *tlsMetrics) connectionFailed(from netip.AddrPort, e *h2.Error) {
	if e.Abuse == h2.NoAbuse {
		m.badConnections.Inc()
		m.brokeRule(from, e.Reason)
		return
	}
	m.abuse[e.Abuse].Inc()
	if ok, suppressed := m.faults.Allow("abuse", adapter.WarnEvery); ok {
		m.log.Warn("HTTP/2 connection closed: its client sends too many frames of one kind", "reason", e.Abuse.String(),
			"remote", from.String(), "suppressed", suppressed)
	}
}

// streamMalformed notes a stream that is reset for its client's fault.
func (m *tlsMetrics) streamMalformed(from netip.AddrPort, reason string) {
	m.badStreams.Inc()
	m.brokeRule(from, reason)
}

func (m *tlsMetrics) brokeRule(from netip.AddrPort, reason string) {
	if ok, suppressed := m.faults.Allow("rule", adapter.WarnEvery); ok {
		m.log.Info("HTTP/2 client breaks a rule of the protocol", "reason", reason, "remote", from.String(), "suppressed", suppressed)
	}
}

// newTurned returns the counters of connections refused, by refusal.
func newTurned(reg prometheus.Registerer, listener string) (turned [refusals]prometheus.Counter) {
	v := metric.With(reg).Labelled(prometheus.Labels{"listener": listener}).CounterVec("weir_http_connections_refused_total",
		"Connections closed because as many as may be were open: in all (full), from their address (address), or files in the process (files).", "reason")
	turned[tooMany], turned[tooManyOfOne], turned[tooFewFiles] = v.WithLabelValues("full"), v.WithLabelValues("address"), v.WithLabelValues("files")
	return turned
}

// newOpenGauge exports how many connections a listener may have, and returns the gauge of those that it has.
func newOpenGauge(reg prometheus.Registerer, listener string, most int) prometheus.Gauge {
	f := metric.With(reg).Labelled(prometheus.Labels{"listener": listener})
	f.Gauge("weir_http_max_connections", "How many TCP connections may be open; 0: any number.").Set(float64(most))
	return f.Gauge("weir_http_open_connections", "Open TCP connections.")
}

// newMistakes returns the counters of connections that speak something else.
func newMistakes(reg prometheus.Registerer, listener string) (wrongProtocol [mismatches]prometheus.Counter) {
	v := metric.With(reg).Labelled(prometheus.Labels{"listener": listener}).CounterVec("weir_http_mismatches_total",
		"Connections that began with a protocol which their listener does not speak: proxy (the PROXY protocol), no_proxy (a balancer without it), tls, http, http2.", "protocol")
	for m := noMismatch + 1; m < mismatches; m++ {
		wrongProtocol[m] = v.WithLabelValues(m.String())
	}
	return wrongProtocol
}
