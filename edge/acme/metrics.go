package acme

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// A state is what a name has.
type state string

const (
	valid    state = "valid"
	renewing state = "renewing" // a valid certificate whose renewal is due
	missing  state = "missing"  // no certificate, or an expired one
)

type metrics struct {
	issued, refused, unreachable prometheus.Counter
	received                     prometheus.Counter
	answeredHTTP, answeredTLS    prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, count func(state) int, spares func() (all, newNames int)) *metrics {
	auto := metric.With(reg)
	for _, s := range []state{valid, renewing, missing} {
		auto.Labelled(prometheus.Labels{"state": string(s)}).GaugeFunc("weir_acme_names",
			"Names of tls.acme, by the state of their certificate: valid, renewing or missing.", func() float64 { return float64(count(s)) })
	}
	auto.GaugeFunc("weir_acme_spares", "Certificates of other edges' hosts that this edge keeps for new machines.", func() float64 {
		all, _ := spares()
		return float64(all)
	})
	auto.GaugeFunc("weir_acme_new_names", "Names of other edges that got their first certificate in the last seven days.", func() float64 {
		_, newNames := spares()
		return float64(newNames)
	})
	orders := auto.CounterVec("weir_acme_orders_total",
		"Attempts of this node to get a certificate from the CA, by result: issued, refused or unreachable.", "result")
	answered := auto.CounterVec("weir_acme_challenges_total",
		"Requests of the CA for a challenge that this node answered, by type: http-01 or tls-alpn-01.", "type")
	return &metrics{
		issued: orders.WithLabelValues("issued"), refused: orders.WithLabelValues("refused"), unreachable: orders.WithLabelValues("unreachable"),
		received:     auto.Counter("weir_acme_received_total", "Certificates that this edge got from another edge."),
		answeredHTTP: answered.WithLabelValues(byHTTP), answeredTLS: answered.WithLabelValues(byTLS),
	}
}
