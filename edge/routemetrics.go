package edge

import (
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
)

// routeMetrics collects the metrics of the current routes, which have the label route, and those about the origins
// of the default route while it has any.
type routeMetrics struct {
	router  *router
	origins *prometheus.Registry
}

// Describe describes nothing, since the routes change.
func (routeMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect leaves out the counters of routes that are still zero: a route has hundreds, and uses few.
func (m routeMetrics) Collect(out chan<- prometheus.Metric) {
	if !m.router.onlyRoutes() {
		m.origins.Collect(out)
	}
	all := make(chan prometheus.Metric, 64)
	go func() {
		defer close(all)
		for _, r := range m.router.named() {
			r.spec.metrics.Collect(all)
		}
	}()
	for one := range all {
		var value dto.Metric
		if one.Write(&value) != nil || value.Counter == nil || value.Counter.GetValue() > 0 {
			out <- one
		}
	}
}
