package schedule

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const id = "/v/index.m3u8"

// hear has the book hear of a mark of /v/index.m3u8 some seconds after start.
func hear(b *Book, seconds float64, m HighWaterMark) Hearing {
	return b.RecordPeerMark(id, m, "e2", at(seconds))
}

// short reports whether what is here is less, and is so although upstream was asked.
func short(b *Book, seconds float64) bool {
	_, s := b.PeerAhead(id, at(seconds))
	if s {
		b.RecordStillBehind(id, at(seconds))
	}
	return s
}

// What another edge has shown is the least that is shown here, until something as
// new has come.
func TestWhatAPeerHasShownIsTheLeast(t *testing.T) {
	b := New(Options{})
	newest := window(10, 5)
	tell(t, b, 0, newest, published("p1"))
	f := func(m HighWaterMark, want bool) {
		t.Helper()
		b := New(Options{})
		tell(t, b, 0, window(10, 5, "#EXT-X-PART:DURATION=1,URI=\"a\"\n"), published("p1"))
		hear(b, 1, m)
		expect(t, fmt.Sprint(m, " makes it short"), short(b, 1), want)
	}
	f(HighWaterMark{"p1", 15, 1, 10, 0}, false)
	f(HighWaterMark{"p1", 15, 0, 10, 0}, false)
	f(HighWaterMark{"p1", 14, 9, 9, 0}, false)
	f(HighWaterMark{"p1", 15, 2, 10, 0}, true)
	f(HighWaterMark{"p1", 16, 0, 10, 0}, true)
	f(HighWaterMark{"p1", 15, 1, 11, 0}, true)
	f(HighWaterMark{"p1", 15, 1, 10, 1}, true)
	f(HighWaterMark{"p2", 16, 0, 10, 0}, false) // other numbers
	f(HighWaterMark{"", 16, 0, 10, 0}, false)

	expect(t, "more than is here", hear(b, 2, HighWaterMark{"p1", 16, 0, 11, 0}), Raised)
	short(b, 2)
	s, _ := b.PeerAhead(id, at(3))
	expect(t, "short", s, Shortfall{"e2", HighWaterMark{"p1", 16, 0, 11, 0}, true, time.Second, 2 * time.Second})
	expect(t, "the copy is not to be shown", b.CopyToServe(id, at(3)), nil)
	expect(t, "and is not told of as the newest", tell(t, b, 3, window(9, 5), published("p1")).Newest, nil)
	expect(t, "what is here is told on, not what was heard", b.Mark(id), HighWaterMark{"p1", 15, 0, 10, 0})
	tell(t, b, 3, newest, published("p1"))
	expect(t, "the same again", short(b, 3), true)
	tell(t, b, 3, window(11, 5), published("p1"))
	expect(t, "as new", short(b, 3), false)
	expect(t, "nothing is remembered", len(b.peerMarks), 0)
	if b.CopyToServe(id, at(3)) == nil {
		t.Error("the copy is there again")
	}
}

// Of what no upstream names only the end is compared: windows of two origins differ.
func TestForeignWindowsAreNotCompared(t *testing.T) {
	b := New(Options{})
	tell(t, b, 0, window(10, 5))
	expect(t, "other window", hear(b, 0, HighWaterMark{"", 15, 0, 12, 3}), Nothing)
	expect(t, "farther", hear(b, 0, HighWaterMark{"", 16, 0, 12, 3}), Raised)
}

// A mark may come before anything of the rendition: an edge that has just become its
// owner is asked by those who have seen more than its origin has.
func TestAMarkIsRememberedForWhatComesLater(t *testing.T) {
	b := New(Options{})
	hear(b, 0, HighWaterMark{"p1", 16, 0, 11, 0})
	expect(t, "nothing is here to be short", short(b, 0), false)
	tell(t, b, 1, window(10, 5), published("p1"))
	expect(t, "what comes is", short(b, 1), true)
	b = New(Options{})
	hear(b, 0, HighWaterMark{"p2", 16, 0, 11, 0})
	tell(t, b, 1, window(40, 5), published("p1"))
	expect(t, "another publishing", short(b, 1), false)
	tell(t, b, 1.5, window(10, 5), published("p2"))
	tell(t, b, 4, window(10, 5), published("p2"))
	expect(t, "that publishing", short(b, 4), true)
	b = New(Options{})
	hear(b, 0, HighWaterMark{"p1", 1 << 50, 0, 11, 0})
	tell(t, b, 1, window(10, 5), published("p1"))
	expect(t, "nonsense", short(b, 1), false)
	expect(t, "is forgotten", len(b.peerMarks), 0)
}

// A member with a bug takes no channel down: what cannot be is not believed, and what
// never comes not for long.
func TestALieIsNotBelievedForLong(t *testing.T) {
	b := New(Options{})
	n := 15
	step := func(seconds float64) {
		tell(t, b, seconds, window(n-5, 5), published("p1"))
		n++
	}
	lie := func(seconds float64, ahead uint64) Hearing {
		return hear(b, seconds, HighWaterMark{"p1", b.Mark(id).Next + ahead, 0, 10, 0})
	}
	step(0)
	expect(t, "a number that cannot be", lie(1, 1<<52), Implausible)
	expect(t, "nor that", lie(1, 11), Implausible)
	expect(t, "short", short(b, 1), false)
	down, raised := 0, 0
	for s := 1; s <= 660; s++ { // ten times 33 target durations
		if s%2 == 0 {
			step(float64(s))
		}
		if lie(float64(s), 8) == Raised {
			raised++
		}
		if short(b, float64(s)) {
			down++
		}
	}
	if down < 10 || down > 72 {
		t.Errorf("nothing was shown for %d of 660 s", down)
	}
	if raised < 10 || raised > 72 {
		t.Errorf("it was believed %d times of 660", raised)
	}
}

// A peer that lies a little, and is quiet until time has proved it right, gains nothing.
func TestALieIsNotForgivenBecauseTimeCatchesUp(t *testing.T) {
	b := New(Options{})
	down := 0
	for s := range 660 {
		tell(t, b, float64(s), window(10+s/2, 5), published("p1"))
		if s%20 == 0 {
			hear(b, float64(s), HighWaterMark{"p1", b.Mark(id).Next + 8, 0, 10, 0})
		}
		if short(b, float64(s)) {
			down++
		}
	}
	if down < 5 || down > 72 {
		t.Errorf("nothing was shown for %d of 660 s", down)
	}
}

// Where nobody watches nobody finds out whether upstream has as much: what was heard
// then holds when somebody comes.
func TestWhatWasHeardHoldsUntilSomebodyAsks(t *testing.T) {
	b := New(Options{})
	tell(t, b, 0, window(10, 5), published("p1"))
	expect(t, "heard", hear(b, 1, HighWaterMark{"p1", 16, 0, 11, 0}), Raised)
	expect(t, "much later", hear(b, 60, HighWaterMark{"p1", 45, 0, 40, 0}), Raised)
	s, is := b.PeerAhead(id, at(70))
	expect(t, "short", fmt.Sprint(is, s.For, s.Mark.Next), "true 0s 45")
	expect(t, "is tried", short(b, 70), true)
	expect(t, "for three target durations", short(b, 75.9), true)
	expect(t, "and no longer", short(b, 76), false)
}

// A foreign origin begins anew with numbers a little lower. The others who have not
// noticed yet speak of the ones before.
func TestANewBeginningIsNotHeldToTheOneBefore(t *testing.T) {
	b := New(Options{})
	tell(t, b, 0, window(12, 5))
	anew := strings.ReplaceAll(window(8, 5), "seg", "new")
	tell(t, b, 1, anew)
	expect(t, "verdict", tell(t, b, 3, anew).Verdict, Restarted)
	expect(t, "the others", hear(b, 4, HighWaterMark{"", 17, 0, 12, 0}), Unbelieved)
	expect(t, "short", short(b, 4), false)
	expect(t, "later", hear(b, 13.1, HighWaterMark{"", 17, 0, 12, 0}), Raised)
}

func TestWhatIsHeardIsBounded(t *testing.T) {
	b := New(Options{})
	for i := range 3 * maxPeerMarks {
		b.RecordPeerMark(fmt.Sprint("/", i), HighWaterMark{"p1", 5, 0, 0, 0}, "e2", at(0))
	}
	expect(t, "long names", b.RecordPeerMark(strings.Repeat("x", 1<<10), HighWaterMark{"p1", 5, 0, 0, 0}, "e2", at(0)), Nothing)
	expect(t, "heard of", len(b.peerMarks), maxPeerMarks)
	expect(t, "counted", b.peerMarkCount.Load(), int64(maxPeerMarks))
	for name := range b.peerMarks {
		b.RecordStillBehind(name, at(0))
	}
	hear(b, 3600, HighWaterMark{"p1", 5, 0, 0, 0})
	expect(t, "an hour later", len(b.peerMarks), 1)
}

func TestMarksAsText(t *testing.T) {
	f := func(m HighWaterMark, text string) {
		t.Helper()
		expect(t, "text", m.String(), text)
		got, ok := ParseMark(text)
		if !ok || got != m {
			t.Errorf("%q: %v %v", text, got, ok)
		}
	}
	f(HighWaterMark{"20261126-a.b_c", 1234, 3, 1200, 7}, "20261126-a.b_c;1234;3;1200;7")
	f(HighWaterMark{"", 1, 0, 0, 0}, ";1;0;0;0")
	f(HighWaterMark{"p", 0, 0, 0, 0}, "p;0;0;0;0")
	f(HighWaterMark{strings.Repeat("p", 64), 1<<53 - 1, 4096, 1<<53 - 1, 1<<53 - 1}, strings.Repeat("p", 64)+";9007199254740991;4096;9007199254740991;9007199254740991")
}

var wrongMarks = []string{"", ";", ";;;;", ";0;0;0;0", "p;1;0;0", "p;1;0;0;0;", "p;1;0;0;0;0", "p;01;0;0;0", "p;+1;0;0;0", "p;-1;0;0;0", "p;1;0;0; 0",
	"p p;1;0;0;0", "p\n;1;0;0;0", "é;1;0;0;0", "p;9007199254740992;0;0;0", "p;99999999999999999999999;0;0;0", "p;1;4097;0;0", "p;1;0;2;0", "p;1;0;0;x",
	strings.Repeat("p", 65) + ";1;0;0;0", strings.Repeat("p", 1<<20)}

func TestWrongMarksAreNone(t *testing.T) {
	for _, text := range wrongMarks {
		if m, ok := ParseMark(text); ok || m.Known() {
			t.Errorf("%.80q is %v", text, m)
		}
	}
	for _, m := range []HighWaterMark{{}, {Publishing: "a;b", Next: 1}, {Publishing: strings.Repeat("p", 65), Next: 1}, {Next: 1 << 53}, {Next: 1, Parts: -1}, {Next: 1, Sequence: 2}} {
		expect(t, fmt.Sprint(m), m.String(), "")
	}
}

// Whatever is read is written in the same way, and is within its bounds.
func FuzzMark(f *testing.F) {
	for _, text := range append(wrongMarks[:len(wrongMarks)-1:len(wrongMarks)-1], "p1;16;2;10;3", ";1;0;0;0") {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		m, ok := ParseMark(text)
		if !ok {
			if m.Known() {
				t.Fatalf("%q is no mark, and %v", text, m)
			}
			return
		}
		if m.String() != text || len(text) > maxMark || m.Next >= maxMarkNumber || m.Parts > maxMarkParts || m.Sequence > m.Next {
			t.Fatalf("%q is %v, %q", text, m, m.String())
		}
	})
}

// What others have shown of a rendition that is forgotten on purpose is forgotten too.
func TestWhatIsForgottenIsNotShort(t *testing.T) {
	b := New(Options{})
	tell(t, b, 0, window(10, 5), published("p1"))
	hear(b, 1, HighWaterMark{"p1", 17, 0, 12, 0})
	expect(t, "short", short(b, 1), true)
	b.Forget(id)
	tell(t, b, 2, window(9, 5), published("p1"))
	expect(t, "short", short(b, 2), false)
	expect(t, "nothing is remembered", len(b.peerMarks), 0)
}

// A mark of a publishing that is over here is not remembered for ever: as long as any
// is, each question for a playlist costs a lock.
func TestAMarkOfAnotherPublishingIsForgotten(t *testing.T) {
	b := New(Options{})
	tell(t, b, 0, window(10, 5), published("p2"))
	hear(b, 1, HighWaterMark{"p1", 16, 0, 11, 0})
	tell(t, b, 2, window(11, 5), published("p2"))
	expect(t, "remembered", len(b.peerMarks), 1)
	hear(b, 4, HighWaterMark{"p1", 16, 0, 11, 0})
	tell(t, b, 8, window(14, 5), published("p2"))
	expect(t, "told of again", len(b.peerMarks), 1)
	tell(t, b, 12, window(16, 5), published("p2"))
	expect(t, "remembered", len(b.peerMarks), 0)
	expect(t, "counted", b.peerMarkCount.Load(), int64(0))
}
