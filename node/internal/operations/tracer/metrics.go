package tracer

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/protocol/api"
)

type metrics struct {
	ended   *prometheus.CounterVec
	running prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) metrics {
	with := metric.With(reg)
	m := metrics{
		ended:   with.CounterVec("weir_traces_total", "Traces of watermarks that have ended, by their state.", "state"),
		running: with.Gauge("weir_traces_running", "Traces of watermarks that run."),
	}
	for _, state := range []api.TraceState{api.TraceNamed, api.TraceNoMark, api.TraceTooLittle, api.TraceNoMatch, api.TraceFailed, api.TraceCancelled} {
		m.ended.WithLabelValues(string(state))
	}
	return m
}
