package tap

import (
	"testing"
	"testing/synctest"
	"time"
)

const step = 160 * time.Millisecond

// withTap runs f with a tap of the tracks v and a. add adds so many fragments to one of them.
func withTap(t *testing.T, f func(t *testing.T, tap *Tap, add func(track string, n int))) {
	synctest.Test(t, func(t *testing.T) {
		ends := map[string]time.Time{"v": time.Now(), "a": time.Now()}
		tap := New(Source{Inits: map[string][]byte{"v": nil, "a": nil}, Key: Fragment{Track: "v", Start: time.Now()}})
		f(t, tap, func(track string, n int) {
			for range n {
				start := ends[track]
				ends[track] = start.Add(step)
				tap.Add(Fragment{Track: track, Start: start, End: ends[track]})
			}
		})
	})
}

func TestBatchesJoinAndNeverChange(t *testing.T) {
	withTap(t, func(t *testing.T, tap *Tap, add func(string, int)) {
		add("v", 2)
		if tap.First() != nil {
			t.Fatal("the first batch has no reserve")
		}
		add("v", 1)
		first := tap.First()
		last := first
		next := func(steps time.Duration, fragments int) {
			t.Helper()
			b := tap.Await(t.Context(), last.Number+1)
			if b == nil || !b.Start.Equal(last.End) || b.End.Sub(b.Start) != steps*step || len(b.Fragments) != fragments {
				t.Fatalf("%+v", b)
			}
			last = b
		}
		add("a", 10)
		go add("v", 2)
		next(2, 7) // with the audio that was late, and without what is early
		add("v", 10)
		next(8, 13) // the rest waits for its audio
		add("v", 20)
		next(15, 15) // which has stopped
		if tap.First() != first || tap.Await(t.Context(), last.Number+2) != nil {
			t.Error("a batch has changed its number")
		}
		add("v", 60)
		if tap.First() != nil || !tap.Runs() {
			t.Error("the tap does not drop its past")
		}
	})
}

func TestATapEnds(t *testing.T) {
	for name, cause := range map[string]func(*testing.T, *Tap){
		"without media":    func(t *testing.T, tap *Tap) { tap.Await(t.Context(), tap.first) },
		"without a reader": func(*testing.T, *Tap) { time.Sleep(keepFor + step) },
		"when it is full":  func(_ *testing.T, tap *Tap) { tap.Add(Fragment{Track: "a", Boxes: [][]byte{make([]byte, maxBytes+1)}}) },
	} {
		withTap(t, func(t *testing.T, tap *Tap, add func(string, int)) {
			cause(t, tap)
			add("v", 1)
			if tap.Runs() {
				t.Error("it goes on", name)
			}
		})
	}
}

// A viewer may start until the first segment is listed, and may then fall behind.
func TestATapHoldsItsPastAt20Megabits(t *testing.T) {
	withTap(t, func(t *testing.T, tap *Tap, add func(string, int)) {
		boxes := [][]byte{make([]byte, 20_000_000/8*step/time.Second)}
		for range keepFor / step {
			start := tap.reached["v"]
			tap.Add(Fragment{Track: "v", Start: start, End: start.Add(step), Boxes: boxes})
			add("a", 1)
			tap.First()
		}
		if tap.First() == nil {
			t.Error("the first batch is gone")
		}
	})
}
