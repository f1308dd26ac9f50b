package keys

import (
	"testing"
	"time"
)

// A client may send as many requests at once as its rate is, and then that many a second.
func TestClientRateAllowsBurstOfOneSecond(t *testing.T) {
	c, now := &clientState{Client: Client{Rate: 100}}, time.Now()
	taken := 0
	for range 1000 {
		if c.take(now) == 0 {
			taken++
		}
		now = now.Add(time.Millisecond)
	}
	if taken < 198 || taken > 201 {
		t.Errorf("%d in a second, of which a hundred may come at once", taken)
	}
}
