package origin

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/origin/internal/input/sequence"
)

// A channel that has ended and goes on shows its end until there is something of its new life
// that players can begin with: a whole segment. In between nobody is told that there is nothing.
func TestAnEndedChannelShowsItsEndUntilItGoesOn(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.segments(2)
		if err := s.o.End("c"); err != nil {
			t.Fatal(err)
		}
		_, end := s.playlist("")
		if err := s.o.Resume("c"); err != nil {
			t.Fatal(err)
		}
		s.open(5)
		for range 5 {
			s.chunk()
			_, a := s.playlist("")
			s.is("the end", a.body, end.body)
			s.is("pictures", fmt.Sprint(s.get("/live/c/hi/iframes.m3u8").status), "200")
		}
		s.end()
		m, a := s.playlist("")
		if m.EndList || len(m.Segments) != 1 || !strings.Contains(a.body, "PRELOAD-HINT") {
			t.Error(a.body)
		}
		s.open(5)
		c := s.ask(s.hint())
		time.Sleep(100 * time.Millisecond)
		c.waits()
		s.chunk()
		c.is(200)
	})
}

// "A Server MUST ignore" directives where the playlist has ended (HLSbis 6.2.5.2), sense or not.
func TestLL19WhatHasEndedIgnoresNonsense(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		if err := s.o.End("c"); err != nil {
			t.Fatal(err)
		}
		_, plain := s.playlist("")
		for _, q := range []string{"_HLS_part=3", "_HLS_msn=x", "_HLS_skip=no", "_HLS_msn=1&_HLS_msn=2"} {
			s.is(q, s.ask(hiPath+"?"+q).is(200).body, plain.body)
		}
	})
}

// Behind so long a gap that no parts are listed any more a player that asks for the first part of
// what follows is answered with that, and not a segment later.
func TestLL12APartBehindALongGapIsWaitedFor(t *testing.T) {
	s := newStage(t)
	defer s.close()
	s.c.mu.Lock()
	s.whole()
	if listed, _ := s.r.Append(&sequence.Step{Entry: sequence.Entry{Duration: 8 * time.Second}}, nil, time.Now()); !listed {
		t.Fatal("no gap")
	}
	s.c.mu.Unlock()
	if _, _, ok := s.r.View.Live.Latest().Hint(); ok {
		t.Fatal("parts are listed")
	}
	answered := s.park(1, fmt.Sprintf("_HLS_msn=%d&_HLS_part=0", s.r.View.Live.Latest().Next))
	s.c.mu.Lock()
	s.begin()
	s.c.mu.Unlock()
	s.publish()
	done := make(chan struct{})
	go func() { answered(); close(done) }()
	select {
	case <-done:
	case <-time.After(30 * time.Second): // it would wait for a minute
		t.Error("it still waits")
	}
}
