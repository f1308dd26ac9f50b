package response

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/transport/web"
)

// A BusyCounter counts the viewers' requests that an origin refuses because too many read stored media.
type BusyCounter struct{ refused prometheus.Counter }

// NewBusyCounter returns the one counter that all sources of reg share.
func NewBusyCounter(reg prometheus.Registerer) BusyCounter {
	return BusyCounter{metric.With(reg).Counter("weir_origin_busy_total",
		"Requests that were refused because too many were reading the DVR, the archive or videos.")}
}

// Count counts the error of a response, if it is such a refusal.
func (c BusyCounter) Count(err error) {
	if err != nil && web.ReasonOf(err) == "busy" {
		c.refused.Inc()
	}
}
