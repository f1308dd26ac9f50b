package sources

import "weir/internal/base/metric"

func (s *Service) registerMetrics() {
	f := metric.With(s.opts.Registerer)
	s.refreshes = metric.Begin(f.CounterVec("weir_source_refreshes_total", "Refreshes of partners' lists.", "result"), "changed", "unchanged", "failed")
	f.GaugeFunc("weir_sources_failing", "Sources whose last refresh had a problem.", func() float64 { return float64(len(s.Warnings())) })
	f.GaugeFunc("weir_source_channels_gone", "Channels that have left their lists, and are hidden.", func() (gone float64) {
		all := s.store.current.Load()
		for name, x := range all.sources {
			gone += float64(s.describe(name, x, all.members[name]).Gone)
		}
		return gone
	})
}
