package splice

import (
	"testing"
	"time"

	"weir/origin/internal/redundancy/failover"
)

func TestOnlyAnOlderEncoderThatMayStillUploadLingers(t *testing.T) {
	f := func(name string, e failover.Encoder, want bool) {
		t.Helper()
		if got := lingers(e, 2*time.Second); got != want {
			t.Errorf("%s: lingers is %v, want %v", name, got, want)
		}
	}
	running := failover.Encoder{Health: failover.Healthy, Age: time.Minute}
	f("it runs", running, true)
	f("it has just begun", failover.Encoder{Health: failover.Healthy, Age: 500 * time.Millisecond}, false)
	f("it has just stopped", failover.Encoder{Health: failover.Stalled, Age: time.Minute, Idle: time.Second}, true)
	f("it stopped long ago", failover.Encoder{Health: failover.Stalled, Age: time.Minute, Idle: 3 * time.Second}, false)
	f("its origin is away", failover.Lost([]failover.Encoder{running})[0], false)
}
