package tier

import (
	"testing"
	"time"
)

type failureCounter struct {
	testing.TB
	failures int
}

func (c *failureCounter) Errorf(string, ...any) { c.failures++ }

func TestOnlyComputingCountsAsCPUTime(t *testing.T) {
	const most = 25 * time.Millisecond // a sandbox may count CPU time in ticks of 10 ms
	c := &failureCounter{TB: t}
	WithinCPU(c, most, func() { time.Sleep(12 * most) })
	if c.failures != 0 {
		t.Error("waiting has failed the test")
	}
	WithinCPU(c, most, func() {
		for began := threadTime(t); threadTime(t)-began < 12*most; {
		}
	})
	if c.failures != 1 {
		t.Error("computing has not failed the test")
	}
}
