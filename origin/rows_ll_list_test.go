package origin

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/bench"
	"weir/playlist"
)

// Rows LL-22 to LL-33: what playlists leave out, and what they tell of each other.

// update fetches hi's playlist in a form, and parses it.
func (s *low) update(form string) (*playlist.Media, answer) {
	s.Helper()
	a := s.get(hiPath + "?_HLS_skip=" + form)
	m, err := playlist.ParseUpdate([]byte(a.body))
	if a.status != 200 || err != nil {
		s.Fatalf("%d %v: %s", a.status, err, a.body)
	}
	return m, a
}

func TestLL22ADeltaAndTheListBeforeAreTheList(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.segments(8)
		before, _ := s.playlist("")
		s.segments(1)
		s.open(5)
		s.chunk()
		renderings := s.metric("weir_origin_renderings_total")
		for range 3 {
			full, a := s.playlist("")
			for _, form := range []string{"YES", "v2"} {
				m, d := s.update(form)
				if n := strings.Count(d.body, "#EXT-X-SKIP:"); n != 1 {
					t.Fatalf("%s: %d EXT-X-SKIP\n%s", form, n, d.body)
				}
				if int(m.Skip.Segments)+len(m.Segments) != len(full.Segments) || m.MediaSequence != full.MediaSequence || m.DiscontinuitySequence != full.DiscontinuitySequence {
					t.Errorf("%s:\n%s", form, d.body)
				}
				if least := map[string]int{"YES": 9, "v2": 10}[form]; m.Version < least {
					t.Errorf("%s: version %d", form, m.Version)
				}
				whole, err := playlist.Merge(before, m)
				if err != nil {
					t.Fatal(err)
				}
				whole.Version = full.Version
				s.is(form, string(whole.Append(nil)), a.body)
				if len(d.body) >= len(a.body) {
					t.Errorf("%s: %d bytes for %d", form, len(d.body), len(a.body))
				}
				s.is("gzip", unzip(t, s.get(hiPath+"?_HLS_skip="+form, "Accept-Encoding", "gzip").body), d.body)
			}
		}
		if n := s.metric("weir_origin_renderings_total") - renderings; n != 3 { // three forms, whoever asks
			t.Errorf("%v renderings", n)
		}
	})
}

// A player that asks for changes alone all the time sees what one sees who never does.
func TestLL22DeltasAddUp(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		hi, _ := s.watched(func() { s.segments(12) }, "YES", "v2", "v2", "YES")
		skips := 0
		for _, v := range hi.seen {
			if strings.Contains(v.text, "#EXT-X-SKIP") {
				skips++
			}
		}
		if skips < 20 {
			t.Errorf("%d deltas of %d versions", skips, len(hi.seen))
		}
	})
}

func TestLL23NothingYoungIsSkipped(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		for range 14 {
			s.segments(1)
			m, a := s.update("YES")
			kept := time.Duration(0)
			for _, seg := range m.Segments {
				kept += seg.Duration
			}
			if m.Skip != nil && kept < 12*time.Second {
				t.Errorf("%v are kept:\n%s", kept, a.body)
			}
			if full, _ := s.playlist(""); m.Skip == nil && len(full.Segments) > 8 {
				t.Errorf("nothing is skipped of %d segments", len(full.Segments))
			}
		}
	})
}

func TestLL24WhatCannotBeSkippedIsTold(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		_, full := s.playlist("")
		renderings := s.metric("weir_origin_renderings_total")
		for _, form := range []string{"YES", "v2"} { // too little to leave out
			_, a := s.update(form)
			s.is(form, a.body, full.body)
			s.is(form, a.header.Get("ETag"), full.header.Get("ETag"))
		}
		if n := s.metric("weir_origin_renderings_total") - renderings; n != 0 {
			t.Errorf("%v renderings of the same", n)
		}
		s.segments(10)
		pictures := s.get("/live/c/hi/iframes.m3u8").body
		if strings.Contains(pictures, "SERVER-CONTROL") || strings.Contains(pictures, "EXT-X-PART") || strings.Contains(pictures, "REPORT") {
			t.Error(pictures)
		}
		s.is("pictures", s.get("/live/c/hi/iframes.m3u8?_HLS_skip=YES").body, pictures)
		if err := s.o.End("c"); err != nil {
			t.Fatal(err)
		}
		_, full = s.playlist("")
		_, a := s.update("YES")
		s.is("after the end", a.body, full.body)
	})
}

func TestLL25OldDateRangesAreSkippedAndLostOnesNamed(t *testing.T) {
	onLow(t, Options{Defaults: Channel{Window: 20 * time.Second}}, func(s *low) {
		s.segments(4)
		add := func(id string, from, lasts time.Duration) {
			t.Helper()
			d := playlist.DateRange{ID: id, Start: time.Now().Add(from).UTC(), Duration: &lasts}
			if _, _, err := s.o.AddDateRange("c", d); err != nil {
				t.Fatal(err)
			}
		}
		add("short", -4*time.Second, time.Second) // leaves the window after about 20 s
		add("old", 0, time.Hour)
		s.segments(4)
		add("young", 0, time.Hour)
		_, a := s.update("v2")
		_, skipped := s.update("YES")
		for _, id := range []string{"short", "old", "young"} { // 8 s old at most
			if !strings.Contains(a.body, `ID="`+id+`"`) || !strings.Contains(skipped.body, `ID="`+id+`"`) {
				t.Errorf("%s is skipped:\n%s", id, a.body)
			}
		}
		if !strings.Contains(a.body, `RECENTLY-REMOVED-DATERANGES=""`) || strings.Contains(skipped.body, "RECENTLY-REMOVED") {
			t.Errorf("%s\n%s", a.body, skipped.body)
		}
		s.segments(4)
		_, a = s.update("v2")
		if strings.Contains(a.body, `ID="old"`) || !strings.Contains(a.body, `ID="young"`) {
			t.Errorf("16 s and 8 s after they were added:\n%s", a.body)
		}
		if _, full := s.playlist(""); !strings.Contains(full.body, `ID="old"`) || strings.Contains(full.body, "RECENTLY-REMOVED") {
			t.Error(full.body)
		}
		if d := (playlist.DateRange{ID: "old", X: []playlist.Attribute{{Name: "X-A", Value: "1"}}}); true { // something is added to it
			if _, _, err := s.o.AddDateRange("c", d); err != nil {
				t.Fatal(err)
			}
		}
		_, a = s.update("v2")
		if !strings.Contains(a.body, `ID="old"`) {
			t.Errorf("what changed is skipped:\n%s", a.body)
		}
		var gone time.Time
		for range 20 {
			s.segments(1)
			m, a := s.update("v2")
			_, full := s.playlist("")
			there, told := strings.Contains(full.body, `ID="short"`), slices.Contains(m.Skip.Removed, "short")
			if !there && gone.IsZero() {
				gone = time.Now()
			}
			if want := !there && time.Since(gone) <= 12*time.Second; told != want {
				t.Errorf("%v after it went: told %v\n%s", time.Since(gone), told, a.body)
			}
		}
		if gone.IsZero() {
			t.Error("it never went")
		}
	})
}

func TestLL26WaitingAndSkippingGoTogether(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.segments(10)
		n := s.nextSegment()
		s.open(5)
		c := s.at(n, 1, "&_HLS_skip=YES")
		s.chunk()
		c.waits()
		s.chunk()
		a := c.is(200)
		m, err := playlist.ParseUpdate([]byte(a.body))
		if err != nil || m.Skip == nil || m.Partial == nil || len(m.Partial.Parts) != 2 {
			t.Errorf("%v: %s", err, a.body)
		}
	})
}

func TestLL27PlaylistsTellWhereAllOthersAre(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		check := func() {
			t.Helper()
			for _, pair := range [][2]string{{"hi", "lo"}, {"lo", "hi"}} {
				reports := lines(s.get("/live/c/"+pair[0]+"/index.m3u8").body, "#EXT-X-RENDITION-REPORT")
				m, err := playlist.ParseMedia([]byte(s.get("/live/c/" + pair[1] + "/index.m3u8").body))
				if err != nil {
					t.Fatal(err)
				}
				msn, part, _ := m.Last()
				want := fmt.Sprintf(`#EXT-X-RENDITION-REPORT:URI="../%s/index.m3u8",LAST-MSN=%d,LAST-PART=%d`, pair[1], msn, part)
				if len(reports) != 1 || reports[0] != want {
					t.Errorf("%q, want %q", reports, want)
				}
			}
		}
		s.segments(1)
		s.open(5)
		check()
		for range 5 {
			s.chunk()
			check()
		}
		s.end()
		check()
	})
}

func TestLL28WhatPartsNeedStandsBeforeThem(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		hi, _ := s.watched(func() {
			s.segments(3)
			s.hi.at += time.Hour // another timeline
			s.lo.at += time.Hour
			s.segments(2)
		})
		seen := false
		for _, v := range hi.seen {
			dated, whole := false, true
			for line := range strings.Lines(v.text) {
				switch {
				case strings.HasPrefix(line, "#EXT-X-PROGRAM-DATE-TIME"):
					dated = true
					if !whole {
						t.Errorf("a date among parts:\n%s", v.text)
					}
				case strings.HasPrefix(line, "#EXT-X-DISCONTINUITY\n"), strings.HasPrefix(line, "#EXT-X-MAP"):
					seen = seen || strings.HasPrefix(line, "#EXT-X-DISCONTINUITY")
					if !whole {
						t.Errorf("%s among parts:\n%s", line, v.text)
					}
				case strings.HasPrefix(line, "#EXT-X-PART:"):
					whole = false
					if !dated {
						t.Errorf("a part without a date:\n%s", v.text)
					}
				case !strings.HasPrefix(line, "#"):
					dated, whole = false, true
				}
			}
		}
		if !seen {
			t.Error("there was no discontinuity")
		}
	})
}

func TestLL29TheEndHasNoPartsAndNoHint(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.segments(1)
		s.open(5)
		s.chunk()
		if err := s.o.End("c"); err != nil {
			t.Fatal(err)
		}
		_, a := s.playlist("")
		for _, tag := range []string{"#EXT-X-PART", "PRELOAD-HINT", "SERVER-CONTROL", "RENDITION-REPORT"} {
			if strings.Contains(a.body, tag) {
				t.Errorf("%s:\n%s", tag, a.body)
			}
		}
		if !strings.HasSuffix(a.body, "#EXT-X-ENDLIST\n") {
			t.Error(a.body)
		}
	})
}

func TestLL30PartsWithKeyFramesAreIndependent(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.segments(1)
		m, a := s.playlist("")
		n := 0
		for _, seg := range m.Segments {
			for _, p := range seg.Parts { // each chunk is a group of pictures
				n++
				if !p.Independent {
					t.Errorf("%s", a.body)
				}
			}
		}
		if n == 0 || !m.IndependentSegments {
			t.Error(a.body)
		}
	})
}

func TestLL31RenditionsAreInStep(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		hi, lo := s.watched(func() { s.segments(6) })
		edge := func(v sight) time.Time {
			m := v.Media
			last := m.Segments[len(m.Segments)-1]
			end := last.ProgramDateTime.Add(last.Duration)
			for _, p := range orNone(m.Partial).Parts {
				end = end.Add(p.Duration)
			}
			return end
		}
		// Whenever either changes, it is held against what the other showed last.
		compared, other := 0, 0
		for _, v := range hi.seen {
			for other < len(lo.seen) && !lo.seen[other].at.After(v.at) {
				other++
			}
			if other == 0 {
				continue
			}
			compared++
			if d := edge(v).Sub(edge(lo.seen[other-1])).Abs(); d > s.part {
				t.Errorf("%v apart", d)
			}
		}
		if compared < 25 {
			t.Errorf("%d of %d versions were compared", compared, len(hi.seen))
		}
	})
}

func TestLL32Lifetimes(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		n := s.nextSegment()
		s.open(5)
		c := s.at(n, 0)
		s.chunk()
		f := func(what string, a answer, want string) {
			t.Helper()
			s.is(what, a.header.Get("Cache-Control"), want)
		}
		f("a blocked one", c.is(200), "max-age=12, stale-if-error=60")
		f("one that is there", s.at(n, 0).is(200), "max-age=12, stale-if-error=60")
		_, plain := s.playlist("")
		f("a plain one", plain, "max-age=1, stale-if-error=60")
		f("with a skip alone", s.get(hiPath+"?_HLS_skip=YES"), "max-age=1, stale-if-error=60")
		part := strings.Replace(s.hint(), ".p1.", ".p0.", 1)
		f("a part", s.get(part), "max-age=90, immutable")
		f("no part as yet", s.get(strings.Replace(part, ".p0.", ".p9.", 1)), "no-store")
		f("no part", s.get(strings.Replace(part, fmt.Sprintf("-%d.p0.", n), fmt.Sprintf("-%d.p9.", n-1), 1)), "max-age=1")
		f("a part that nobody knows of", s.get(strings.Replace(part, fmt.Sprintf("-%d.p0.", n), fmt.Sprintf("-%d.p0.", n+9), 1)), "max-age=1")
		f("what is refused", s.at(n+9, -1).is(400), "no-store")
	})
	onLow(t, Options{Defaults: Channel{Window: time.Second, Retention: time.Second}}, func(s *low) {
		s.open(5)
		s.chunk()
		part := strings.Replace(s.hint(), ".p1.", ".p0.", 1)
		a := s.get(part)
		s.is("a part that nobody keeps long", a.header.Get("Cache-Control"), "max-age=12, immutable")
	})
}

func TestLL33AnswersSayHowUrgentTheyAre(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		sound := s.lane("a", "sound")
		sound.segment(5)
		s.segments(1)
		sound.segment(5)
		s.segments(1)
		f := func(path, want string) {
			t.Helper()
			a := s.get(path)
			s.is(path, a.header.Get("Priority"), want)
		}
		for _, name := range []string{"hi", "lo", "a"} {
			list := s.get("/live/c/" + name + "/index.m3u8")
			s.is(name, list.header.Get("Priority"), "u=1")
			m, err := playlist.ParseMedia([]byte(list.body))
			if err != nil {
				t.Fatal(err)
			}
			want := map[string]string{"hi": "u=4", "lo": "u=3", "a": "u=2"}[name]
			last := m.Segments[len(m.Segments)-1]
			f("/live/c/"+name+"/"+last.URI, want)
			f("/live/c/"+name+"/"+last.Map.URI, want)
			if len(last.Parts) > 0 {
				f("/live/c/"+name+"/"+last.Parts[0].URI, want)
			}
		}
		f("/live/c/index.m3u8", "u=1")
	})
}

// An operator sees at one glance how far behind the clock viewers are.
func TestStreamsTellOfParts(t *testing.T) {
	onLow(t, Options{}, func(s *low) {
		s.open(5)
		s.chunk()
		s.chunk()
		time.Sleep(100 * time.Millisecond)
		x, err := s.o.Stream("c")
		if err != nil || x.PartTarget != s.part {
			t.Errorf("%v %v", err, x.PartTarget)
		}
		for _, r := range x.Renditions {
			if r.Parts != 2 || time.Since(r.Ends) != 100*time.Millisecond {
				t.Errorf("%d parts, up to %v ago", r.Parts, time.Since(r.Ends))
			}
		}
		s.hi.abort()
		s.lo.abort()
		s.segments(1)
		for _, r := range s.o.Streams()[0].Renditions {
			if r.Parts != 0 || time.Since(r.Ends).Abs() > s.part {
				t.Errorf("%d parts, up to %v ago", r.Parts, time.Since(r.Ends))
			}
		}
	})
}

// "If the next Partial Segment has a different Media Initialization Section", players are told
// of it before that part is there.
func TestLL07ANewInitSegmentIsHintedAt(t *testing.T) {
	onLow(t, Options{Defaults: Channel{PartTarget: 2 * bench.Unit}}, func(s *low) {
		s.segments(1)
		s.hi.source = s.lo.source // another picture size
		s.put("hi/init.mp4", string(s.lo.source.Init()))
		s.open(5)
		hints := func() []string {
			_, a := s.playlist("")
			return lines(a.body, "#EXT-X-PRELOAD-HINT:TYPE=MAP")
		}
		if got := hints(); len(got) != 0 {
			t.Errorf("nothing has come: %q", got)
		}
		s.chunk() // half a part
		got := hints()
		if len(got) != 1 {
			_, a := s.playlist("")
			t.Fatalf("hints %q:\n%s", got, a.body)
		}
		uri := attribute(got[0], "URI")
		if a := s.get("/live/c/hi/" + uri); a.status != 200 || a.body != string(s.lo.source.Init()) {
			t.Errorf("%d", a.status)
		}
		s.ask(s.hint()).waits()
		s.chunk()
		if got := hints(); len(got) != 0 {
			t.Errorf("it is listed: %q", got)
		}
		if _, a := s.playlist(""); !strings.Contains(a.body, `EXT-X-MAP:URI="`+uri+`"`) {
			t.Error(a.body)
		}
	})
}
