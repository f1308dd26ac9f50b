package sources

import "weir/internal/base/metric"

func (s *Service) registerMetrics() {
	f := metric.With(s.opts.Registerer)
	s.refreshes = metric.Begin(f.CounterVec("weir_source_refreshes_total", "Refreshes of partners' lists.", "result"), "changed", "unchanged", "failed")
	f.GaugeFunc("weir_sources_failing", "Sources whose last refresh had a problem.", func() (failing float64) {
		for _, x := range s.store.current.Load().sources {
			if x.Problem != "" {
				failing++
			}
		}
		return failing
	})
	f.GaugeFunc("weir_source_moves_waiting", "Channels that their lists have moved between packages, and that wait for an operator.", func() (waiting float64) {
		for _, t := range s.tallied(s.store.current.Load()) {
			waiting += float64(t.moves)
		}
		return waiting
	})
	f.GaugeFunc("weir_source_channels_gone", "Channels that have left their lists, and are hidden.", func() (gone float64) {
		for _, t := range s.tallied(s.store.current.Load()) {
			gone += float64(t.gone)
		}
		return gone
	})
}
