package sequence

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/origin/internal/input/pushed"
)

// An act is something that an encoder does, at a time since the first one started.
type act struct {
	at time.Duration
	do func()
}

// pushes returns the acts of an FFmpeg without dates that starts at a time, and sends segments with that content. All
// have the same names, numbers and media times. A playlist comes a little before or after its segment.
func (w *world) pushes(start time.Duration, count int, content string, random *rand.Rand) (acts []act) {
	within := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	var names []string
	for n := range count {
		name := fmt.Sprint("x", n)
		names = append(names, name)
		first := max(0, n-4)
		listed := strings.Join(names[first:], " ")
		cut := start + time.Duration(n)*2*time.Second + within(40*time.Millisecond)
		upload := func() {
			w.gen++
			w.files[name] = &pushed.Upload{Path: name, Generation: w.gen, Begun: w.now, Done: w.now,
				Digest: pushed.Digest{Size: int64(content[0]), Hash: uint64(n)}}
			w.files[name].Start, w.files[name].Timed = time.Duration(n)*2*time.Second, true
			w.note(w.rb.UploadCompleted(w.now, w))
		}
		acts = append(acts, act{cut + within(10*time.Millisecond), upload},
			act{cut + within(10*time.Millisecond), func() { w.list(uint64(first), listed) }})
	}
	return acts
}

// pushedByTwo returns what is published of two encoders. The first sends 20 segments of "a", and the second count of "b".
func pushedByTwo(t *testing.T, lag time.Duration, count int, seed uint64) string {
	w, random := newWorld(t), rand.New(rand.NewPCG(seed, uint64(lag)))
	acts := append(w.pushes(0, 20, "a", random), w.pushes(lag, count, "b", random)...)
	slices.SortStableFunc(acts, func(a, b act) int { return cmp.Compare(a.at, b.at) })
	began := w.now
	for _, x := range acts {
		w.wait(began.Add(x.at).Sub(w.now))
		x.do()
	}
	return strings.Join(w.out, " ")
}

// Two FFmpegs push under one name, as when a command is started twice. Viewers get each segment of the later one, and
// nothing more of the other.
func TestTwoEncodersWithoutDatesAreNotMixed(t *testing.T) {
	later := ""
	for n := 1; n < 20; n++ {
		later += fmt.Sprintf(" x%d:b", n)
	}
	for lag := 200 * time.Millisecond; lag < 15*time.Second; lag += 100 * time.Millisecond {
		for seed := range uint64(5) {
			got := pushedByTwo(t, lag, 20, seed)
			if lag%(2*time.Second) == 0 { // the first upload cannot be placed if both encoders cut at one moment
				got = strings.Replace(got, "|x0:gap(lost) |", "|x0:b ", 1)
			}
			if !strings.HasSuffix(got, "|x0:b"+later) || strings.Count(got, "|") != 2 {
				t.Fatalf("%v apart, seed %d: %s", lag, seed, got)
			}
		}
	}
}

// Nothing tells two encoders apart that cut at the same moments. Each number is still published once.
func TestTwoEncodersInStepDoNotDoubleTheStream(t *testing.T) {
	for lag := time.Duration(0); lag < 200*time.Millisecond; lag += 10 * time.Millisecond {
		for seed := range uint64(10) {
			got := pushedByTwo(t, lag, 20, seed)
			for n := 5; n < 20; n++ {
				if strings.Count(got, fmt.Sprintf("x%d:", n)) != 1 || strings.Contains(got, fmt.Sprintf("x%d:gap", n)) {
					t.Errorf("%v apart, seed %d: %s", lag, seed, got)
					break
				}
			}
		}
	}
}

func TestTheFirstOfTwoEncodersReturnsWhenTheSecondStops(t *testing.T) {
	for lag := 300 * time.Millisecond; lag < 10*time.Second; lag += 400 * time.Millisecond {
		got := pushedByTwo(t, lag, 6, 1)
		if !strings.HasSuffix(got, "x17:a x18:a x19:a") || strings.Count(got, "|") != 3 {
			t.Errorf("%v apart: %s", lag, got)
		}
	}
}
