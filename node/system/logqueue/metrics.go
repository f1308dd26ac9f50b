package logqueue

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func register(reg prometheus.Registerer, w *Writer) {
	if reg == nil {
		return
	}
	auto := metric.With(reg)
	auto.CounterFunc("weir_log_lines_lost_total", "Log lines that were dropped because their reader was too slow.",
		func() float64 { return float64(w.Lost()) })
	auto.GaugeFunc("weir_log_behind_seconds", "For how long lines of the log have waited and none could be written; 0: none wait.",
		func() float64 { d, _ := w.Behind(); return d.Seconds() })
}
