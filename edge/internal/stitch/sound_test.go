package stitch

import (
	"testing"
	"time"
)

// One rendition changes origins just before the other origin begins a segment, and the next just after. The sound does not
// resume a segment later than the pictures: hls.js would skip the hole, and then wait for sound until the next
// discontinuity. Pictures never go back for the sound, since viewers would see more than a segment twice.
func TestSoundResumesNoLaterThanPictures(t *testing.T) {
	f := func(first, second string, parts int, wait time.Duration, want string) {
		t.Helper()
		e, a := newEdge(t), newOrigin("a", true)
		b := a.fork("b")
		b.changeEncoder()
		a.air(2*perSegment + 2)
		b.air(perSegment + parts)
		e.loads(first, a, Passed)
		e.loads(second, a, Passed)
		e.loads(first, b, Broken)
		b.air(5 - parts)
		e.now = e.now.Add(wait)
		e.loads(second, b, Broken)
		if got := nameOf(number(e.viewers[second].list).at(113)); got != want {
			t.Errorf("after %s, %s resumes with %s, want %s", first, second, got, want)
		}
	}
	f("video", "audio", 3, partTime, "b-111.m4s")
	f("audio", "video", 3, partTime, "b-112.m4s")
	f("video", "small", 3, partTime, "b-112.m4s")
	f("audio", "video", 5, 3*partTime, "b-112.m4s")
	f("video", "small", 5, 3*partTime, "b-111.m4s")
}
