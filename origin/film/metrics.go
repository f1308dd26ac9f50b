package film

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
	"weir/origin/internal/response"
)

// Why a file cannot be read.
const (
	reasonDamaged = "damaged"
	reasonStorage = "storage"
	reasonBusy    = "busy"
)

var classes = [...]string{2: "2xx", 3: "3xx", 4: "4xx", 5: "5xx"}

type metrics struct {
	responses, errors *prometheus.CounterVec
	busy              response.BusyCounter
}

func newMetrics(reg prometheus.Registerer, films *listing) *metrics {
	f := metric.With(reg)
	f.GaugeFunc("weir_films", "Videos that are published.", func() float64 { n, _, _ := films.totals(); return float64(n) })
	f.GaugeFunc("weir_films_bytes", "Size of the published videos, without their former versions, in bytes.",
		func() float64 { _, bytes, _ := films.totals(); return float64(bytes) })
	f.GaugeFunc("weir_films_uncopied", "Videos that are still to be copied from the other origin of a pair, or from the disk into the bucket.",
		func() float64 { _, _, tasks := films.totals(); return float64(tasks[toCopy] + tasks[toMove]) })
	return &metrics{
		busy:      response.NewBusyCounter(reg),
		responses: metric.Begin(f.CounterVec("weir_films_responses_total", "Responses for files of videos, by class of status.", "code"), classes[2:]...),
		errors:    metric.Begin(f.CounterVec("weir_films_read_errors_total", "Files of videos that could not be read for a viewer, by reason.", "reason"), reasonDamaged, reasonStorage, reasonBusy),
	}
}

func (m *metrics) count(_ response.Kind, status int, err error) {
	m.busy.Count(err)
	m.responses.WithLabelValues(classes[status/100]).Inc()
}
