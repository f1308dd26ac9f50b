package encrypt

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct{ bytes, failures prometheus.Counter }

func newMetrics(reg prometheus.Registerer) metrics {
	with := metric.With(reg)
	return metrics{
		bytes:    with.Counter("weir_origin_encrypted_bytes_total", "Bytes of segments, parts and init segments that the origin has encrypted."),
		failures: with.Counter("weir_origin_encryption_failures_total", "Requests that were refused because their media cannot be encrypted under the title's scheme."),
	}
}
