package cache

import (
	"errors"
	"net/http"

	"github.com/prometheus/client_golang/prometheus"

	"weir/cache/internal/purge"
	"weir/internal/base/metric"
	"weir/internal/transport/web"
)

// A rejection is why a response was not stored, or a request refused.
type rejection uint8

const (
	refusedByPolicy  rejection = iota // the memory tier holds what is used more
	refusedByQueue                    // the memory tier could not keep up
	tooLarge                          // more than MaxObject
	noRoom                            // more than the budget can free now
	tooManyWaiters                    // request refused: MaxWaiters
	tooManyFollowers                  // request refused: MaxFollowers
	tooMuchParked                     // request refused: MaxParked
	rejections
)

func (r rejection) String() string {
	return [...]string{"policy", "queue", "size", "budget", "waiters", "followers", "parked"}[r]
}

// metrics are the collectors of a Cache, resolved once.
type metrics struct {
	requests                    [classes][outcomes]prometheus.Counter
	rejected                    [rejections]prometheus.Counter
	evictions                   [tierCount]prometheus.Counter
	fillFails                   *prometheus.CounterVec
	overdue, retries, abandoned prometheus.Counter
	purges                      [purge.Scopes][2]prometheus.Counter // hard, soft
}

func newMetrics(c *Cache, reg prometheus.Registerer) *metrics {
	f, m := metric.With(reg), &metrics{}
	requests := f.CounterVec("weir_cache_requests_total", "Requests, by class of object and outcome.", "class", "outcome")
	for cl := range classes {
		for o := range outcomes {
			m.requests[cl][o] = requests.WithLabelValues(cl.String(), o.String())
		}
	}
	rejected := f.CounterVec("weir_cache_rejected_total", "Responses not stored and requests refused, by reason.", "reason")
	for r := range rejections {
		m.rejected[r] = rejected.WithLabelValues(r.String())
	}
	evictions := f.CounterVec("weir_cache_evictions_total", "Objects evicted, by tier.", "tier")
	for t := young; t < tierCount; t++ {
		m.evictions[t] = evictions.WithLabelValues(t.String())
	}
	m.fillFails = f.CounterVec("weir_cache_fill_errors_total", "Fills that failed, by reason.", "reason")
	for _, reason := range [...]string{"panic", "stalled", "size", "budget", "status", "cut", "timeout", "upstream", "other"} {
		m.fillFails.WithLabelValues(reason)
	}
	m.overdue = f.Counter("weir_cache_waits_over_total", "Requests that timed out waiting for a response header.")
	m.retries = f.Counter("weir_cache_elections_total", "Fills retried because the first one could not reach upstream.")
	m.abandoned = f.Counter("weir_cache_abandoned_total", "Fills cancelled because all their readers had left.")

	purges := f.CounterVec("weir_cache_purges_total",
		"Purges applied here, by scope (everything, url, prefix, tag) and kind (hard: gone, soft: stale).", "scope", "kind")
	for s := range purge.Scopes {
		for i, kind := range [...]string{"hard", "soft"} {
			m.purges[s][i] = purges.WithLabelValues(s.String(), kind)
		}
	}

	gauge := func(name, help string, labels prometheus.Labels, value func() int64) {
		f.Labelled(labels).GaugeFunc(name, help, func() float64 { return float64(value()) })
	}
	for t := young; t < tierCount; t++ {
		labels := prometheus.Labels{"tier": t.String()}
		gauge("weir_cache_bytes", "Bytes of the budget, by tier; held is what is in flight, or was evicted and is still being read.",
			labels, func() int64 { n, _ := c.tiers.usage(t); return n })
		gauge("weir_cache_objects", "Stored objects, by tier.",
			labels, func() int64 { _, n := c.tiers.usage(t); return n })
	}
	gauge("weir_cache_bytes", "Bytes of the budget, by tier; held is what is in flight, or was evicted and is still being read.",
		prometheus.Labels{"tier": "held"}, c.held)
	for g := range groups {
		gauge("weir_cache_young_bytes", "Bytes of the young tier, by the group whose share they count to.",
			prometheus.Labels{"group": g.String()}, func() int64 { return c.tiers.groups()[g].Bytes })
	}
	gauge("weir_cache_flights", "Running fills.", nil, c.inFlight.Load)
	gauge("weir_cache_parked_bytes", "Bytes that requests waiting for a response header take.", nil, c.parked.Load)
	gauge("weir_cache_waiters", "Requests waiting for a response header, without those that upstream holds (blocking playlist reload).", nil, c.waiters.Load)
	gauge("weir_cache_blocked", "Requests that upstream holds until a segment or part is published (blocking playlist reload).", nil, c.blocked.Load)
	gauge("weir_cache_purges", "Purges remembered because older responses may still be stored.", nil, c.purges.Len)
	return m
}

func (m *metrics) purge(p Purge) {
	kind := 0
	if p.Soft {
		kind = 1
	}
	m.purges[p.Scope][kind].Inc()
}

func (m *metrics) count(cl Class, o Outcome) { m.requests[min(cl, classes-1)][o].Inc() }

func (m *metrics) evicted(from tier) { m.evictions[from].Inc() }

// fillFailed counts a failed fill, under one of a few fixed reasons.
func (m *metrics) fillFailed(err error) { m.fillFails.WithLabelValues(failureReason(err)).Inc() }

func failureReason(err error) string {
	switch {
	case errors.Is(err, errPanic):
		return "panic"
	case errors.Is(err, ErrStalled):
		return "stalled"
	case errors.Is(err, ErrTooLarge):
		return "size"
	case errors.Is(err, ErrNoRoom):
		return "budget"
	case errors.Is(err, errUpstreamStatus):
		return "status"
	case errors.Is(err, errCut):
		return "cut"
	}
	switch web.StatusOf(err) {
	case http.StatusGatewayTimeout:
		return "timeout"
	case http.StatusBadGateway, http.StatusServiceUnavailable:
		return "upstream"
	}
	return "other"
}
