// Package metric registers Prometheus collectors.
//
// It promises that parts of a node which share a name, or are made anew by a reload, go on counting in
// the collectors of the first.
//
// # Counters begin at 0
//
// increase() misses a series' first value, so weir exports its counters from the start. Two kinds appear
// later:
//
//   - Series by channel appear with the channel, and events before the first scrape are missed. The rules
//     on starts correct for this.
//   - weir_upstream_* of a peer appear with the first request to it. weir_edge_upstream_requests_total has
//     those requests from the start.
package metric

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"
)

// Register registers c and returns it, or returns the collector that is registered already under its
// name. A nil reg registers nothing.
func Register[C prometheus.Collector](reg prometheus.Registerer, c C) C {
	if reg == nil {
		return c
	}
	err := reg.Register(c)
	if have, ok := errors.AsType[prometheus.AlreadyRegisteredError](err); ok {
		return have.ExistingCollector.(C)
	}
	if err != nil {
		panic("BUG: metric: " + err.Error())
	}
	return c
}
