package origin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// The rows of the test matrix for low latency (LL-01 and on) that are the origin's, one test
// each. Real fragmented MP4 comes chunk by chunk; players see what viewers see, every version
// of it, and hold it to the rules.

func TestLL01WhatIsPromisedIsEnough(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		hi, lo := s.watched(func() { s.segments(4) })
		for _, p := range []*player{hi, lo} {
			for _, v := range p.seen {
				s.is("control", strings.Join(lines(v.text, "#EXT-X-SERVER-CONTROL"), "|"),
					"#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,CAN-SKIP-UNTIL=12.000,CAN-SKIP-DATERANGES=YES,HOLD-BACK=6.000,PART-HOLD-BACK=1.200")
				s.is("part inf", strings.Join(lines(v.text, "#EXT-X-PART-INF"), "|"), "#EXT-X-PART-INF:PART-TARGET=0.400")
			}
		}
		if len(hi.seen) < 20 {
			t.Errorf("%d versions", len(hi.seen))
		}
	})
}

// A channel that comes in whole segments promises what it can keep. What has ended, pictures
// and the past promise nothing.
func TestLL01WithoutChunksOnlyBlockingReload(t *testing.T) {
	underClock(t, Options{}, func(r *rig) {
		r.put("x0.ts", "0")
		r.put("index.m3u8", list(0, "x0.ts"))
		a := r.get("/live/c/main/index.m3u8").body
		r.is("control", strings.Join(lines(a, "#EXT-X-SERVER-CONTROL"), "|"), "#EXT-X-SERVER-CONTROL:CAN-BLOCK-RELOAD=YES,CAN-SKIP-UNTIL=12.000,CAN-SKIP-DATERANGES=YES,HOLD-BACK=6.000")
		if strings.Contains(a, "EXT-X-PART") || strings.Contains(a, "PRELOAD") {
			t.Error(a)
		}
	})
}

func TestLL02PartsAreNearlyAsLongAsTheyMayBe(t *testing.T) {
	f := func(target time.Duration, least int) { // of one chunk, two, and three
		t.Helper()
		onLow(t, Options{Defaults: Channel{PartTarget: target}}, func(s *low) {
			hi, _ := s.watched(func() { s.segments(20) })
			parts := 0
			for _, v := range hi.seen {
				for _, seg := range append(slices.Clone(v.Segments), *orNone(v.Partial)) {
					for i, p := range seg.Parts {
						parts++
						if p.Duration > v.PartTarget || p.Duration*100 < v.PartTarget*85 && i < len(seg.Parts)-1 {
							t.Errorf("a part of %v, PART-TARGET %v", p.Duration, v.PartTarget)
						}
					}
				}
			}
			if parts < least {
				t.Errorf("%d parts", parts)
			}
		})
	}
	f(0, 1000)
	f(2*bench.Unit, 400)
	f(3*bench.Unit, 200)
}

func orNone(p *playlist.Segment) *playlist.Segment {
	if p == nil {
		return &playlist.Segment{}
	}
	return p
}

func TestLL03PartsAreTheirSegment(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		got := map[string]string{} // by segment, part by part as they came
		for range 3 {
			s.open(5)
			for range 5 {
				s.chunk()
				m, _ := s.playlist("")
				last := m.Partial.Parts[len(m.Partial.Parts)-1].URI
				id, _ := live.ParsePart(last)
				got[id.Segment] += s.get("/live/c/hi/" + last).body
			}
			s.end()
		}
		m, _ := s.playlist("")
		n := 0
		for i, seg := range m.Segments {
			whole := s.get("/live/c/hi/" + seg.URI).body
			parts := ""
			for _, p := range seg.Parts {
				a := s.get("/live/c/hi/" + p.URI)
				s.is("tag", a.header.Get("ETag"), `"`+p.URI+`"`)
				s.is("type", a.header.Get("Content-Type"), "video/iso.segment")
				parts += a.body
			}
			if len(seg.Parts) > 0 && parts != whole {
				t.Errorf("segment %d: the %d bytes of its parts are not its %d", i, len(parts), len(whole))
			}
			if said, ok := got[seg.URI]; ok {
				n++
				if said != whole {
					t.Errorf("segment %d: what its parts were at first is not what it is", i)
				}
			}
			if whole != string(s.hi.bodies[i]) {
				t.Errorf("segment %d is not what was pushed", i)
			}
		}
		if n != 3 {
			t.Errorf("%d segments were seen by parts", n)
		}
	})
}

func TestLL04PartsAreListedNearTheEnd(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		hi, _ := s.watched(func() { s.segments(8) })
		gone := 0
		for _, v := range hi.seen {
			behind := time.Duration(0)
			for _, p := range orNone(v.Partial).Parts {
				behind += p.Duration
			}
			for i := len(v.Segments) - 1; i >= 0; i-- {
				n := len(v.Segments[i].Parts)
				first := v.MediaSequence+uint64(i) == hi.seen[0].MediaSequence // came before PART-TARGET was known
				behind += v.Segments[i].Duration
				if near := behind <= 6*time.Second; near && n == 0 && !first || !near && n > 0 {
					t.Errorf("%d parts of a segment that begins %v before the end", n, behind)
				} else if !near {
					gone++
				}
			}
		}
		if gone == 0 {
			t.Error("no parts ever left the list")
		}
	})
}

// Segments are so short that they leave the playlist hardly later than their parts, and those on
// disk memory at once. A player that was told of a part at the last moment has three target
// durations to fetch it; then it goes.
func TestLL05PartsOutliveTheirTag(t *testing.T) {
	for _, dir := range []string{"", t.TempDir()} {
		o := Options{Defaults: Channel{Window: 3 * time.Second, Retention: 3 * time.Second}}
		if dir != "" {
			o.Store = &Store{Dir: dir, KeepFree: 1}
		}
		onLow(t, o, func(s *low) {
			short := func() {
				s.open(3)
				for range 3 {
					s.chunk()
				}
				s.end()
			}
			for range 8 {
				short()
			}
			m, _ := s.playlist("")
			uri := m.Segments[len(m.Segments)-1].Parts[1].URI
			body := s.get("/live/c/hi/" + uri).body
			var since time.Time
			for range 60 {
				short()
				_, a := s.playlist("")
				if since.IsZero() && !strings.Contains(a.body, uri) {
					since = time.Now()
				}
				got := s.get("/live/c/hi/" + uri)
				switch {
				case got.status == 200 && got.body == body:
				case got.status == 404 && !since.IsZero() && time.Since(since) >= 6*time.Second:
					return
				default:
					t.Fatalf("%d, %v after the tag went", got.status, time.Since(since))
				}
			}
			t.Error("a part is kept for ever")
		})
	}
}

func TestLL06PartsComeAsOftenAsPromised(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		hi, _ := s.watched(func() { s.segments(6) })
		for i, v := range hi.seen[1:] {
			if d := v.at.Sub(hi.seen[i].at); d > v.PartTarget {
				t.Errorf("version %d came %v after the one before", i+1, d)
			}
		}
	})
}

func TestLL07TheHintIsTheNextPart(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		hi, _ := s.watched(func() { s.segments(6) })
		hinted := ""
		for i, v := range hi.seen {
			hints := lines(v.text, "#EXT-X-PRELOAD-HINT")
			if parts := lines(v.text, "#EXT-X-PART:"); len(parts) > 0 && len(hints) != 1 {
				t.Errorf("hints %q", hints)
			}
			if i > 0 && hinted != "" {
				if before := hi.seen[i-1].text; strings.Contains(before, `PART:DURATION`) && !strings.Contains(v.text, `URI="`+hinted+`"`) {
					t.Errorf("%s was hinted at, and did not come:\n%s", hinted, v.text)
				}
			}
			hinted = ""
			if len(hints) > 0 {
				hinted = attribute(hints[0], "URI")
			}
		}
	})
}

// hint is the URI that the newest playlist hints at.
func (s *low) hint() string {
	s.Helper()
	_, a := s.playlist("")
	hints := lines(a.body, "#EXT-X-PRELOAD-HINT:TYPE=PART")
	if len(hints) != 1 {
		s.Fatalf("hints %q", hints)
	}
	return "/live/c/hi/" + attribute(hints[0], "URI")
}

// All who ask for the part that is hinted at get it, whole, when it is there, and no byte of
// it before, however it arrives.
func TestLL08AHintedPartIsWaitedFor(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.open(5)
		s.chunk()
		uri := s.hint()
		calls := []*call{s.ask(uri), s.ask(uri), s.ask(uri, "Range", "bytes=0-9")}
		chunk := s.hi.chunks[0]
		for i := range chunk[:len(chunk)-1] {
			if _, err := s.hi.w.Write(chunk[i : i+1]); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(350 * time.Millisecond)
		for _, c := range calls {
			c.waits()
		}
		if n := s.metric("weir_origin_parked", "part"); n != 3 {
			t.Errorf("%v are parked", n)
		}
		s.hi.chunks[0] = chunk[len(chunk)-1:]
		s.hi.send1()
		for _, c := range calls[:2] {
			a := c.is(200)
			if a.body != string(chunk) {
				t.Errorf("%d bytes of %d", len(a.body), len(chunk))
			}
			if c.took != 350*time.Millisecond {
				t.Errorf("after %v", c.took)
			}
			s.is("held", a.header.Get("CMSD-Static"), "ht=350")
			s.is("life", a.header.Get("Cache-Control"), "max-age=89, immutable") // window and retention, less what passed
			s.is("urgency", a.header.Get("Priority"), "u=4")
		}
		if a := calls[2].is(206); a.body != string(chunk[:10]) {
			t.Errorf("a range: %q", a.body)
		}
		if status, n, h := s.head(uri); status != 200 || n != int64(len(chunk)) || h.Get("ETag") == "" {
			t.Errorf("HEAD: %d, %d bytes", status, n)
		}
		if n := s.metric("weir_origin_held_seconds", "part"); n != 3 {
			t.Errorf("%v waits were measured", n)
		}
		if n := s.metric("weir_origin_answers_total", "part", "2xx"); n < 4 {
			t.Errorf("%v answers with parts", n)
		}
	})
}

func TestLL09WhatIsNotHintedAtIsNotWaitedFor(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.open(5)
		s.chunk()
		uri := s.hint()
		f := func(path string) {
			t.Helper()
			c := s.ask(path)
			c.is(404)
			if c.took > 0 {
				t.Errorf("%s: after %v", path, c.took)
			}
		}
		f(strings.Replace(uri, ".p1.", ".p2.", 1))
		f(strings.Replace(uri, ".p1.", ".p99999.", 1))
		f(strings.Replace(uri, ".p1.", ".p01.", 1))
		f(strings.Replace(uri, "/hi/", "/hi/x", 1))
		f(strings.Replace(uri, ".m4s", ".ts", 1))
		f("/live/c/hi/" + live.PartName(dvr.SegmentName(locked(s.o.channel("c"), (*packager.Publication).Rule).Epoch, 1<<40, ".m4s"), 0))
		s.ask(uri).waits()
	})
}

// An encoder that dies within a part, or ends its segment before the one hinted at, releases
// all who wait for it at once.
func TestLL10AWithdrawnHintIsA404AtOnce(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.open(5)
		s.chunk()
		calls := []*call{s.ask(s.hint()), s.ask(s.hint())}
		s.end() // one part is all there is
		for _, c := range calls {
			c.is(404)
			if c.took > 0 {
				t.Errorf("after %v", c.took)
			}
		}

		s.open(5)
		s.chunk()
		uri := s.hint()
		c := s.ask(uri)
		if _, err := s.hi.w.Write(s.hi.chunks[0][:20]); err != nil {
			t.Fatal(err)
		}
		time.Sleep(100 * time.Millisecond)
		c.waits()
		s.hi.abort() // in the middle of a part
		time.Sleep(100 * time.Millisecond)
		c.is(404)

		uri = s.hint()
		c = s.ask(uri)
		time.Sleep(5 * time.Second) // nobody pushes
		c.waits()
		time.Sleep(time.Second)
		c.is(503)
		if c.took != 6*time.Second {
			t.Errorf("after %v", c.took)
		}

		c = s.ask(uri)
		if err := s.o.End("c"); err != nil {
			t.Fatal(err)
		}
		c.is(404)
	})
}

// One who asks for the hinted part while the channel is taken away does not wait.
func TestLL10ARemovedChannelReleasesWhoWaits(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.open(5)
		s.chunk()
		part, list := s.ask(s.hint()), s.ask(hiPath+fmt.Sprintf("?_HLS_msn=%d", s.nextSegment()))
		list.waits()
		if err := s.o.Remove("c"); err != nil {
			t.Fatal(err)
		}
		part.is(404)
		list.is(410)
	})
}

func (s *low) nextSegment() uint64 {
	m, _ := s.playlist("")
	return m.Next()
}
