package listen

import (
	"crypto/tls"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// certificateMetrics show when certificates expire, and count their changes on disk.
type certificateMetrics struct {
	applied, refused prometheus.Counter
	uncovered        prometheus.Counter
	expiry           *prometheus.GaugeVec
	shown            map[string]int64 // the names in expiry, which other listeners have theirs in too
}

func newCertificateMetrics(reg prometheus.Registerer) *certificateMetrics {
	auto := metric.With(reg)
	reloads := auto.CounterVec("weir_tls_certificate_changes_total", "Certificates found changed on disk, by result: applied or refused.", "result")
	return &certificateMetrics{
		applied:   reloads.WithLabelValues("applied"),
		refused:   reloads.WithLabelValues("refused"),
		uncovered: auto.Counter("weir_tls_unknown_names_total", "Handshakes in which the client requested a name that no certificate is for."),
		expiry: auto.GaugeVec("weir_tls_certificate_expiry_seconds",
			"When a certificate in force expires, in Unix time, by the first name that it is for.", "name"),
	}
}

// show replaces the certificates in force. Of two for one name the one that expires first counts.
func (m *certificateMetrics) show(all []tls.Certificate) {
	for name := range m.shown {
		m.expiry.DeleteLabelValues(name)
	}
	first := map[string]int64{}
	m.shown = first
	for _, c := range all {
		name, at := nameOfCertificate(c.Leaf), c.Leaf.NotAfter.Unix()
		if have, ok := first[name]; !ok || at < have {
			first[name] = at
			m.expiry.WithLabelValues(name).Set(float64(at))
		}
	}
}
