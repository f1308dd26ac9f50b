package timeline

import (
	"testing"
	"time"
)

// Renditions that come to a new timeline one after the other are on the same one, with the
// same number and dates; what is not near in time is another.
func TestRenditionsShareTimelines(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	at := func(current uint64, media, date time.Duration, timed bool) Line {
		return Line{Number: current, At: media, Timed: timed, Date: start.Add(date)}
	}
	ts := Lines{First: 100}
	f := func(l Line, fresh bool, number uint64, date time.Duration) {
		t.Helper()
		n, d := ts.Next(Position{Line: l, Fresh: fresh, TS: true}, 4*time.Second)
		if n != number || !d.Equal(start.Add(date)) {
			t.Errorf("%d, %v; want %d, %v", n, d.Sub(start), number, date)
		}
	}
	f(at(0, 10*time.Second, 0, true), true, 100, 0)
	f(at(0, 10*time.Second, 300*time.Millisecond, true), true, 100, 0)                 // a sibling, a moment later
	f(at(0, 14*time.Second, 4500*time.Millisecond, true), true, 100, 4*time.Second)    // another, which lost two segments
	f(at(100, time.Second, 20*time.Second, true), false, 101, 20*time.Second)          // a restart
	f(at(100, time.Second, 21*time.Second, true), false, 101, 20*time.Second)          // seen by the second
	f(at(101, 90*time.Second, 30*time.Second, true), false, 102, 30*time.Second)       // its own, by itself
	f(at(100, time.Second, time.Minute, true), false, 103, time.Minute)                // the third comes too late for 101
	f(at(102, 0, time.Minute+time.Second, false), false, 103, time.Minute+time.Second) // nothing but its date says so
	f(at(102, 0, 2*time.Minute, false), false, 104, 2*time.Minute)
}

// A rendition that only follows the others to their timeline opens none: two of them whose
// encoders have clocks of their own would break each other at every segment. One that lags is
// where its dates are, and a new timeline begins where the last of the old one ended.
func TestWhoFollowsOpensNoTimeline(t *testing.T) {
	start := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	after := func(d time.Duration) time.Time { return start.Add(d) }
	ts := Lines{First: 100}
	f := func(what string, s Position, media, date time.Duration, number uint64, want time.Duration) {
		t.Helper()
		s.Timed, s.At, s.Line.Date, s.TS = true, media, after(date), true
		if n, d := ts.Next(s, 4*time.Second); n != number || !d.Equal(after(want)) {
			t.Errorf("%s: %d, %v; want %d, %v", what, n, d.Sub(start), number, want)
		}
	}
	on := func(number uint64) Position { return Position{Line: Line{Number: number}} }
	const s = time.Second
	f("the first", Position{Fresh: true}, 0, 0, 100, 0)
	ahead := on(100)
	ahead.OthersUntil = after(22 * s)
	f("a sibling is ahead", ahead, 3000*s, 20*s, 101, 22*s)
	follows := on(100)
	follows.FollowTo = 101
	f("it goes on by its own clock", follows, 22*s, 22*s, 101, 22*s)
	beside := on(100)
	beside.JoinedUntil = after(26 * s)
	f("a third clock, at a date that has a number", beside, 7000*s, 23*s, 101, 23*s)
	f("another restart", on(101), 9000*s, 40*s, 102, 40*s)
	f("who lags is on the one before", on(100), 3001*s, 23*s, 101, 23*s)
	f("and then on the latest", on(101), 9001*s, 41*s, 102, 41*s)
	if d, ok := ts.Begins(101); !ok || !d.Equal(after(22*s)) {
		t.Errorf("101 began at %v, %v", d, ok)
	}
	if _, ok := ts.Begins(99); ok {
		t.Error("99 never was")
	}
}

// The follower of a pair learns only when its leader has listed a segment, and the first waits for the encoder to be healthy.
func TestALateFirstListingIsNoDrift(t *testing.T) {
	var a Arrivals
	start := time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	a.NoteListed(start.Add(2*time.Second), 0, start.Add(900*time.Millisecond))
	now := start
	for range 10 {
		now = now.Add(2 * time.Second)
		a.NoteListed(now.Add(2*time.Second), 0, now)
	}
	if off := a.Off(0, now); off != 0 {
		t.Errorf("a punctual source is off by %v", off)
	}
	a.NoteListed(now.Add(5*time.Second), 0, now.Add(2*time.Second))
	if off := a.Off(0, now.Add(2*time.Second)); off != -time.Second {
		t.Errorf("a source that has gained a second is off by %v", off)
	}
}
