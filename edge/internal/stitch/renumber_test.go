package stitch

import (
	"testing"
	"time"

	"weir/playlist"
)

const listPath = "/live/c/v/index.m3u8"

// ahead returns an edge that shows origin b of a split, whose numbers are two ahead of a's, and its dates 3 s.
func ahead(t *testing.T, low bool) (e *edge, a, b *origin) {
	e, a = newEdge(t), newOrigin("a", low)
	b = a.fork("b")
	b.air(2)
	b.changeEncoder()
	b.air(3 * perSegment)
	a.air(2 * perSegment)
	e.loads("v", b, Unchanged)
	return e, a, b
}

// Viewers do not wait for an origin whose numbers and dates are behind. The numbers stay higher, and the
// dates return to the origin's.
func TestAnOriginThatIsBehindFollowsAtOnce(t *testing.T) {
	e, a, _ := ahead(t, true)
	a.air(1)
	e.loads("v", a, Broken)
	e.has("v", 112, "|6 bb|7 (a)")
	asks := func(want playlist.Directives) {
		t.Helper()
		if got := e.Translate(listPath, playlist.Directives{MSN: 114, Part: 1, Skip: "YES"}); got.Directives != want {
			t.Errorf("upstream is asked for %+v, want %+v", got, want)
		}
	}
	asks(playlist.Directives{MSN: 112, Part: 1})
	for range 80 {
		a.air(perSegment)
		e.load("v", a, true)
	}
	asks(playlist.Directives{MSN: 112, Part: 1, Skip: "YES"})
	w := e.viewers["v"]
	if got := w.list.Partial.ProgramDateTime; !got.Equal(a.open().ProgramDateTime) || w.list.Next() != a.next()+2 || w.name != "a.n2.s2" {
		t.Errorf("%s has %d at %v, and the origin %d at %v", w.name, w.list.Next(), got, a.next(), a.open().ProgramDateTime)
	}
}

// Without parts the edge cannot tell how old the other origin's newest segment is. It takes the next one, or
// that one when time runs out.
func TestWithoutPartsTheNextSegmentIsAwaited(t *testing.T) {
	f := func(after time.Duration, parts int, want string) {
		t.Helper()
		e, a, _ := ahead(t, false)
		e.loads("v", a, Held)
		if got := e.Translate(listPath, playlist.Directives{MSN: 114, Part: -1}); !got.Early || got.MSN != 112 {
			t.Errorf("upstream is asked for %+v", got)
		}
		e.now = e.now.Add(after)
		a.air(parts)
		e.loads("v", a, Broken)
		if got := number(e.viewers["v"].list).at(114).URI; got != want {
			t.Errorf("after %v segment 114 is %s, want %s", after, got, want)
		}
	}
	f(partTime, perSegment, "a-112.m4s")
	f(perSegment*partTime, 0, "a-111.m4s")
}

// The edge returns to the origin that was ahead: its numbers hold again, and no segment is listed twice.
func TestTheOffsetEndsWhereItCan(t *testing.T) {
	e, a, b := ahead(t, true)
	a.air(1)
	e.loads("v", a, Broken)
	b.air(perSegment + 1)
	e.loads("v", b, Broken)
	e.has("v", 113, "|6 b|7 _|8 (b)")
	if got := e.viewers["v"].name; got != "b.s2" {
		t.Errorf("the publishing is %q", got)
	}
}

// The split heals just after the edge has renumbered, and the origin goes on with its peer's segments. Those
// that were shown are not listed again.
func TestAHealRepeatsNothing(t *testing.T) {
	e, a, b := ahead(t, false)
	e.now = e.now.Add(2 * time.Second)
	e.loads("v", a, Broken)
	b.air(perSegment)
	e.now = e.now.Add(2 * time.Second)
	healed := b.fork("b")
	healed.entries[111-healed.first].Segment = a.entries[111-a.first].Segment
	e.loads("v", healed, Broken)
	e.has("v", 113, "|6 b|7 a|8 b")
}

// Each origin has changed its encoder once, at another segment. Equal dates and discontinuity numbers do not
// make their media the same.
func TestEqualDiscontinuityNumbersByChance(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", false)
	b := a.fork("b")
	a.changeEncoder()
	a.air(2 * perSegment)
	b.air(perSegment)
	b.changeEncoder()
	b.air(2 * perSegment)
	e.loads("v", a, Unchanged)
	e.loads("v", b, Broken)
}

// Each origin of a split has changed its encoder, at the same segment. Their dates continue, so they are equal whichever
// muxer each has taken, and from which of its segments on. Viewers get no segment with the other origin's parts.
func TestTimelinesThatBeganInASplitDoNotContinue(t *testing.T) {
	f := func(parts int, want string) {
		t.Helper()
		e, a := newEdge(t), newOrigin("a", true)
		a.air(2)
		b := a.fork("b")
		a.changeEncoder()
		b.changeEncoder()
		a.air(parts)
		b.air(parts + 1)
		e.loads("v", a, Unchanged)
		e.loads("v", b, Broken)
		e.has("v", 110, want)
	}
	f(2, "|5 a|6 _|7 (bbb)")
	f(perSegment+2, "|5 a|6 a_|7 (bbb)")
}

// The split begins within the first segment of a timeline, so both origins have the same encoder on air.
func TestATimelineThatBeganBeforeASplitContinues(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	a.changeEncoder()
	a.air(1)
	b := a.fork("b")
	a.air(perSegment)
	b.air(perSegment + 1)
	e.loads("v", a, Unchanged)
	e.loads("v", b, Continued)
}

// One encoder feeds both origins, and the other lags by a segment: the edge waits, and repeats nothing.
func TestATwinThatLagsIsNotRenumbered(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	b := a.fork("b")
	a.air(2*perSegment + 1)
	b.air(perSegment + 1)
	e.loads("v", a, Unchanged)
	e.now = e.now.Add(3 * time.Second)
	e.loads("v", b, Held)
	b.air(perSegment + 1)
	e.loads("v", b, Continued)
	e.has("v", 110, "|5 aa(ab)")
}

// The loser of a split began a segment that the winner completed. Both list it by one name, and a few milliseconds apart.
func TestASegmentKeepsItsDateAtTheOtherOrigin(t *testing.T) {
	for _, by := range []time.Duration{-6 * time.Millisecond, 6 * time.Millisecond} {
		e, winner := newEdge(t), newOrigin("a", true)
		loser := winner.fork("a")
		s := &loser.entries[window-2]
		s.ProgramDateTime = s.ProgramDateTime.Add(by)
		e.load("video", loser, false)
		var last Outcome
		for range window * perSegment {
			winner.air(1)
			last = e.load("video", winner, false)
		}
		if last != Unchanged || e.outcomes[Broken] > 0 {
			t.Errorf("%v off: outcomes %v, the last %v", by, e.outcomes, last)
		}
	}
}

// A failover in the split has put the other origin's dates ahead. Its segment with the next number and date was
// complete when viewers got their last part, so they would see more than a segment twice.
func TestASegmentThatWasOverIsNotRepeated(t *testing.T) {
	f := func(since time.Duration, gaps int, want string) {
		t.Helper()
		e, a := newEdge(t), newOrigin("a", true)
		b := a.fork("b")
		b.changeEncoder()
		a.air(perSegment)
		b.air((2+gaps)*perSegment + 1)
		if s := &b.entries[len(b.entries)-2]; gaps > 0 {
			s.Gap, s.Parts = true, nil
		}
		e.loads("v", a, Unchanged)
		e.now = e.now.Add(since)
		e.loads("v", b, Broken)
		e.has("v", 110, want)
	}
	f(partTime, 0, "|5 a_|6 (b)")
	f(partTime, 1, "|5 a__|6 (b)")
	f(3*partTime, 0, "|5 a|6 b(b)")
}
