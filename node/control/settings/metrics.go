package settings

import "weir/internal/base/metric"

func (k *Keeper) export() {
	with := metric.With(k.o.Registerer)
	with.GaugeFunc("weir_node_settings_timestamp_seconds", "When the service's settings that this node has were last changed; 0: never.",
		func() float64 { return float64(k.current.Load().Version) / 1000 })
	with.GaugeFunc("weir_node_settings_ignored", "Settings of the service that do not fit this node's config.",
		func() float64 { return float64(len(k.o.Node.Unfit())) })
}
