package hooks

import (
	"errors"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"weir/edge/internal/visits"
	"weir/internal/base/metric"
)

// hookMetrics count what the operator's services decided, and the events sent to them.
type hookMetrics struct {
	allowed, refused, failed, retried, lost prometheus.Counter
	undecided, unchecked                    *prometheus.CounterVec
}

func newHookMetrics(reg prometheus.Registerer, sessions *visits.Book) *hookMetrics {
	auto := metric.With(reg)
	auto.GaugeFunc("weir_sessions", "Sessions under way through this edge, and those refused a moment ago (only with hooks).",
		func() float64 { return float64(sessions.Len()) })
	decisions := auto.CounterVec("weir_hook_decisions_total", "Sessions that hooks.authorize was asked about, by result: allowed, refused or failed.", "result")
	undecided := auto.CounterVec("weir_hook_refusals_total",
		"Sessions that were refused because hooks.authorize failed or sent an unusual status, by reason.", "reason")
	unchecked := auto.CounterVec("weir_hook_unchecked_total",
		"Sessions that hooks.on_failure admitted, by why hooks.authorize did not decide.", "reason")
	return &hookMetrics{
		undecided: metric.Begin(undecided, "calls", "client_calls", "service", "status"),
		unchecked: metric.Begin(unchecked, "calls", "client_calls", "service"),
		allowed:   decisions.WithLabelValues("allowed"), refused: decisions.WithLabelValues("refused"), failed: decisions.WithLabelValues("failed"),
		retried: auto.Counter("weir_hook_events_failed_total", "Requests to hooks.events that have to be made again."),
		lost:    auto.Counter("weir_hook_events_lost_total", "Events that were never sent, since too many waited."),
	}
}

// countRefusal counts a session that the service has refused. A redirect or a 404 may also mean that its URL is wrong.
func (m *hookMetrics) countRefusal(status int) {
	m.refused.Inc()
	if status < http.StatusUnauthorized || status > http.StatusForbidden {
		m.undecided.WithLabelValues("status").Inc()
	}
}

// countFailure counts a session whose call has failed with err.
func (m *hookMetrics) countFailure(err error, refused bool) {
	m.failed.Inc()
	reason := "service"
	switch {
	case errors.Is(err, errCalls):
		reason = "calls"
	case errors.Is(err, errClientCalls):
		reason = "client_calls"
	}
	if refused {
		m.undecided.WithLabelValues(reason).Inc()
	} else {
		m.unchecked.WithLabelValues(reason).Inc()
	}
}
