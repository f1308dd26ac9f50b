package folder

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

type metrics struct {
	files  *prometheus.CounterVec
	unseen prometheus.Counter
	up     prometheus.Gauge
}

func newMetrics(reg prometheus.Registerer) *metrics {
	f := metric.With(reg)
	m := &metrics{
		files: f.CounterVec("weir_folder_files_total",
			"Files of the live folder by kind and by what became of them: pushed, refused, busy, changed, missing.", "kind", "result"),
		unseen: f.Counter("weir_folder_unseen_changes_total", "Changed playlists that polling found and no event told of."),
		up:     f.Gauge("weir_folder_up", "1 while the live folder can be read."),
	}
	for _, kind := range []string{"playlist", "media"} {
		for _, result := range []string{"pushed", "refused", "busy", "changed", "missing"} {
			m.files.WithLabelValues(kind, result)
		}
	}
	return m
}
