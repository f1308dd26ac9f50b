package s3

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/internal/storage/blob"
)

// The outcomes of a request.
const (
	outcomeOK        = "ok"
	outcomeMissing   = "missing"
	outcomeCancelled = "cancelled"
	outcomeFailed    = "failed"
)

type metrics struct {
	requests       *prometheus.CounterVec
	seconds        *prometheus.HistogramVec
	sent, received prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, up func() bool) *metrics {
	with := metric.With(reg)
	with.GaugeFunc("weir_bucket_up", "0 while requests of some kind to the bucket fail, else 1.", func() float64 {
		if up() {
			return 1
		}
		return 0
	})
	bytes := with.CounterVec("weir_bucket_bytes_total", "Bytes of objects sent to the bucket and received from it.", "direction")
	m := &metrics{
		requests: with.CounterVec("weir_bucket_requests_total", "Requests to the bucket. One that was repeated counts once.", "op", "outcome"),
		seconds: with.HistogramVec("weir_bucket_request_seconds", "Time from a request to the bucket to its answer, without the body of an object.",
			[]float64{.005, .02, .05, .1, .25, .5, 1, 2, 5, 20}, "op"),
		sent:     bytes.WithLabelValues("sent"),
		received: bytes.WithLabelValues("received"),
	}
	for _, o := range []op{opPut, opGet, opList, opDelete} {
		m.requests.WithLabelValues(string(o), outcomeOK)
		m.requests.WithLabelValues(string(o), outcomeFailed)
		m.seconds.WithLabelValues(string(o))
	}
	return m
}

func outcomeOf(ctx context.Context, err error) string {
	switch {
	case err == nil:
		return outcomeOK
	case errors.Is(err, blob.ErrNotFound):
		return outcomeMissing
	case ctx.Err() != nil:
		return outcomeCancelled
	}
	return outcomeFailed
}

func (m *metrics) requested(o op, outcome string, took time.Duration) {
	m.requests.WithLabelValues(string(o), outcome).Inc()
	m.seconds.WithLabelValues(string(o)).Observe(took.Seconds())
}
