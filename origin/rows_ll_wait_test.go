package origin

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/playlist"
)

// Rows LL-11 to LL-21 and LL-34: requests that wait.

// at asks for hi's playlist once segment msn, or part part of it, is listed; part -1: none.
func (s *low) at(msn uint64, part int, more ...string) *call {
	path := fmt.Sprintf("%s?_HLS_msn=%d", hiPath, msn)
	if part >= 0 {
		path += fmt.Sprintf("&_HLS_part=%d", part)
	}
	return s.ask(path + strings.Join(more, ""))
}

// listed parses what a call got and demands that part part of msn is in it, or segment msn.
func (s *low) listed(a answer, msn uint64, part int) {
	s.Helper()
	m, err := playlist.ParseMedia([]byte(a.body))
	if err != nil {
		s.Errorf("%v: %s", err, a.body)
		return
	}
	if msn < m.Next() {
		return
	}
	if part < 0 || msn > m.Next() || m.Partial == nil || part >= len(m.Partial.Parts) {
		s.Errorf("part %d of segment %d is not listed:\n%s", part, msn, a.body)
	}
}

func TestLL11AWholeSegmentIsWaitedFor(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		s.chunk()
		one, two := s.at(n, -1), s.at(n+1, -1)
		for range 4 {
			s.chunk()
			one.waits()
		}
		s.end()
		s.listed(one.is(200), n, -1)
		two.waits()
		s.segments(1)
		s.listed(two.is(200), n+1, -1)
	})
}

func TestLL12APartIsWaitedFor(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		for i := range 5 {
			c := s.at(n, i)
			time.Sleep(bench.Unit - time.Millisecond)
			c.waits()
			time.Sleep(time.Millisecond)
			s.hi.send1()
			s.listed(c.is(200), n, i)
			if c.took != bench.Unit {
				t.Errorf("part %d: after %v", i, c.took)
			}
			s.lo.send1()
		}
		for i := range 5 { // they are there
			c := s.at(n, i)
			c.is(200)
			if c.took > 0 {
				t.Errorf("part %d: after %v", i, c.took)
			}
		}
	})
}

func TestLL13APartWithoutItsSegmentIsRefused(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.ask(hiPath + "?_HLS_part=0").is(400)
	})
}

func TestLL14SegmentsFarAheadAreRefused(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		last := s.nextSegment() - 1
		s.open(5)
		s.chunk()
		s.at(last+3, -1).is(400)
		s.at(last+3, 0).is(400)
		s.at(1<<62, -1).is(400)
		one, two := s.at(last+1, -1), s.at(last+2, -1)
		one.waits()
		two.waits()
	})
}

// The limit is 3 s in parts of 400 ms, rounded up: 8.
func TestLL15PartsFarAheadAreRefused(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		s.chunk()
		s.chunk() // part 1 of n is the last
		s.at(n, 1+9).is(400)
		s.at(n, 1<<40).is(400)
		s.at(n+1, 8).is(400)
		waiting := []*call{s.at(n, 2), s.at(n, 1+8), s.at(n+1, 0), s.at(n+1, 7)}
		for _, c := range waiting {
			c.waits()
		}
		s.listed(s.at(n-1, 300).is(200), n, 0) // what comes next is there
		for range 3 {
			s.chunk()
		}
		s.end()
		s.at(n, 4+9).is(400) // nothing is behind it yet
		s.segments(2)
		for _, c := range waiting {
			c.is(200)
		}
	})
}

// A player that does not know how many parts a segment has asks for one too many, and is to
// get what follows as soon as that is there.
func TestLL16APartBehindTheLastIsTheNextSegmentsFirst(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(4)
		for range 3 {
			s.chunk()
		}
		c := s.at(n, 4)
		s.chunk()
		c.waits()
		s.end()
		c.waits()
		late := s.at(n, 6)
		s.open(5)
		time.Sleep(399 * time.Millisecond)
		c.waits()
		late.waits()
		time.Sleep(time.Millisecond)
		s.hi.send1()
		s.listed(c.is(200), n+1, 0)
		s.listed(late.is(200), n+1, 0)
		s.lo.send1()
	})
}

func TestLL17WhatIsLongPastIsAnsweredWithThePresent(t *testing.T) {
	onLow(t, Options{Defaults: Channel{Window: 6 * time.Second}}, func(s *low) {
		s.segments(8)
		_, now := s.playlist("")
		for _, q := range []string{"_HLS_msn=0", "_HLS_msn=0&_HLS_part=0", "_HLS_msn=1&_HLS_part=99"} {
			c := s.ask(hiPath + "?" + q)
			a := c.is(200)
			s.is(q, a.body, now.body)
			s.is("life of what means no version", a.header.Get("Cache-Control"), now.header.Get("Cache-Control"))
		}
	})
}

func TestLL18AStandingEncoderIsA503AfterTheCap(t *testing.T) {
	f := func(block, want time.Duration) {
		t.Helper()
		onLow(t, Options{Defaults: Channel{BlockFor: block}}, func(s *low) {
			n := s.nextSegment()
			s.open(5)
			s.chunk()
			list, part := s.at(n, 1), s.ask(s.hint())
			time.Sleep(want - time.Millisecond)
			list.waits()
			part.waits()
			time.Sleep(time.Millisecond)
			for _, c := range []*call{list, part} {
				a := c.is(503)
				if c.took != want {
					t.Errorf("after %v, want %v", c.took, want)
				}
				s.is("when to come back", a.header.Get("Retry-After"), "2")
				s.is("life", a.header.Get("Cache-Control"), "no-store")
			}
			if n := s.metric("weir_origin_parked"); n != 0 {
				t.Errorf("%v are still parked", n)
			}
			if n := standing(s.o.channel("c").pub.Renditions().Named("hi")); n != 0 {
				t.Errorf("%d barriers are left", n)
			}
			s.chunk()
			s.at(n, 1).is(200)
		})
	}
	f(0, 6*time.Second)
	f(time.Second, time.Second)
	f(time.Hour, 6*time.Second) // never more than three target durations
}

// However many share a timer, nobody waits for longer than the cap, nor is given up much earlier.
func TestEachHasItsOwnDeadline(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		s.chunk()
		const block = 6 * time.Second
		var calls []*call
		for range 40 {
			calls = append(calls, s.at(n, 1), s.at(n, -1))
			time.Sleep(31 * time.Millisecond)
		}
		r := s.o.channel("c").pub.Renditions().Named("hi")
		if n := standing(r); n == 0 || n >= len(calls)/2 {
			t.Errorf("%d barriers for %d who wait", n, len(calls))
		}
		time.Sleep(block)
		for _, c := range calls {
			c.is(503)
			if c.took > block || c.took < block-block/64 {
				t.Errorf("after %v", c.took)
			}
		}
		if n := standing(r); n != 0 {
			t.Errorf("%d barriers are left", n)
		}
	})
}

// standing is how many barriers there are.
func standing(r *packager.Rendition) int {
	_, n := r.View.Live.Parked()
	return n
}

func TestLL19WhatHasEndedIgnoresDirectives(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		if err := s.o.End("c"); err != nil {
			t.Fatal(err)
		}
		_, plain := s.playlist("")
		for _, q := range []string{fmt.Sprintf("_HLS_msn=%d", n), fmt.Sprintf("_HLS_msn=%d&_HLS_part=2", n+2), "_HLS_msn=123456789", "_HLS_skip=YES", "_HLS_skip=v2"} {
			c := s.ask(hiPath + "?" + q)
			s.is(q, c.is(200).body, plain.body)
			if c.took > 0 {
				t.Errorf("%s: after %v", q, c.took)
			}
		}
	})
}

func TestLL20TheEndReleasesWhoWaits(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		s.chunk()
		calls := []*call{s.at(n, 1), s.at(n, -1), s.at(n+1, 0), s.at(n+1, -1), s.at(n, 1, "&_HLS_skip=YES")}
		time.Sleep(100 * time.Millisecond)
		for _, c := range calls {
			c.waits()
		}
		if err := s.o.End("c"); err != nil {
			t.Fatal(err)
		}
		for _, c := range calls {
			if a := c.is(200); !strings.HasSuffix(a.body, "#EXT-X-ENDLIST\n") {
				t.Error(a.body)
			}
			if c.took != 100*time.Millisecond {
				t.Errorf("after %v", c.took)
			}
		}
	})
}

func TestLL21NonsenseIsRefused(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		for _, q := range []string{
			"_HLS_msn=abc", "_HLS_msn=-1", "_HLS_msn=1.5", "_HLS_msn=", "_HLS_msn", "_HLS_msn=1&_HLS_msn=1", "_HLS_msn=123456789012345678901",
			"_HLS_msn=1&_HLS_part=x", "_HLS_msn=1&_HLS_part=-1", "_HLS_msn=1&_HLS_part=", "_HLS_msn=1&_HLS_part=1&_HLS_part=1", "_HLS_msn=1&_HLS_part=123456789012345678901",
			"_HLS_skip=no", "_HLS_skip=", "_HLS_skip=YES&_HLS_skip=YES", "_HLS_msn=%31%zz",
		} {
			c := s.ask(hiPath + "?" + q)
			c.is(400)
			if c.took > 0 {
				t.Errorf("%s: after %v", q, c.took)
			}
		}
	})
}

func TestLL34AMultivariantPlaylistNeverWaits(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		plain := s.get("/live/c/index.m3u8")
		for _, q := range []string{"_HLS_msn=99999999999", "_HLS_part=3", "_HLS_msn=x", "_HLS_skip=YES"} {
			c := s.ask("/live/c/index.m3u8?" + q)
			s.is(q, c.is(200).body, plain.body)
		}
	})
}

// A rendition that comes in whole segments beside others that come in chunks, as captions do,
// promises the same and is waited for by segments, whatever part is asked for.
func TestLL12ARenditionWithoutPartsIsWaitedForBySegments(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		caption := func(i int) {
			s.put(fmt.Sprintf("v/x%d.vtt", i), fmt.Sprintf("WEBVTT\n\n00:%02d.000 --> 00:%02d.900\n%d\n", 2*i, 2*i, i))
			s.put("v/index.m3u8", list(i, fmt.Sprintf("x%d.vtt", i)))
		}
		caption(0)
		caption(1)
		synctest.Wait()
		a := s.get("/live/c/v/index.m3u8").body
		m, err := playlist.ParseMedia([]byte(a))
		if err != nil {
			t.Fatal(err)
		}
		_, hi := s.playlist("")
		for _, tag := range []string{"#EXT-X-SERVER-CONTROL", "#EXT-X-PART-INF"} {
			s.is(tag, strings.Join(lines(a, tag), "|"), strings.Join(lines(hi.body, tag), "|"))
		}
		if strings.Contains(a, "EXT-X-PART:") || strings.Contains(a, "PRELOAD-HINT") {
			t.Error(a)
		}
		calls := []*call{
			s.ask(fmt.Sprintf("/live/c/v/index.m3u8?_HLS_msn=%d&_HLS_part=0", m.Next())),
			s.ask(fmt.Sprintf("/live/c/v/index.m3u8?_HLS_msn=%d&_HLS_part=77", m.Next())),
		}
		for i := range 500 {
			calls = append(calls, s.ask(fmt.Sprintf("/live/c/v/index.m3u8?_HLS_msn=%d&_HLS_part=%d", m.Next(), 78+i)))
		}
		for _, c := range calls {
			c.waits()
		}
		if n := standing(s.o.channel("c").pub.Renditions().Named("v")); n > 2 {
			t.Errorf("%d barriers for what is one place", n)
		}
		s.ask("/live/c/v/" + live.PartName(m.Segments[0].URI, 0)).is(404)
		caption(2)
		for _, c := range calls {
			c.is(200)
		}
	})
}

// An origin that stops lets nobody wait for what it will never publish: its successor could not
// begin before.
func TestWhoWaitsIsAnsweredWhenTheProcessEnds(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		s.chunk()
		calls := []*call{s.at(n, -1), s.at(n, 1), s.ask(s.hint())}
		for _, c := range calls {
			c.waits()
		}
		s.o.Dismiss()
		for _, c := range append(calls, s.at(n+1, 0)) {
			a := c.is(503)
			if c.took != 0 {
				t.Errorf("after %v", c.took)
			}
			s.is("when to come back", a.header.Get("Retry-After"), "1")
		}
		s.at(n, 0).is(200)
		s.nobodyWaits()
	})
}
