package picking

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func newSentCounter(r prometheus.Registerer) prometheus.Counter {
	f := metric.With(r)
	return f.Counter("weir_edge_watermarked_total", "Watermarked segments that viewers were sent or redirected to, each in that viewer's variant.")
}
