package slicing

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/request"
	"weir/internal/base/metric"
)

type sliceMetrics struct{ slices *prometheus.CounterVec }

func newSliceMetrics(r prometheus.Registerer) *sliceMetrics {
	f := metric.With(r)
	return &sliceMetrics{
		slices: metric.Begin(f.CounterVec("weir_edge_slices_total",
			"Slices of large objects asked for upstream, by result (ok, changed, no_ranges, failed).", "result"), "ok", "changed", "no_ranges", "failed"),
	}
}

// failed counts a slice that could not be fetched, by reason.
func (m *sliceMetrics) failed(err error) {
	result := "failed"
	switch {
	case errors.Is(err, request.ErrChanged):
		result = "changed"
	case errors.Is(err, request.ErrRangesUnsupported):
		result = "no_ranges"
	}
	m.slices.WithLabelValues(result).Inc()
}
