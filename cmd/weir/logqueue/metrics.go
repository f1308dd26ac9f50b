package logqueue

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/metric"
)

func register(reg prometheus.Registerer, w *Writer) {
	if reg == nil {
		return
	}
	auto := metric.With(reg)
	auto.CounterFunc("weir_log_lines_lost_total", "Lines of the log that were lost because nobody read them in time.",
		func() float64 { return float64(w.Lost()) })
	auto.GaugeFunc("weir_log_behind_seconds", "For how long lines of the log have waited and none could be written; 0: none wait.",
		func() float64 { d, _ := w.Behind(); return d.Seconds() })
}
