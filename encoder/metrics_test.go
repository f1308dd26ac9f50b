package encoder

import (
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder/ffmpeg"
	"weir/encoder/input"
)

// A list of 20,000 channels on demand must not give Prometheus 140,000 series. But a source that fails for each viewer
// has to raise its alert, and a small service keeps the zeros of its dashboards.
func TestAmongThousandsAChannelThatRestsHasMetricsOnlyAfterTrouble(t *testing.T) {
	e := &Encoder{env: &env{tools: &ffmpeg.Tools{}}, channels: map[string]*running{}}
	add := func(c Channel) *channel {
		c.Inputs = []input.Input{{Text: "a"}}
		x := newChannel(c, e.env, nil, slog.New(slog.DiscardHandler))
		x.demand = demandOf(&c, nil)
		e.channels[c.Name] = &running{channel: x}
		return x
	}
	registry := prometheus.NewRegistry()
	registry.MustRegister(NewCollector(e.Measured))
	measured := func() (channels []string) {
		families, err := registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, family := range families {
			if family.GetName() == "weir_encoder_restarts_total" {
				for _, series := range family.GetMetric() {
					channels = append(channels, series.GetLabel()[0].GetValue())
				}
			}
		}
		return channels
	}
	add(Channel{Name: "open"})
	add(Channel{Name: "stopped", Stopped: true})
	add(Channel{Name: "crashed", Linger: time.Minute}).crashes++
	add(Channel{Name: "switched", Linger: time.Minute}).switches++
	add(Channel{Name: "failed", Linger: time.Minute}).sources[0].attempts.fail(errors.New("refused"))
	for len(e.channels) < MaxMeasured {
		add(Channel{Name: fmt.Sprint("idle", len(e.channels)), Linger: time.Minute})
	}
	if n := len(measured()); n != MaxMeasured {
		t.Errorf("%d of %d channels have series", n, MaxMeasured)
	}
	add(Channel{Name: "last", Linger: time.Minute})
	if got := measured(); !slices.Equal(got, []string{"crashed", "failed", "open", "switched"}) {
		t.Errorf("the series are of %v", got)
	}
}
