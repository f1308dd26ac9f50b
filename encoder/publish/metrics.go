package publish

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// Reasons of refusals, as metrics and log lines have them.
const (
	reasonLimit        = "limit"        // MaxConns
	reasonHandshake    = "handshake"    // incomplete or malformed
	reasonKey          = "key"          // the stream key cannot be read
	reasonUnauthorized = "unauthorized" // Admit returned an error
	reasonPassphrase   = "passphrase"
	reasonPlay         = "play" // the client wants to watch
	reasonFormat       = "format"
)

// metrics are those of one protocol.
type metrics struct {
	connections prometheus.Gauge
	bytes       prometheus.Counter
	refusals    map[string]prometheus.Counter

	// Packets of SRT
	lost, repeated, late, dropped prometheus.Counter
}

func newMetrics(r prometheus.Registerer, protocol string) *metrics {
	f := metric.With(r)
	refusals := f.CounterVec("weir_publish_refusals_total",
		"Publishers that were refused or disconnected, by protocol and reason.", "protocol", "reason")
	packets := f.CounterVec("weir_publish_srt_packets_total",
		"Packets of SRT publishers that were not delivered at the first attempt: lost, repeated, late, dropped.", "result")
	m := &metrics{
		connections: f.GaugeVec("weir_publish_connections", "Publishers that push now, by protocol.", "protocol").WithLabelValues(protocol),
		bytes:       f.CounterVec("weir_publish_received_bytes_total", "Bytes received from publishers, by protocol.", "protocol").WithLabelValues(protocol),
		refusals:    map[string]prometheus.Counter{},
		lost:        packets.WithLabelValues("lost"),
		repeated:    packets.WithLabelValues("repeated"),
		late:        packets.WithLabelValues("late"),
		dropped:     packets.WithLabelValues("dropped"),
	}
	for _, reason := range []string{
		reasonLimit, reasonHandshake, reasonKey, reasonUnauthorized, reasonPassphrase, reasonPlay, reasonFormat,
	} {
		m.refusals[reason] = refusals.WithLabelValues(protocol, reason)
	}
	return m
}
