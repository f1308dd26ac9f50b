package census

import (
	"testing"
	"time"
)

// An edge is upgraded just after it has refused the keeper. Its viewers are in the next survey and in the next round,
// and the warning about the totals ends.
func TestAnUpgradedEdgeIsCountedAtOnce(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		f.change(func() { f.older = []string{"e03"} })
		time.Sleep(step)
		f.change(func() { f.older = nil })
		time.Sleep(500 * time.Millisecond)
		f.start("e03")
		f.watch(30, 4*time.Second, staying)
		if v, err := f.edge("e01").Viewers(f.t.Context(), ""); err != nil || v.Viewers != 30 {
			t.Errorf("%+v, %v", v.Edges, err)
		}
		time.Sleep(step)
		if got := f.chart("e02", "news"); got != "00:00:10 0 30 " {
			t.Error(got)
		}
		f.warns("e01", "")
		f.warns("e02", "")
	})
}

// The bill may be read on an edge that has never asked the older ones.
func TestTheTotalsWarnOfEdgesThatDoNotCount(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		f.change(func() { f.older = []string{"e00", "e03"} })
		time.Sleep(2 * step)
		for range 2 * olderMemory / time.Second {
			f.warns("e01", "edges of a version that does not count viewers: 2;")
			f.warns("e02", "edges of a version that does not count viewers: 2;")
			time.Sleep(time.Second)
		}
	})
}
