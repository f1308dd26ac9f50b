package sim

import (
	"flag"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
)

var everyLoss = flag.Int("every", 211, "play every n-th loss of an origin in a split; 1: all")

// A loss is a split between two origins, in which the edges lose the one that they ask.
type loss struct {
	parts        bool
	edges        int
	lost         string        // o2 has changed its encoder in the split, o1 has not
	fault        string        // a command
	apart        time.Duration // between the segment boundaries of the two encoders
	restarts     int           // of the lost origin's encoder in the split; each puts its numbers further ahead
	split, after time.Duration // when the split begins, and how long after that the fault comes
}

func losses() (all []loss) {
	for _, parts := range []bool{true, false} {
		for _, edges := range []int{1, 3} {
			for _, lost := range []string{"o2", "o1"} {
				for _, fault := range []string{"crash", "mute", "kill"} {
					for i := range 3 * 4 * 6 * 2 {
						all = append(all, loss{parts, edges, lost, fault, time.Duration(100+i%3*700) * time.Millisecond,
							i / 72 * 2, time.Duration(i/3%4*510) * time.Millisecond, time.Duration(7020+i/12%6*350) * time.Millisecond})
					}
				}
			}
		}
	}
	return all
}

// Edges lose an origin during a split, at any moment of a segment, while its numbers, dates and discontinuity
// numbers are ahead of the other's or behind. Each viewer gets new media within a target duration of when
// they were due, after one discontinuity, and no rule is broken.
func TestLosingAnOriginOfASplitCostsAtMostATargetDuration(t *testing.T) {
	for i, l := range losses() {
		if i%*everyLoss == 0 {
			t.Run(fmt.Sprintf("parts=%v,edges=%d,%s-%s,apart=%v,restarts=%d,split=%v,after=%v", l.parts, l.edges, l.fault, l.lost, l.apart, l.restarts, l.split, l.after), func(t *testing.T) {
				if i > 0 {
					tier.Long(t)
				}
				if i%(*everyLoss*10) != 0 {
					tier.Unraced(t)
				}
				synctest.Test(t, l.play)
			})
		}
	}
}

func (l loss) play(t *testing.T) {
	s := newSite(t, l.parts, l.edges, l.apart)
	defer s.close()
	lost := map[string]int{"o1": 0, "o2": 1}[l.lost]
	s.wait(10*time.Second + l.split)
	s.must("sever")
	s.wait(4 * time.Second)
	for range l.restarts {
		s.restartEncoder(lost)
		s.wait(2500 * time.Millisecond)
	}
	other := s.origins[1-lost]
	s.watch(l.lost, other.name)
	s.wait(l.after - 4*time.Second)
	s.must("%s %s", l.fault, l.lost)
	s.wait(5 * time.Second)
	s.must("most")
	s.wait(4 * time.Second)
	for _, v := range s.leave() {
		if v.late > bench.ClipSegment || len(v.broken) > 0 || v.timeline != v.began+1 {
			t.Errorf("%v: %v late, %d discontinuities, broken %v", v, v.late, v.timeline-v.began, v.broken)
		}
	}
	// Viewers of delta updates and of whole playlists each cause a request, and both may be for the whole one.
	for version, n := range other.asked.times {
		if n > 2 {
			t.Errorf("%s was asked %d times for %s", other.name, n, version)
		}
	}
}

// An encoder restarts again and again in a split, the last time just before the link returns. Its origin is several
// discontinuities ahead, so as the loser it would stall until the other has as many, or drop what it has listed.
func TestAnOriginWhoseEncoderHasJustReturnedGoesOnAfterASplit(t *testing.T) {
	for _, restarts := range []int{1, 3} {
		t.Run(fmt.Sprint(restarts), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t, false, 1, 625*time.Millisecond)
				defer s.close()
				s.wait(10 * time.Second)
				s.must("sever")
				s.wait(4 * time.Second)
				for range restarts {
					s.restartEncoder(1)
					s.wait(3 * time.Second)
				}
				s.encoding[1]()
				s.wait(4 * time.Second)
				s.restartEncoder(1)
				s.wait(bench.ClipSegment + 100*time.Millisecond)
				for _, o := range s.origins {
					s.follow(&watcher{edge: o.origin.Viewers(), name: o.name, path: "/live/cam/180p/index.m3u8"})
				}
				s.wait(200 * time.Millisecond)
				s.must("link")
				s.wait(14 * time.Second)
				for _, v := range s.leave() {
					if v.late > 2*bench.ClipSegment || len(v.broken) > 0 {
						t.Errorf("%v: %v late, broken %v", v, v.late, v.broken)
					}
				}
				if s.origins[0].counter("weir_origin_leader")+s.origins[1].counter("weir_origin_leader") != 1 {
					t.Error("the split has not ended")
				}
			})
		})
	}
}
