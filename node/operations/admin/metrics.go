package admin

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/protocol/api"
)

// metrics count operators' changes, the requests that the API refuses, and the connections without room.
type metrics struct{ changes, refusals, closed *prometheus.CounterVec }

func newMetrics(reg prometheus.Registerer) *metrics {
	auto := metric.With(reg)
	return &metrics{
		changes: metric.Begin(auto.CounterVec("weir_admin_changes_total", "Changes that operators requested, by result: done or failed.", "result"), "done", "failed"),
		refusals: metric.Begin(auto.CounterVec("weir_admin_refusals_total", "Requests to the API that were refused, by reason: admin_token, read_only, no_operator, login_code or wrong_password.", "reason"),
			reasonToken, reasonReadOnly, reasonOperator, reasonCode, api.ReasonPassword),
		closed: metric.Begin(auto.CounterVec("weir_admin_connections_closed_total", "Connections that the admin listener closed for lack of room, by state: idle, or new if all others had requests.", "state"),
			"idle", "new"),
	}
}

func (m *metrics) closeConnection(wasIdle bool) {
	state := "new"
	if wasIdle {
		state = "idle"
	}
	m.closed.WithLabelValues(state).Inc()
}

func (m *metrics) refuse(reason string) {
	if m != nil {
		m.refusals.WithLabelValues(reason).Inc()
	}
}
