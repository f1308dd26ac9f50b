package personal

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type rewriteMetrics struct{ gzipped prometheus.Counter }

func newRewriteMetrics(r prometheus.Registerer) *rewriteMetrics {
	return &rewriteMetrics{
		gzipped: metric.With(r).Counter("weir_edge_packed_bytes_total",
			"Bytes of playlists that were gzipped for viewers whose tokens are in the query: each stretch once for each length of a token, while it is remembered."),
	}
}
