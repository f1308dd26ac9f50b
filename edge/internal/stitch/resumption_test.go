package stitch

import (
	"testing"
	"time"
)

// One rendition changes origins just before the other origin begins a segment, and the next just after. Both resume with
// the same segment: else hls.js stalls for want of sound.
func TestRenditionsResumeWithTheSameSegment(t *testing.T) {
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
	f("audio", "video", 3, partTime, "b-111.m4s")
	f("audio", "video", 5, 3*partTime, "b-112.m4s")
	f("video", "audio", 5, 3*partTime, "b-112.m4s")
}

// The first rendition to move had stood for longer than the pictures. These do not go back as far as it would.
func TestTheFirstRenditionResumesWhereTheChannelStood(t *testing.T) {
	f := func(parts int, want string) {
		t.Helper()
		e, a := newEdge(t), newOrigin("a", true)
		b := a.fork("b")
		b.changeEncoder()
		a.air(3)
		e.loads("audio", a, Passed)
		a.air(parts)
		b.air(3 + parts)
		e.now = e.now.Add(time.Duration(parts) * partTime)
		e.loads("video", a, Passed)
		e.now = e.now.Add(partTime)
		for _, name := range []string{"audio", "video"} {
			e.loads(name, b, Broken)
			if open := e.viewers[name].list.Partial; !open.Discontinuity || nameOf(open) != want {
				t.Errorf("%s does not resume with %s:\n%s", name, want, e.viewers[name].list.Append(nil))
			}
		}
	}
	f(2, "b-111.m4s")
	f(2+3*perSegment, "b-114.m4s")
}

// The split began in the first segment of a timeline, whose parts show that both origins have the same encoder. These
// leave the playlist while the edge continues a segment with the other origin's parts.
func TestAContinuedSegmentOutlastsTheProofOfItsEncoder(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	a.changeEncoder()
	a.air(1)
	b := a.fork("b")
	a.air(2 * perSegment)
	b.air(2*perSegment + 1)
	e.loads("v", a, Passed)
	e.loads("v", b, Continued)
	b.air(1)
	b.dropParts(1)
	e.loads("v", b, Kept)
}
