package hooks

import (
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"weir/edge/visits"
)

// hookMetrics count what the operator's services decided, and the events sent to them.
type hookMetrics struct{ allowed, refused, failed, retried, lost prometheus.Counter }

func newHookMetrics(reg prometheus.Registerer, sessions *visits.Book) *hookMetrics {
	auto := promauto.With(reg)
	auto.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "weir_sessions", Help: "Sessions under way through this edge, and those refused a moment ago (only with hooks).",
	}, func() float64 { return float64(sessions.Len()) })
	decisions := auto.NewCounterVec(prometheus.CounterOpts{
		Name: "weir_hook_decisions_total", Help: "Sessions that hooks.authorize was asked about, by result: allowed, refused or failed.",
	}, []string{"result"})
	return &hookMetrics{
		allowed: decisions.WithLabelValues("allowed"), refused: decisions.WithLabelValues("refused"), failed: decisions.WithLabelValues("failed"),
		retried: auto.NewCounter(prometheus.CounterOpts{Name: "weir_hook_events_failed_total", Help: "Requests to hooks.events that have to be made again."}),
		lost:    auto.NewCounter(prometheus.CounterOpts{Name: "weir_hook_events_lost_total", Help: "Events that were never sent, since too many waited."}),
	}
}
