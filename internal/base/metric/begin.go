package metric

import "github.com/prometheus/client_golang/prometheus"

// Begin returns v with a series for each value of its label. One that appears with its first event
// would hide that from alerts: increase() does not know that there was a zero before.
func Begin(v *prometheus.CounterVec, values ...string) *prometheus.CounterVec {
	for _, value := range values {
		v.WithLabelValues(value)
	}
	return v
}
