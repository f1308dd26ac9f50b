package origins

import (
	"testing"
	"time"

	"weir/edge/internal/request"
)

func twoOrigins() *Stage {
	return New(Options{List: func() []request.Origin { return []request.Origin{{Name: "one"}, {Name: "two"}} }})
}

func TestAGoodProbeEndsSilence(t *testing.T) {
	o := twoOrigins()
	o.markSilent("one", time.Now())
	f := func(ok bool, want int) {
		t.Helper()
		o.recordProbe("one", ok, &o.opts.Probe)
		if up, _ := o.Up(time.Now()); up != want {
			t.Errorf("%d origins are up, want %d", up, want)
		}
	}
	f(false, 1)
	f(true, 2)
}
