package alerts

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

// The results of an attempt to send a message to one target.
const (
	sent    = "sent"
	failed  = "failed"
	dropped = "dropped"
)

type metrics struct{ messages *prometheus.CounterVec }

func newMetrics(reg prometheus.Registerer, a *Announcer) *metrics {
	with := metric.With(reg)
	with.GaugeFunc("weir_node_alert_targets_failing", "Targets of alerts, with the heartbeat, that do not take what this node sends.", a.failing)
	messages := with.CounterVec("weir_node_alert_messages_total", "Attempts to send an alert to a target, and alerts that a full queue has dropped, by result.", "result")
	return &metrics{metric.Begin(messages, sent, failed, dropped)}
}

func (a *Announcer) failing() (n float64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, b := range a.outboxes {
		if b.err != nil {
			n++
		}
	}
	if a.heartbeat.failures >= missedBeats {
		n++
	}
	return n
}
