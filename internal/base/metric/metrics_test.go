package metric

import (
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
)

func counter(help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts{Name: "test_total", Help: help})
}

func TestRegisterReturnsTheExistingCollector(t *testing.T) {
	reg := prometheus.NewRegistry()
	Register(reg, counter("a")).Inc()
	again := Register(reg, counter("a"))
	again.Inc()
	if n := testutil.ToFloat64(again); n != 2 {
		t.Errorf("%v, want 2", n)
	}
	if alone := Register(nil, counter("a")); testutil.ToFloat64(alone) != 0 {
		t.Error("a collector without a registry is that of another")
	}
}

// A name with two meanings is a mistake in the program.
func TestRegisterPanicsWhereANameHasTwoMeanings(t *testing.T) {
	reg := prometheus.NewRegistry()
	Register(reg, counter("a"))
	defer func() {
		if recover() == nil {
			t.Error("it was registered")
		}
	}()
	Register(reg, counter("b"))
}
