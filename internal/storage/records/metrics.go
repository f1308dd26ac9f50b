package records

import (
	"github.com/prometheus/client_golang/prometheus"

	"weir/internal/base/metric"
)

func (db *DB) register(reg prometheus.Registerer) {
	f := metric.With(reg)
	db.erasureFailures = f.Counter("weir_records_erasure_failures_total", "Failed attempts to erase what was deleted from the file of records.")
	f.GaugeFunc("weir_records_conflicts", "Changes that lost a conflict, and wait for an operator.", func() float64 {
		db.mu.Lock()
		defer db.mu.Unlock()
		return float64(len(db.conflicts))
	})
	f.GaugeFunc("weir_records_adopted", "0 while this origin's store or its peer's is foreign or restored, else 1.", func() float64 {
		if _, _, s := db.state(); s.bucket != "" || s.restored != "" || s.peer != "" || db.opts.Foreign != nil && db.opts.Foreign() {
			return 0
		}
		return 1
	})
}
