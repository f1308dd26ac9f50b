package pair

import (
	"testing"
	"time"

	"weir/origin/internal/channel/live"
	"weir/origin/internal/storage/dvr"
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
	f := func(name, epochs string, size int64, want uint64) {
		t.Helper()
		leader, held := log(epochs, "00000011"), log("aaaacccc", "00001222").Holding()
		leader.Settled, held.Next, held.Timeline = 26, 28, 2
		for i := range held.Segments[2:6] {
			held.Segments[2+i].Size = size
		}
		if got := *NewCursor(leader, &held, time.Hour).rewind; got != want {
			t.Errorf("%s: it drops from %d, want %d", name, got, want)
		}
	}
	f("from where they parted", "aabbbbcc", 0, 22)
	f("a missing number marks an older fork", "bbbbbbcc", 0, 19)
	f("media stay where the leader has gaps", "aabbbbcc", 1, 24)
}
