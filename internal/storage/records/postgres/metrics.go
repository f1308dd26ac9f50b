package postgres

import "weir/internal/base/metric"

func (s *Store) register() {
	f := metric.With(s.opts.Registerer)
	f.GaugeFunc("weir_database_up", "1 while this node follows its database, 0 while it serves from its local copy and refuses changes.", func() float64 {
		if s.Err() != nil {
			return 0
		}
		return 1
	})
	s.refills = f.Counter("weir_database_refills_total", "Times that this node merged its local copy into a database that lacked changes.")
}
