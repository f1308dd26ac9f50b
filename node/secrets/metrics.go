package secrets

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func exportFormers(reg prometheus.Registerer, l *Ledger) {
	for kind := range kinds() {
		metric.With(reg).Labelled(prometheus.Labels{"secret": kind}).GaugeFunc("weir_node_former_secrets",
			"Secrets that were replaced and still count, by kind.", func() float64 { return float64(l.formers(kind, time.Now())) })
	}
}
