package pair

import (
	"testing"

	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
)

// The loser of one split wins the next before it has counted up. The other origin takes its segments from where the
// two parted, also before the window: else its recording would jump there without a discontinuity.
func TestAFollowerThatCannotFollowDropsItsWholeFork(t *testing.T) {
	log := func(epochs, timelines string) Log {
		l := Log{Index: &dvr.Index{}}
		for i := range epochs {
			l.Memory = append(l.Memory, &live.Segment{Number: uint64(20 + i), Epoch: epochs[i : i+1], Timeline: uint64(timelines[i] - '0')})
		}
		l.Live = &live.Version{Window: l.Memory[4:], Next: uint64(20 + len(epochs))}
		return l
	}
	leader, held := log("aabbbbcc", "00000011"), log("aaaacccc", "00001222").Holding()
	leader.Settled, held.Next, held.Timeline = 26, 28, 2
	if number, ok := leader.diverges(&held); !ok || number != 22 {
		t.Errorf("it drops from %d (%v), want 22", number, ok)
	}
}
