package encoder

import (
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

// A list of 20,000 channels on demand must not give Prometheus 140,000 series.
func TestAChannelThatRestsHasNoMetrics(t *testing.T) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(NewCollector(func() (all []Status) {
		for _, state := range []State{Idle, Stopped, Failing} {
			all = append(all, Status{Channel: string(state), State: state, Input: -1})
		}
		return all
	}))
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var channels []string
	for _, family := range families {
		for _, series := range family.GetMetric() {
			channels = append(channels, series.GetLabel()[0].GetValue())
		}
	}
	if !slices.Equal(slices.Compact(channels), []string{string(Failing)}) {
		t.Errorf("the series are of %v", channels)
	}
}
