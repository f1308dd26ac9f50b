package origin

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Whoever pushes to ever new names, which are all refused, costs the log a line at once and one a minute:
// with their number, and with some of the names for whoever looks for his.
func TestRefusedNamesAreALineAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, Options{MaxChannels: 1})
		defer r.close()
		r.put("x0.ts", "0")
		before := strings.Count(r.log.String(), "ingest refused")
		for i := range 3000 {
			r.refused(fmt.Sprintf("/ingest/n%d/x.ts", i), "x", 503)
			time.Sleep(10*time.Millisecond + time.Microsecond)
		}
		if n := strings.Count(r.log.String(), "ingest refused") - before; n != 1 {
			t.Errorf("%d lines in half a minute", n)
		}
		time.Sleep(time.Minute)
		r.logged("channel=n1 ", "times=2999", "among=\"[n1 n2 ")
		if n := strings.Count(r.log.String(), "ingest refused") - before; n != 2 {
			t.Errorf("%d lines in all", n)
		}
	})
}
