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
		for _, members := range s.store.current.Load().members {
			waiting += float64(movesWaiting(members))
		}
		return waiting
	})
	f.GaugeFunc("weir_source_channels_gone", "Channels that have left their lists, and are hidden.", func() (gone float64) {
		all := s.store.current.Load()
		for name, x := range all.sources {
			gone += float64(s.describe(name, x, all.members[name]).Gone)
		}
		return gone
	})
}
