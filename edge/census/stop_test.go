package census

import (
	"testing"
	"time"
)

// Only the first answer that is lost is at stake, for however long the next ones are lost too.
func TestAStopAfterLostAnswersLosesOneRound(t *testing.T) {
	for _, stops := range edgeNames(2) {
		inFleet(t, edgeNames(2), func(f *fleet) {
			f.watch(20, time.Minute, staying)
			f.change(func() { f.fault = func(_, to string) fault { return map[string]fault{"e02": responseLost}[to] } })
			f.watch(20, 5*time.Minute, staying)
			f.stop(stops)
			time.Sleep(time.Minute)
			f.bill(20, 20*359*time.Second-10*step, 20*359*time.Second, 10*5*segmentSize)
		})
	}
}

// A node abandons a part that takes 4 s to stop.
func TestSilentEdgesDelayNeitherARoundNorAStop(t *testing.T) {
	inFleet(t, edgeNames(1), func(f *fleet) {
		f.change(func() { f.silent = edgeNames(97)[1:] })
		f.watch(10, 12*time.Second, staying)
		f.bill(10, 10*6*time.Second, 10*10*time.Second, 10*2*segmentSize)
		f.watch(10, 8*time.Second, staying) // into the second round
		began := time.Now()
		f.stop("e01")
		if took := time.Since(began); took > lastTimeout {
			t.Errorf("the stop took %v", took)
		}
		f.start("e01")
		f.bill(10, 10*20*time.Second, 10*20*time.Second, 0)
	})
}

// A zone is cut off and its edges are still members. Those that answer are in every round and survey, and get the
// last count of the keeper, wherever they stand in the list of peers.
func TestSilentEdgesDoNotKeepOthersFromBeingAsked(t *testing.T) {
	inFleet(t, []string{"a", "z"}, func(f *fleet) {
		f.change(func() { f.silent = edgeNames(96) })
		f.watch(10, 24*time.Second, staying)
		if got := f.chart("z", "news"); got != "00:00:10 10 10 " {
			t.Errorf("the chart is %s", got)
		}
		began := time.Now()
		if v, err := f.edge("a").Viewers(f.t.Context(), ""); err != nil || v.Viewers != 10 || time.Since(began) > requestTimeout {
			t.Errorf("%d viewers after %v, %v", v.Viewers, time.Since(began), err)
		}
		f.stop("a")
		time.Sleep(2 * time.Minute)
		f.bill(10, 5*(24+23)*time.Second, 5*(24+23)*time.Second, 0)
	})
}

// The keeper stops while an edge's response is on its way.
func TestAnAnswerThatAStopCutsOffIsAskedForAgain(t *testing.T) {
	inFleet(t, edgeNames(2), func(f *fleet) {
		f.watch(10, 18*time.Second, staying)
		f.change(func() { f.fault = func(_, _ string) fault { return responseHangs } })
		f.watch(10, 2*time.Second, staying)
		f.change(func() { f.fault = nil })
		f.stop("e01")
		time.Sleep(time.Minute)
		f.bill(10, 5*(20+19)*time.Second, 5*(20+19)*time.Second, 0)
	})
}

// An edge that stops books its viewers' time itself, so the keeper must not when they turn up at other edges.
func TestViewersOfAnEdgeThatStopsAreBookedOnce(t *testing.T) {
	inFleet(t, edgeNames(3), func(f *fleet) {
		f.watch(30, 66*time.Second, staying)
		f.stop("e03")
		f.watch(30, 54*time.Second, func(viewer, _ int) int { return viewer % 3 })
		time.Sleep(time.Minute)
		f.bill(30, 30*119*time.Second, 30*119*time.Second, 0)
	})
}
