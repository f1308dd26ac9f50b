package pair_test

import (
	"testing"
	"time"

	"weir/origin"
)

// The loser of a split takes back nothing that its viewers have seen. Each viewer fails the test for a broken rule of HLS.

// split cuts the link for a while, and waits until the origins are the same again.
func (w *world) split(lasts time.Duration, meanwhile func()) {
	w.Helper()
	w.set(func() { w.cut = true })
	time.Sleep(lasts)
	meanwhile()
	w.set(func() { w.cut = false })
	time.Sleep(4 * time.Second)
	w.set(func() { w.delay = 0 })
	time.Sleep(20 * time.Second)
	w.same(low.playlists()...)
}

// The loser had no encoder, and joins with short gaps. The winner's window would leave it less than three target durations.
func TestTheLoserOfASplitKeepsItsWindowLong(t *testing.T) {
	inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
		b := low.push(w, "c@b", 1, w.b)
		time.Sleep(3700 * time.Millisecond)
		low.push(w, "c@a", 0, w.a)
		time.Sleep(17 * time.Second)
		low.watch(w, w.a)
		low.watch(w, w.b)
		b.stop()
		w.split(7200*time.Millisecond, func() {
			low.push(w, "c@b", 2, w.b)
			time.Sleep(time.Second)
		})
	})
}

// The follower takes over in a split of a second, and ends the open segment with the parts that it has. The former
// leader has more, and loses: it has fewer discontinuities, and both have viewers, though none has asked since the split.
func TestTheLoserOfASplitKeepsPartsThatTheWinnerNeverGot(t *testing.T) {
	slow(t)
	for phase := range time.Duration(8) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			low.push(w, "c@a", 0, w.a)
			time.Sleep(3700 * time.Millisecond)
			low.push(w, "c@b", 1, w.b)
			time.Sleep(7*time.Second + phase*230*time.Millisecond)
			viewers := append(low.watch(w, w.a), low.watch(w, w.b)...)
			w.split(time.Second, func() {})
			is(t, "leader", w.leader(), w.b)
			viewers.saw(1, 1, target)
		})
	}
}

// One encoder feeds both origins, and the loser lists its next part while the winner's first update is on its way.
func TestTheLoserOfASplitKeepsPartsThatOvertakeTheWinners(t *testing.T) {
	slow(t)
	for phase := range time.Duration(4) {
		inPair(t, origin.Channel{Window: 12 * time.Second}, func(w *world) {
			low.push(w, "c@a", 0, w.a, w.b)
			time.Sleep(9 * time.Second)
			low.watch(w, w.a)
			low.watch(w, w.b)
			w.split(4*time.Second+phase*530*time.Millisecond, func() { w.set(func() { w.delay = 300 * time.Millisecond }) })
		})
	}
}
