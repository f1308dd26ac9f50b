package secrets

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/protocol/secret"
)

func exportFormers(reg prometheus.Registerer, l *Ledger) {
	for _, kind := range secret.Names() {
		metric.With(reg).Labelled(prometheus.Labels{"secret": kind}).GaugeFunc("weir_node_former_secrets",
			"Secrets that were replaced and still count, by kind.", func() float64 { return float64(l.formers(kind, time.Now())) })
	}
}
