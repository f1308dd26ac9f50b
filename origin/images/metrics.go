package images

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder/input"
	"weir/internal/base/metric"
)

type metrics struct{ fetches *prometheus.CounterVec }

func newMetrics(reg prometheus.Registerer) *metrics {
	fetches := metric.With(reg).CounterVec("weir_catalog_image_fetches_total", "Fetches of logos and posters from other hosts.", "result")
	return &metrics{metric.Begin(fetches, "ok", "failed", "private")}
}

func (m *metrics) fetched(err error) {
	result := "ok"
	if errors.Is(err, input.ErrPrivate) {
		result = "private"
	} else if err != nil {
		result = "failed"
	}
	m.fetches.WithLabelValues(result).Inc()
}
