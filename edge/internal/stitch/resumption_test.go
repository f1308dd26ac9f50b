package stitch

import (
	"testing"
	"time"
)

// resumes moves a rendition to an origin, and checks which segment begins its newest timeline.
func (e *edge) resumes(rendition string, at *origin, want string) {
	e.t.Helper()
	e.loads(rendition, at, Broken)
	l := number(e.viewers[rendition].list)
	n := l.last()
	for !l.at(n).Discontinuity {
		n--
	}
	if got := nameOf(l.at(n)); got != want {
		e.t.Errorf("%s resumes with %s, want %s", rendition, got, want)
	}
}

// pass lets the time of so many parts pass, in which these origins publish.
func (e *edge) pass(parts int, origins ...*origin) {
	e.now = e.now.Add(time.Duration(parts) * partTime)
	for _, o := range origins {
		o.air(parts)
	}
}

// One rendition changes origins just before the other origin begins a segment, and the next just after. Both resume with
// the same segment: else hls.js stalls for want of audio.
func TestRenditionsResumeWithTheSameSegment(t *testing.T) {
	f := func(first, second string, parts int, wait time.Duration, want string) {
		t.Helper()
		e, a := newEdge(t), newOrigin("a", true)
		b := a.fork("b")
		b.changeEncoder()
		a.air(2*perSegment + 2)
		b.air(perSegment + parts)
		e.loads(first, a, Unchanged)
		e.loads(second, a, Unchanged)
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

// The first rendition to move had stood for longer than the video. That does not go back as far as it would.
func TestTheFirstRenditionResumesWhereTheChannelStood(t *testing.T) {
	f := func(parts int, want string) {
		t.Helper()
		e, a := newEdge(t), newOrigin("a", true)
		b := a.fork("b")
		b.changeEncoder()
		a.air(3)
		e.loads("audio", a, Unchanged)
		a.air(parts)
		b.air(3 + parts)
		e.now = e.now.Add(time.Duration(parts) * partTime)
		e.loads("video", a, Unchanged)
		e.now = e.now.Add(partTime)
		for _, name := range []string{"audio", "video"} {
			e.resumes(name, b, want)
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
	e.loads("v", a, Unchanged)
	e.loads("v", b, Continued)
	b.air(1)
	b.dropParts(1)
	e.loads("v", b, Kept)
}

// split returns two origins that have just parted, so many parts into segment 110.
func split(parts int) (a, b *origin) {
	a = newOrigin("a", true)
	a.air(parts)
	b = a.fork("b")
	b.changeEncoder()
	return a, b
}

// A second language follows however late a viewer asks for it. Video that has gone on at the former origin does not.
func TestALateRenditionFollowsUnlessItHasGoneOn(t *testing.T) {
	e := newEdge(t)
	a, b := split(0)
	e.pass(1, a, b)
	e.loads("french", a, Unchanged)
	e.pass(2*perSegment, a, b)
	e.loads("audio", a, Unchanged)
	e.resumes("audio", b, "b-112.m4s")
	e.pass(4*perSegment, a, b)
	e.loads("video", a, Unchanged)
	e.resumes("french", b, "b-112.m4s")
	e.resumes("video", b, "b-116.m4s")
}

// A stalling player tries another quality at an origin that stalls. The other viewers skip nothing for that.
func TestAFirstFetchIsNoGrowth(t *testing.T) {
	e := newEdge(t)
	a, b := split(0)
	e.pass(perSegment, a, b)
	e.loads("video", a, Unchanged)
	e.pass(perSegment+1, b)
	e.loads("small", a, Unchanged)
	e.resumes("video", b, "b-111.m4s")
}

// The video is still in the segment in which the origins parted, and the audio has begun the next.
func TestRenditionsOnBothSidesOfABoundaryResumeTogether(t *testing.T) {
	f := func(first, second, want string) {
		t.Helper()
		e := newEdge(t)
		a, b := split(2)
		e.pass(1, a, b)
		e.loads("video", a, Unchanged)
		e.pass(2, a, b)
		e.loads("audio", a, Unchanged)
		b.air(2)
		e.resumes(first, b, want)
		e.resumes(second, b, want)
	}
	f("video", "audio", "b-111.m4s")
	f("audio", "video", "b-112.m4s")
}

// Nobody has asked for a quality for 10 s. It changes origins first, and the other viewers do not see those 10 s again.
func TestAStaleRenditionDoesNotTakeTheChannelBack(t *testing.T) {
	t.Run("in the segment in which the origins parted", func(t *testing.T) {
		e := newEdge(t)
		a, b := split(2)
		e.pass(1, a, b)
		e.loads("small", a, Unchanged)
		e.pass(5*perSegment, a, b)
		e.loads("video", a, Unchanged)
		e.pass(1, b)
		e.resumes("small", b, "b-116.m4s")
		e.resumes("video", b, "b-116.m4s")
	})
	t.Run("from before the former origin's last epoch", func(t *testing.T) {
		e := newEdge(t)
		a, b := split(0)
		e.pass(1, a, b)
		e.loads("small", a, Unchanged)
		e.pass(3, a, b)
		later := a.fork("c")
		e.pass(4*perSegment+1, later, b)
		e.loads("video", later, Unchanged)
		e.pass(1, b)
		e.resumes("small", b, "b-115.m4s")
		e.resumes("video", b, "b-115.m4s")
	})
}
