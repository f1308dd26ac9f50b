package schedule

import (
	"strings"
	"testing"
)

// lowLatency is window with the parts of the last segments and of the open one, two
// in each, and an announcement.
func lowLatency(first, n, tail int, hint string) string {
	text := strings.Replace(window(first, n), "#EXT-X-MEDIA-SEQUENCE", "#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,PART-HOLD-BACK=3\n#EXT-X-PART-INF:PART-TARGET=1\n#EXT-X-MEDIA-SEQUENCE", 1)
	part := func(s string) string { return "#EXT-X-PART:DURATION=1,URI=\"" + s + "\"\n" }
	last := "seg" + itoa(first+n-1)
	text = strings.Replace(text, "#EXTINF:2.000,\n"+last, part(last+".p0")+part(last+".p1")+"#EXTINF:2.000,\n"+last, 1)
	for i := range tail {
		text += part("seg" + itoa(first+n) + ".p" + itoa(i))
	}
	if hint != "" {
		text += "#EXT-X-PRELOAD-HINT:TYPE=PART,URI=\"" + hint + "\"\n"
	}
	return text
}

func itoa(n int) string { return strings.TrimPrefix(strings.TrimSuffix(keys(n, 1), ".ts"), "/v/seg") }

// HLSbis 6.2.5.2: what is listed, "or anything later"; a part behind the last of a
// segment is the first of the next.
func TestAVersionHasWhatItListsAndWhatIsBefore(t *testing.T) {
	f := func(tail int, msn, part int64, want bool) {
		t.Helper()
		l, err := Scan([]byte(lowLatency(10, 5, tail, "x")))
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Reach().Has(msn, part); got != want {
			t.Errorf("with %d parts of 15 it has %d.%d: %v", tail, msn, part, got)
		}
	}
	f(1, 14, -1, true)
	f(1, 3, -1, true)
	f(1, 15, -1, false)
	f(1, 3, 99, true)
	f(1, 13, 99, true)
	f(1, 14, 1, true)
	f(1, 14, 2, true) // 15.0
	f(0, 14, 1, true)
	f(0, 14, 2, false)
	f(1, 15, 0, true)
	f(1, 15, 1, false)
	f(0, 15, 0, false)
	f(1, 16, 0, false)
	r := Reach{Next: 15, End: true}
	expect(t, "ended", r.Has(500, 3), true)
	expect(t, "without parts", Reach{Next: 15}.Has(14, 0), false) // upstream knows
	expect(t, "without parts, before", Reach{Next: 15}.Has(13, 0), true)
	expect(t, "before", Reach{Next: 15}.Before(Reach{Next: 15, Tail: 1}), true)
	expect(t, "same", Reach{Next: 15, Tail: 1}.Before(Reach{Next: 15, Tail: 1}), false)
}

// What is announced is no listed object until it is listed, and is reported with
// what was listed last.
func TestPartsAreAnnouncedThenListed(t *testing.T) {
	b := New(Options{})
	rep := tell(t, b, 0, lowLatency(10, 5, 1, "seg15.p1"))
	expect(t, "announced", rep.Hints, "[/v/seg15.p1]")
	expect(t, "listed", rep.Parts, "[/v/seg14.p0 /v/seg14.p1 /v/seg15.p0]")
	expect(t, "new", len(rep.New)+rep.NewParts, 0)
	expect(t, "hinted", b.Hinted("/v/seg15.p1"), true)
	expect(t, "lists", b.Lists("/v/seg15.p1"), false)
	if _, due := b.Due("/v/seg15.p1", at(0.1)); due {
		t.Error("what upstream held, and said no to, is waited for")
	}
	if why, no := b.Impossible("/v/seg15.p1", at(0.1)); no {
		t.Error("it is announced and ruled out:", why)
	}
	rep = tell(t, b, 1, lowLatency(11, 5, 0, "seg16.p0")) // part 1 and the end of 15 at once
	expect(t, "new", rep.New, "[/v/seg15.ts /v/seg15.p1]")
	expect(t, "parts of it", rep.NewParts, 1)
	expect(t, "hinted", b.Hinted("/v/seg15.p1"), false)
	expect(t, "lists", b.Lists("/v/seg15.p1"), true)
	expect(t, "next", b.Hinted("/v/seg16.p0"), true)
	// The announcement is taken back.
	expect(t, "verdict", tell(t, b, 2, lowLatency(11, 5, 0, "seg16.p0b")).Verdict, Same)
	expect(t, "withdrawn", b.Hinted("/v/seg16.p0"), false)
	lim, _ := b.Limit("", "/v/seg16.p0b", at(1.5))
	expect(t, "due", lim.Due.Seconds(), 0.5)
}

// An init segment may be announced, listed, and still be announced.
func TestAnAnnouncedInitThatIsListedIsListed(t *testing.T) {
	b := New(Options{})
	hint := "#EXT-X-PRELOAD-HINT:TYPE=MAP,URI=\"i2\"\n"
	tell(t, b, 0, lowLatency(10, 5, 1, "seg15.p1")+hint)
	expect(t, "hinted", b.Hinted("/v/i2"), true)
	with := strings.Replace(lowLatency(11, 5, 1, "seg16.p1"), "#EXT-X-PART:DURATION=1,URI=\"seg15.p0\"", "#EXT-X-MAP:URI=\"i2\"\n#EXT-X-PART:DURATION=1,URI=\"seg15.p0\"", 1)
	rep := tell(t, b, 2, with+hint)
	expect(t, "hinted", b.Hinted("/v/i2"), false)
	expect(t, "lists", b.Lists("/v/i2"), true)
	expect(t, "hints", rep.Hints, "[/v/seg16.p1]")
}

// Delta updates advance the mark, and bring parts and announcements. The whole
// copy from before is not the newest any more.
func TestADeltaUpdateAdvancesTheMark(t *testing.T) {
	b := New(Options{})
	delta := func(first, n, tail int, hint string) string {
		text := lowLatency(first, n, tail, hint)
		from := strings.Index(text, "#EXTINF:2.000,\nseg"+itoa(first)+".ts")
		to := strings.Index(text, "#EXTINF:2.000,\nseg"+itoa(first+2)+".ts")
		return text[:from] + "#EXT-X-SKIP:SKIPPED-SEGMENTS=2\n" + text[to:]
	}
	expect(t, "of nothing known", tell(t, b, 0, delta(10, 5, 0, "seg15.p0")).Verdict, Ignored)
	whole := lowLatency(10, 5, 0, "seg15.p0")
	tell(t, b, 0, whole)
	expect(t, "the same in short", tell(t, b, 0, delta(10, 5, 0, "seg15.p0")).Verdict, Same)
	rep := tell(t, b, 1, delta(10, 5, 1, "seg15.p1"))
	expect(t, "verdict", rep.Verdict, Newer)
	expect(t, "new", rep.New, "[/v/seg15.p0]")
	expect(t, "hinted", b.Hinted("/v/seg15.p1"), true)
	rep = tell(t, b, 2, whole)
	expect(t, "verdict", rep.Verdict, Older)
	expect(t, "copy", rep.Newest == whole && rep.Outdated, true)
	rep = tell(t, b, 3, delta(11, 5, 0, "seg16.p0"))
	expect(t, "new", rep.New, "[/v/seg15.ts /v/seg15.p1]")
	expect(t, "a segment that left in the part that is skipped", b.Lists("/v/seg11.ts"), true)
	tell(t, b, 4, lowLatency(11, 5, 0, "seg16.p0"))
	expect(t, "copy", tell(t, b, 4, whole).Outdated, false)
}

// Where all follow by delta updates the last copy may be of long ago. A whole version
// that was overtaken on its way is shown before that.
func TestAnOvertakenVersionIsANewerCopy(t *testing.T) {
	b := New(Options{})
	whole := func(n int) string { return lowLatency(n, 5, 0, "seg"+itoa(n+5)+".p0") }
	skip := func(n int) string {
		text, from := whole(n), "#EXTINF:2.000,\nseg"+itoa(n)+".ts\n"
		return strings.Replace(text, from, "#EXT-X-SKIP:SKIPPED-SEGMENTS=1\n", 1)
	}
	tell(t, b, 0, whole(10), published("p1"))
	for n := 11; n < 30; n++ {
		expect(t, "by delta update", tell(t, b, float64(2*n-20), skip(n), published("p1")).Verdict, Newer)
	}
	rep := tell(t, b, 38, whole(28), published("p1"))
	expect(t, "verdict", rep.Verdict, Older)
	expect(t, "copy", rep.Newest == whole(28) && rep.Outdated, true)
	expect(t, "then", tell(t, b, 38, whole(27), published("p1")).Newest == whole(28), true)
}
