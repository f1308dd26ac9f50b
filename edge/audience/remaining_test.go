package audience

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/transport/web"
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

// A player that loads a file in ranges has no response open most of the time, and a paused one takes no bytes.
func TestAViewerOfAFileRemainsBetweenRanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Options{})
		after := func(pause time.Duration, files int) {
			t.Helper()
			time.Sleep(pause)
			if got := c.Remaining(); got != (api.Remaining{Files: files}) {
				t.Fatalf("after %v: %v", pause, got)
			}
		}
		request := func() (end func()) {
			c.Record(&Request{Now: time.Now(), Path: "/vod/film/index.mp4", Kind: Segment, Delivery: AsFile,
				Client: netip.MustParseAddr("192.0.2.1"), Header: new(web.Header)})
			return c.BeginResponse(AsFile)
		}
		request()()
		after(20*time.Second, 1)
		end := request()
		after(time.Second, 1)
		after(time.Minute, 1)
		end()
		after(0, 0)
	})
}
