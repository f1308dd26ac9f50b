package audience

import (
	"testing"
	"time"

	"weir/internal/base/synctest"
)

// An operator who waits for an empty edge neither cuts off a player between two segments, nor waits for the whole Window.
func TestAPlayerRemainsUntilItIsLateByItsOwnPace(t *testing.T) {
	f := func(segment, goneAfter time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := New(Options{})
			v := client{c: c, address: "192.0.2.1"}
			for range 3 { // it fills its buffer
				v.fetch("")
			}
			for range time.Minute / segment {
				time.Sleep(segment)
				if got := c.Remaining().Playlists; got != 1 {
					t.Fatalf("%d players between segments of %v", got, segment)
				}
				v.fetch("")
			}
			time.Sleep(goneAfter)
			if left := c.Remaining(); !left.IsEmpty() {
				t.Errorf("%v after segments of %v: %v", goneAfter, segment, left)
			}
		})
	}
	f(500*time.Millisecond, 4*time.Second)
	f(2*time.Second, 7*time.Second)
	f(10*time.Second, 19*time.Second)
}

// An edge to which DNS still sends players is not empty, although it hands each of them on.
func TestArrivalsCountForFiveSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{})
		for _, want := range []int{1, 2, 3, 4, 5, 5, 5} {
			time.Sleep(time.Second)
			c.NoteArrival()
			if got := c.Remaining().Arriving; got != want {
				t.Fatalf("%d arriving, want %d", got, want)
			}
		}
		time.Sleep(5 * time.Second)
		if left := c.Remaining(); !left.IsEmpty() {
			t.Error(left)
		}
	})
}
