package stitch

import "testing"

func (e *edge) fits(rendition string, from *origin, publishing string, want Fit) {
	e.t.Helper()
	if got := e.Fit(Version{Path: "/live/c/" + rendition + "/index.m3u8", Publishing: publishing, Text: from.text(false)}); got != want {
		e.t.Errorf("%s of %s has fit %d, want %d", rendition, from.epoch, got, want)
	}
}

// The video has gone on with a new leader. Audio from the former one would take the channel back there.
func TestARenditionDoesNotFitThatTheOthersHaveLeft(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	e.loads("v", a, Unchanged)
	e.loads("audio", a, Unchanged)
	b := a.fork("b")
	a.air(1)
	e.fits("audio", a, "a", Seamless)
	b.changeEncoder()
	b.air(1)
	e.now = e.now.Add(partTime)
	e.loads("v", b, Unchanged)
	e.fits("audio", a, "a", Forked)
}

// The loser of a split names the winner's publishing while it still lists only its own segments.
func TestOtherMediaDoNotFitUnderTheSameName(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	b := a.fork("b")
	b.changeEncoder()
	a.air(perSegment)
	b.air(perSegment + 1)
	e.take("v", Version{Publishing: "b", Text: a.text(false), FromOrigin: true})
	e.fits("v", b, "b", Forked)
}

// An origin with other discontinuity numbers has closed the open segment under a name of its own. Viewers do not get
// its parts a second time.
func TestARenamedSegmentIsNotShownAgain(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	a.air(3)
	e.loads("v", a, Unchanged)
	b := a.fork("b")
	for i := range b.entries {
		b.entries[i].timeline--
	}
	b.entries[len(b.entries)-2].URI = "b-109.m4s"
	b.changeEncoder()
	b.air(1)
	e.now = e.now.Add(3 * partTime)
	e.load("v", b, false)
	if m := e.viewers["v"].list; m.Next() != b.next() || m.Segments[len(m.Segments)-1].Gap {
		t.Errorf("the segment is listed twice, or as a gap:\n%s", e.viewers["v"].text)
	}
}

// The segments that were shown are short, and the other origin's window begins with them. Older ones stay listed, or
// the rulebook would find less than three target durations.
func TestAStitchedPlaylistStaysLongEnough(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	b := a.fork("b")
	for range 3 {
		a.air(1)
		a.cut()
	}
	e.loads("v", a, Unchanged)
	b.changeEncoder()
	b.air(3*perSegment + 1)
	b.first, b.entries = b.next()-4, b.entries[len(b.entries)-5:]
	e.loads("v", b, Broken)
}
