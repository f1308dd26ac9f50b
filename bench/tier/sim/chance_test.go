package sim

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
)

var seeds = flag.Uint64("seeds", 2, "how many further orders of faults a pair of origins suffers")

// A pair of origins splits and heals, its encoders restart, and edges lose either origin, in random order.
// Whatever viewers were told stays true, and at the end they get new media as they come.
func TestNoOrderOfFaultsChangesWhatAnEdgeHasListed(t *testing.T) {
	all := []uint64{69, 112} // a heal just after renumbering; one origin falls silent as the other comes back
	for seed := range *seeds {
		all = append(all, seed)
	}
	for i, seed := range all {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if i > 0 {
				tier.Long(t)
				tier.Unraced(t)
			}
			synctest.Test(t, func(t *testing.T) { playSeed(t, seed) })
		})
	}
}

func playSeed(t *testing.T, seed uint64) {
	dice := rand.New(rand.NewPCG(seed, 25))
	upTo := func(d time.Duration) time.Duration {
		return time.Duration(dice.Int64N(d.Milliseconds())) * time.Millisecond
	}
	s := newSite(t, seed%2 == 0, 1+int(seed/2%2), upTo(2*time.Second))
	defer s.close()
	s.wait(10 * time.Second)
	s.watch("o1", "o2")
	severed := false
	for range 8 {
		s.wait(upTo(6 * time.Second))
		switch one := dice.IntN(2); dice.IntN(6) {
		case 0, 1:
			s.must("%s", map[bool]string{false: "sever", true: "link"}[severed])
			severed = !severed
		case 2:
			s.restartEncoder(one)
		default:
			fault := [][2]string{{"kill", "revive"}, {"mute", "unmute"}}[dice.IntN(2)]
			s.must("%s o%d", fault[0], one+1)
			s.wait(upTo(4 * time.Second))
			s.must("%s o%d", fault[1], one+1)
		}
	}
	s.must("link")
	s.wait(14 * time.Second)
	for _, v := range s.leave() {
		if late := time.Since(v.due); len(v.broken) > 0 || late > time.Second {
			t.Errorf("%v: the next media are %v late; broken %v", v, late, v.broken)
		}
	}
}
