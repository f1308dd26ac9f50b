package lines

import (
	"strings"
	"testing"
	"time"
)

// stalling returns a viewing that played to its end, with some stalls.
func stalling(viewer, traceName string, stalls int, stalled float64) *viewing {
	tr := steadyTrace()
	tr.name = traceName
	s := seen{Now: 120, First: 1, Seek: 1, Stalls: stalls, Stalled: stalled, Samples: []sample{{At: 119.9}}}
	return &viewing{trace: tr, viewer: viewer, seen: s}
}

// wantFailure checks that an error has a text, or for "" that there is none.
func wantFailure(t *testing.T, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestStallsOfWeirsPlayerFailARun(t *testing.T) {
	f := func(minutes time.Duration, v *viewing, want string) {
		t.Helper()
		_, err := newJudge([]string{v.viewer}, minutes*time.Minute, false).check([]*viewing{v}, nil)
		wantFailure(t, err, want)
	}
	for _, tr := range generatedTraces() {
		f(2, stalling("weir", tr.name, 0, 0), "")
	}
	f(2, stalling("weir", "steady", 1, 0.3), "at most 0")
	f(2, stalling("video", "dip", 1, 0.3), "at most 0")
	f(1, stalling("video", "dip", 1, 0.3), "")
	f(1, stalling("weir", "4g", 4, 2.2), "")
	f(2, stalling("weir", "4g", 5, 1.5), "at most 4")
	f(2, stalling("weir", "3g", 1, 2.3), "of 2.2 s")
	f(3, stalling("weir", "3g", 8, 4.4), "")
	f(2, stalling("weir", "new", 0, 0), "no threshold")
	f(2, stalling("stock", "3g", 20, 30), "")
}

func TestACustomRunFailsOnlyIfAViewerDoesNotPlay(t *testing.T) {
	j := newJudge(allViewers, 2*time.Minute, true)
	f := func(change func(*viewing), want string) {
		t.Helper()
		v := stalling("video", "steady", 20, 30)
		change(v)
		_, err := j.check([]*viewing{v}, nil)
		wantFailure(t, err, want)
	}
	f(func(*viewing) {}, "")
	f(func(v *viewing) { v.First = 0 }, "never played")
	f(func(v *viewing) { v.Seek = 0 }, "after the seek")
	f(func(v *viewing) { v.Samples[0].At = 60 }, "lost its video")

	_, err := j.check(nil, []visit{{trace: steadyTrace(), first: seen{First: 1}}})
	wantFailure(t, err, "never played")
}

func TestARunThatJudgesNothingFails(t *testing.T) {
	_, err := newJudge(allViewers, time.Minute, true).check(nil, nil)
	wantFailure(t, err, "nothing was judged")
	_, err = newJudge(allViewers, time.Minute, false).check([]*viewing{stalling("stock", "3g", 0, 0)}, nil)
	wantFailure(t, err, "nothing was judged")
}
