package visits

import (
	"errors"
	"net/netip"
	"testing"
	"time"
)

var start = time.Date(2026, 11, 25, 20, 0, 0, 0, time.UTC)

func visit(subject, channel, client string) Visit {
	return Visit{Subject: subject, Channel: channel, Client: netip.MustParseAddr(client), Player: "p"}
}

func TestASessionIsDecidedOnce(t *testing.T) {
	b, v := New(1000), visit("ann", "/live/news", "192.0.2.1")
	id, now := v.ID(), start
	if s, _ := b.Known(id, now); s != Begins {
		t.Fatal("known before it began")
	}
	if !b.Decide(id, v, nil, time.Time{}, now) {
		t.Error("no news")
	}
	for range 100 {
		now = now.Add(Idle - time.Second)
		if s, refused := b.Known(id, now); s != Allowed || refused != nil || len(b.End(now)) > 0 {
			t.Fatal("over while it goes on")
		}
	}
	if some, all := b.List(func(v *Visit) bool { return v.Subject == "ann" }, 0); len(some) != 0 || all != 1 {
		t.Errorf("%v, %d", some, all)
	}
	if some, all := b.List(func(v *Visit) bool { return v.Subject == "bob" }, 9); len(some) != 0 || all != 0 {
		t.Errorf("%v, %d", some, all)
	}
	last := now
	now = now.Add(Idle)
	over := b.End(now)
	if len(over) != 1 || over[0].Visit != v || !over[0].Began.Equal(start) || !over[0].Seen.Equal(last) || b.Len() != 0 {
		t.Errorf("%+v, %d left", over, b.Len())
	}
	if s, _ := b.Known(id, now); s != Begins {
		t.Error("known when it is over")
	}
}

func TestARefusalIsAskedAboutAgain(t *testing.T) {
	b, v, no := New(1000), visit("ann", "/live/news", "192.0.2.1"), errors.New("not paid")
	id := v.ID()
	b.Decide(id, v, no, start.Add(10*time.Second), start)
	if s, refused := b.Known(id, start.Add(9*time.Second)); s != Refused || refused != no {
		t.Error(s, refused)
	}
	later := start.Add(10 * time.Second)
	if s, _ := b.Known(id, later); s != Begins {
		t.Error("refused for ever")
	}
	if b.Decide(id, v, no, later.Add(10*time.Second), later) {
		t.Error("refused again is news")
	}
	if !b.Decide(id, v, nil, time.Time{}, later) {
		t.Error("let in is none")
	}
	b.Decide(id, v, nil, later.Add(time.Second), later)
	if s, _ := b.Known(id, later.Add(time.Second)); s != Doubtful {
		t.Error("who watches waits for a new decision")
	}
	b.Decide(id, v, no, later.Add(time.Minute), later)
	if over := b.End(later); len(over) != 1 || !over[0].Began.Equal(later) {
		t.Errorf("thrown out: %+v", over)
	}
	if over := b.End(later.Add(time.Hour)); len(over) != 0 {
		t.Errorf("ended twice: %+v", over)
	}
}

func TestWhatMakesASession(t *testing.T) {
	v := visit("ann", "/live/news", "192.0.2.1")
	other := v
	other.Player = "q"
	if other.ID() != v.ID() {
		t.Error("another User-Agent is another session")
	}
	for _, o := range []Visit{visit("bob", "/live/news", "192.0.2.1"), visit("ann", "/live/sport", "192.0.2.1"), visit("ann", "/live/news", "192.0.2.2"), visit("ann/live", "/news", "192.0.2.1")} {
		if o.ID() == v.ID() {
			t.Errorf("%+v is the same", o)
		}
	}
}

func TestMemoryIsBounded(t *testing.T) {
	b := New(320)
	for i := range ID(10_000) {
		b.Decide(i, Visit{}, nil, time.Time{}, start)
	}
	if b.Len() > 320 {
		t.Errorf("%d are kept", b.Len())
	}
	if over := b.End(start.Add(Idle)); b.Len() != 0 || len(over) != 10_000 {
		t.Errorf("%d are left, %d were told to be over", b.Len(), len(over))
	}
}
