package stitch

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/playlist"
)

// An edge is a Stitcher with a viewer for each rendition, who holds every version to the rulebook.
type edge struct {
	Stitcher
	t        *testing.T
	now      time.Time
	viewers  map[string]*viewer
	outcomes map[Outcome]int
}

type viewer struct {
	rules bench.Rulebook
	list  *playlist.Media
	text  []byte
	name  string // of the publishing
}

func newEdge(t *testing.T) *edge {
	return &edge{t: t, now: start, viewers: map[string]*viewer{}, outcomes: map[Outcome]int{}}
}

// load has the viewer of a rendition reload its playlist from an origin.
func (e *edge) load(rendition string, from *origin, delta bool) Outcome {
	e.t.Helper()
	text := from.text(delta && e.viewers[rendition] != nil)
	how := e.take(rendition, Version{Publishing: from.epoch, Text: text, FromOrigin: true})
	if how == NeedWhole {
		return e.load(rendition, from, false)
	}
	return how
}

func (e *edge) take(rendition string, v Version) Outcome {
	e.t.Helper()
	v.Path, v.Now = "/live/c/"+rendition+"/index.m3u8", e.now
	res := e.Stitch(v)
	e.outcomes[res.Outcome]++
	if res.Outcome == NeedWhole {
		return NeedWhole
	}
	if res.List != nil {
		v.Text, v.Publishing = res.List.Append(nil), res.Publishing
	}
	w := e.viewers[rendition]
	if w == nil {
		w = &viewer{}
		e.viewers[rendition] = w
	}
	if m, err := playlist.ParseUpdate(v.Text); err == nil && res.Outcome == Unchanged && w.list != nil && before(m, w.list) {
		return Unchanged // the edge shows no older version
	}
	m, broken, err := w.rules.Read(v.Text)
	for _, rule := range broken {
		// A hinted part may never come, an origin's reports are its own, and so is the length of its window.
		if !strings.HasSuffix(rule, "was hinted at") && !(res.Outcome == Unchanged && strings.HasPrefix(rule, "LL-27: ../")) {
			err = fmt.Errorf("%s", rule)
		}
	}
	if err != nil {
		e.t.Fatalf("%s, %v: %v\nbefore:\n%s\nnow:\n%s", rendition, res.Outcome, err, w.text, v.Text)
	}
	w.list, w.text, w.name = m, v.Text, v.Publishing
	return res.Outcome
}

// sketch returns what the viewer of a rendition has, from a number on: the epoch of each segment, "_" for
// a gap, the epochs of the open segment's parts in brackets, and "|" with its number for a discontinuity.
func (e *edge) sketch(rendition string, from uint64) string {
	var b strings.Builder
	l := number(e.viewers[rendition].list)
	for n := from; l.at(n) != nil; n++ {
		s := l.at(n)
		if s.Discontinuity || n == from {
			fmt.Fprintf(&b, "|%d ", l.timeline(n))
		}
		switch {
		case s.Gap:
			b.WriteString("_")
		case s.URI != "":
			b.WriteString(s.URI[:1])
		default:
			b.WriteString("(")
			for _, p := range s.Parts {
				b.WriteString(p.URI[:1])
			}
			b.WriteString(")")
		}
	}
	return b.String()
}

func (e *edge) has(rendition string, from uint64, want string) {
	e.t.Helper()
	if got := e.sketch(rendition, from); got != want {
		e.t.Errorf("%s lists %q, want %q", rendition, got, want)
	}
}

func (e *edge) loads(rendition string, from *origin, want Outcome) {
	e.t.Helper()
	if got := e.load(rendition, from, false); got != want {
		e.t.Errorf("%s from %s: %v, want %v", rendition, from.epoch, got, want)
	}
}

// A new leader goes on within an open segment: viewers get its playlists untouched.
func TestANewLeaderPasses(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	a.air(2)
	e.loads("v", a, Unchanged)
	b := a.fork("b")
	for range 3 * perSegment {
		b.air(1)
		e.loads("v", b, Unchanged)
	}
	e.loads("v", a, Unchanged) // it lags
	e.has("v", 109, "|5 abbb(bb)")
}

// One encoder feeds both origins of a split: viewers see no discontinuity, and no name changes.
func TestTheSameMediaContinue(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	b := a.fork("b")
	a.air(6)
	b.air(7)
	e.loads("v", a, Unchanged)
	e.loads("v", b, Continued)
	e.has("v", 109, "|5 aa(aab)")
	b.air(1)
	e.loads("v", b, Kept)
	e.has("v", 109, "|5 aab")
	for range window {
		b.air(perSegment)
		e.load("v", b, true)
	}
	e.loads("v", b, Unchanged) // its own entries have left the window
}

// Another encoder feeds the other origin: one discontinuity, whatever that origin's numbers are.
func TestOtherMediaFollowAfterOneDiscontinuity(t *testing.T) {
	f := func(timeline uint64, name string) {
		t.Helper()
		e, a := newEdge(t), newOrigin("a", true)
		b := a.fork("b")
		for i := range b.entries {
			b.entries[i].timeline = timeline
			b.entries[i].ProgramDateTime = b.entries[i].ProgramDateTime.Add(40 * time.Millisecond)
		}
		a.air(6)
		b.air(7)
		e.loads("v", a, Unchanged)
		e.loads("v", b, Broken)
		e.has("v", 109, "|5 aa_|6 (bbb)")
		b.air(2)
		for range 2 * window {
			b.air(perSegment)
			e.load("v", b, true)
		}
		e.has("v", 131, "|6 bb(b)")
		e.load("late", b, false) // a player that switches to it finds the same discontinuity number
		e.has("late", 130, "|6 bb(b)")
		if got := e.viewers["v"].name; got != name {
			t.Errorf("the publishing is %q, want %q", got, name)
		}
	}
	f(0, "b.n1.s6")
	f(5, "b.n1.s1")
	f(6, "b.n1")
	f(900, "b.n1.s-894")
}

// The other origin's numbers are ahead: what viewers have seen is not shown again.
func TestRepeatedTimeIsSkipped(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", false)
	b := a.fork("b")
	for range 4 {
		b.air(1)
		b.changeEncoder()
	}
	a.air(2 * perSegment)
	b.air(2 * perSegment)
	e.loads("v", a, Unchanged)
	e.loads("v", b, Broken)
	e.has("v", 110, "|5 aa___|6 b")
}

// Video had shown a segment of the split when the origin changed, audio had not. Players match the two by
// their discontinuity numbers.
func TestRenditionsEndUpWithTheSameNumbers(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", false)
	b := a.fork("b")
	b.changeEncoder()
	e.loads("audio", b, Unchanged)
	b.air(perSegment)
	e.loads("video", b, Unchanged)
	a.air(perSegment)
	for range 3 {
		a.air(perSegment)
		e.load("video", a, false)
		e.load("audio", a, false)
	}
	e.has("video", 109, "|5 a|6 b|7 aaa")
	e.has("audio", 109, "|5 a|6 a|7 aaa")
}

// One odd version does not make the edge forget what it has shown, and fall back to the origin's numbers.
func TestAnOddVersionCostsNoShift(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", false)
	b := a.fork("b")
	b.changeEncoder()
	b.air(perSegment)
	e.loads("v", b, Unchanged)
	a.air(2 * perSegment)
	e.loads("v", a, Broken)
	e.Stitch(Version{Path: "/live/c/v/index.m3u8", Publishing: "a", Text: []byte("#EXTM3U\n#EXTINF:"), Now: start})
	a.air(perSegment)
	a.entries[len(a.entries)-2].URI = "a-113.m4s" // in the place of 112
	e.loads("v", a, Kept)
	e.has("v", 110, "|6 b|7 aa")
}

// A playlist is forgotten when upstream has not sent it for long, and the memory is bounded.
func TestMemoryIsBounded(t *testing.T) {
	var s Stitcher
	v := Version{Publishing: "a", Text: newOrigin("a", false).text(false), Now: start}
	long := strings.Repeat("x", 1<<20)
	for i := range 40 {
		v.Path = fmt.Sprintf("/live/c%d/%s/index.m3u8", i, long)
		s.Stitch(v)
	}
	if s.bytes > maxBytes || len(s.channels) != 31 {
		t.Errorf("%d channels take %d bytes", len(s.channels), s.bytes)
	}
	v.Now = start.Add(remembered + time.Second)
	s.Stitch(v)
	if len(s.channels) != 1 {
		t.Errorf("%d channels are left", len(s.channels))
	}
}

// Origins split, change encoders, lag, lose parts and heal in random order, and the edge changes between them at any
// request. No viewer sees a rule broken, at this edge or one behind it, and when all is quiet again they
// get the origin's newest segment, with one discontinuity number in all renditions.
func TestNoOrderOfEventsBreaksARule(t *testing.T) {
	all := map[Outcome]int{}
	n := *seeds
	if tier.Short(t) {
		n = 6
	}
	for seed := range n {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for how, n := range playSeed(t, seed) {
				all[how] += n
			}
		})
	}
	for how := Unchanged; how <= NeedWhole; how++ {
		if all[how] == 0 {
			t.Errorf("no version was %v", how)
		}
	}
}

var seeds = flag.Uint64("seeds", 24, "how many orders of events to try")

func playSeed(t *testing.T, seed uint64) map[Outcome]int {
	rnd := rand.New(rand.NewPCG(seed, 25))
	owner, behind := newEdge(t), newEdge(t)
	epochs := 0
	epoch := func() string { epochs++; return fmt.Sprint("e", epochs) }
	a := newOrigin(epoch(), seed%3 != 0)
	pair, asked := [2]*origin{a, a.fork(epoch())}, 0
	renditions := []string{"video", "audio"}
	step := func(always bool) {
		pair[0].air(1)
		pair[1].air(1)
		owner.now, behind.now = owner.now.Add(partTime), behind.now.Add(partTime)
		for _, r := range renditions {
			if !always && rnd.IntN(3) == 0 {
				continue
			}
			owner.load(r, pair[asked], rnd.IntN(2) == 0)
			w := owner.viewers[r]
			if how := behind.take(r, Version{Publishing: w.name, Text: w.text}); how != Unchanged {
				t.Fatalf("the edge behind the owner: %v\n%s", how, w.text)
			}
		}
	}
	step(true)
	for range 60 {
		switch one := rnd.IntN(2); rnd.IntN(24) {
		case 0, 1, 2:
			asked = 1 - asked
		case 3:
			pair[one].changeEncoder()
		case 4: // a heal that replaces the loser's window, and the next split
			pair[one] = pair[1-one].fork(epoch())
		case 5: // a new leader
			pair[one].epoch = epoch()
		case 6:
			pair[one].air(1)
		case 7: // a heal that leaves two pasts with one end
			pair[one] = pair[1-one].lateJoiner(epoch())
			pair[one].epoch = epoch()
		case 8:
			pair[one].dropParts(rnd.IntN(2))
		}
		step(false)
	}
	for range 12 * perSegment {
		step(true)
	}
	video, audio := number(owner.viewers["video"].list), number(owner.viewers["audio"].list)
	want := pair[asked].entries[len(pair[asked].entries)-2].URI
	if n, m := video.Next()-1, audio.Next()-1; video.at(n).URI != want || audio.at(m).URI != want || video.timeline(n) != audio.timeline(m) {
		t.Errorf("the origin ends with %s, video with %s, audio with %s", want, owner.sketch("video", n), owner.sketch("audio", m))
	}
	return owner.outcomes
}

// FuzzStitch: whatever upstream sends after a playlist, the result is a playlist.
func FuzzStitch(f *testing.F) {
	a := newOrigin("a", true)
	b := a.fork("b")
	a.air(6)
	for range 3 {
		b.air(5)
		f.Add(a.text(false), b.text(false), b.text(true))
		b.changeEncoder()
	}
	f.Fuzz(func(t *testing.T, one, two, three []byte) {
		var s Stitcher
		for i, text := range [][]byte{one, two, three, one} {
			v := Version{Path: fmt.Sprintf("/live/c/%d/index.m3u8", i/3), Publishing: "b", Text: text, FromOrigin: true, Now: start}
			s.Compare(v)
			if res := s.Stitch(v); res.List != nil {
				res.List.Append(nil)
			}
		}
	})
}

func BenchmarkStitchPassed(b *testing.B) {
	var s Stitcher
	v := Version{Path: "/live/c/v/index.m3u8", Publishing: "a", Text: newOrigin("a", true).text(false), Now: start}
	b.ReportAllocs()
	for b.Loop() {
		s.Stitch(v)
	}
}

// A playlist that outgrows what is parsed is forgotten, whether it comes whole or as delta updates. Until
// then its text counts.
func TestALongPlaylistIsForgotten(t *testing.T) {
	version := func(skipped, n int) Version {
		text := []byte("#EXTM3U\n#EXT-X-VERSION:9\n#EXT-X-TARGETDURATION:2\n#EXT-X-SERVER-CONTROL:CAN-SKIP-UNTIL=12\n")
		if skipped > 0 {
			text = fmt.Appendf(text, "#EXT-X-SKIP:SKIPPED-SEGMENTS=%d\n", skipped)
		}
		for i := range n {
			text = fmt.Appendf(text, "#EXTINF:2,\na-%d.m4s\n", skipped+i)
		}
		return Version{Path: "/live/c/v/index.m3u8", Publishing: "a", Text: text, Now: start}
	}
	for _, long := range []Version{version(0, playlist.MaxBytes/16), version(maxSegments-10, 11)} {
		var s Stitcher
		v := version(0, maxSegments)
		s.Stitch(v)
		if s.bytes < segmentCost*maxSegments+len(v.Text) {
			t.Errorf("a text of %d bytes counts as %d", len(v.Text), s.bytes)
		}
		s.Stitch(long)
		if s.bytes != 0 {
			t.Errorf("%d bytes are left after a text of %d", s.bytes, len(long.Text))
		}
	}
}

// The other origin knows the open segment only as a gap, at another date. The dates after it do not
// continue ours.
func TestAGapOfAnotherDateDoesNotContinue(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	b := a.fork("b")
	a.air(perSegment + 3)
	e.loads("v", a, Unchanged)
	b.air(perSegment)
	gap := b.open()
	gap.URI, gap.Duration, gap.Gap = "a-111.m4s", filler, true
	gap.ProgramDateTime = gap.ProgramDateTime.Add(700 * time.Millisecond)
	b.entries = append(b.entries, entry{playlist.Segment{ProgramDateTime: gap.ProgramDateTime.Add(filler)}, gap.timeline})
	b.air(perSegment + 1)
	e.loads("v", b, Broken)
	e.has("v", 110, "|5 a_|6 b(b)")
}

// After a split the origins have their discontinuity at other numbers, and the same end. A delta update hides
// the difference: merged with what was shown it would have both discontinuities, at which hls.js stops.
func TestADeltaUpdateDoesNotMoveADiscontinuity(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", false)
	a.changeEncoder()
	a.air(6 * perSegment)
	e.loads("v", a, Unchanged)
	b := a.lateJoiner("b")
	for range 3 {
		b.air(perSegment)
		e.load("v", b, true)
	}
	e.has("v", 109, "|5 a|6 aaaaaaaaa")
}

// The edge has passed on an origin's playlist that lacks recent parts. The other's do not come back, and
// soon its playlists pass again.
func TestPartsDoNotComeBack(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	b := a.fork("a")
	e.loads("v", a, Unchanged)
	b.dropParts(0)
	e.loads("v", b, Unchanged)
	a.air(1)
	e.loads("v", a, Kept)
	for range 3 * perSegment {
		a.air(1)
		e.load("v", a, false)
	}
	e.loads("v", a, Unchanged)
}

// An origin that has just caught up may list fewer segments. The edge does not return to it yet.
func TestAShorterWindowDoesNotAgree(t *testing.T) {
	e, a := newEdge(t), newOrigin("a", true)
	e.loads("v", a, Unchanged)
	f := func(want bool) {
		t.Helper()
		if got, _ := e.Compare(Version{Path: "/live/c/v/index.m3u8", Publishing: "a", Text: a.text(false)}); got != want {
			t.Errorf("with %d segments it agrees: %v", len(a.entries)-1, got)
		}
	}
	f(true)
	a.first, a.entries = a.first+6, a.entries[6:]
	f(false)
}
