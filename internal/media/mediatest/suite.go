// Package mediatest is the conformance suite of a [media.Source].
package mediatest

import (
	"bytes"
	"net/http"
	"slices"
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/transport/web"
)

// Source holds a source that has published media, and does not change meanwhile, to what outputs rely on. whole has its
// files: it is src itself, unless that is a span of it. Source returns the segments of each track, with exact times.
func Source(t *testing.T, src, whole media.Source) map[string][]media.Segment {
	t.Helper()
	p, caching, err := src.Describe(t.Context())
	if err != nil || len(p.Variants) == 0 || caching.Life.All == "" {
		t.Fatalf("Describe: %+v, %+v, %v", p, caching, err)
	}
	for _, v := range p.Variants {
		for kind, group := range map[string]string{media.Audio: v.Audio, media.Subtitles: v.Subtitles} {
			if group != "" && !slices.ContainsFunc(p.Alternatives, func(a media.Alternative) bool { return a.Kind == kind && a.Group == group }) {
				t.Errorf("variant %s names the group %s, which has no %s", v.Track, group, kind)
			}
		}
	}
	if _, _, err := src.List(t.Context(), "no-such-track", media.Query{}); web.StatusOf(err) != http.StatusNotFound {
		t.Errorf("List of an unknown track: %v, want 404", err)
	}
	all, sel := map[string][]media.Segment{}, media.Selection{Source: src, Whole: whole, Times: &media.Times{}}
	for _, sel.Track = range p.Tracks() {
		all[sel.Track] = track(t, sel)
		if _, err := whole.Open(t.Context(), sel.Track, "x-1.ts"); web.StatusOf(err) != http.StatusNotFound {
			t.Errorf("Open of an unknown file of %s: %v, want 404", sel.Track, err)
		}
	}
	return all
}

func track(t *testing.T, sel media.Selection) []media.Segment {
	t.Helper()
	l, caching, err := sel.List(t.Context(), sel.Track, media.Query{})
	if err != nil {
		t.Fatalf("List %s: %v", sel.Track, err)
	}
	list := slices.Collect(l.Segments.All())
	if len(list) == 0 || len(list) != l.Segments.Len() || l.Track != sel.Track || caching.Life.All == "" {
		t.Fatalf("List %s: %d segments in %+v, %+v", sel.Track, len(list), l, caching)
	}
	if _, _, err := sel.List(t.Context(), sel.Track, media.Query{Wait: true, Position: media.Position{Number: list[0].Number, Part: -1}}); err != nil {
		t.Errorf("List %s, waiting for a listed segment: %v", sel.Track, err)
	}
	for i := range list {
		s := &list[i]
		*s = segment(t, sel, *s)
		if s.Duration <= 0 || s.Duration.Round(time.Second) > l.Target {
			t.Errorf("%s/%s lasts %v, and the target duration is %v", sel.Track, s.Name(), s.Duration, l.Target)
		}
		if i == 0 || s.StartsPeriod(&list[i-1]) {
			continue
		}
		before := &list[i-1]
		if !s.Date.IsZero() && s.Date.Sub(before.End()).Abs() > 2*time.Millisecond {
			t.Errorf("%s/%s is dated %v, and the segment before it ends at %v", sel.Track, s.Name(), s.Date, before.End())
		}
		if off := s.Start - before.Start - before.Ticks; s.Timescale != 0 && s.Timescale == before.Timescale && max(off, -off) > int64(s.Timescale)/10 {
			t.Errorf("%s/%s starts %d ticks from the end of the segment before it, in one period", sel.Track, s.Name(), off)
		}
	}
	if l.Live != nil {
		for i, parts := range l.Live.Parts {
			joinParts(t, sel, &list[len(list)-len(l.Live.Parts)+i], parts)
		}
	}
	return list
}

// segment checks that a segment opens unless it is a gap, and that its bytes have the times that the source states.
func segment(t *testing.T, sel media.Selection, s media.Segment) media.Segment {
	t.Helper()
	f, err := sel.Whole.Open(t.Context(), sel.Track, s.Name())
	if err != nil {
		if !s.Gap || web.StatusOf(err) != http.StatusNotFound {
			t.Errorf("Open %s/%s: %v", sel.Track, s.Name(), err)
		}
		return s
	}
	if s.Gap || f.Body.Len() <= 0 || f.Left <= 0 || f.Header.Get("Content-Type") == "" || f.Header.Get("ETag") == "" || s.Epoch != "" && f.Segment.Name() != s.Name() {
		t.Errorf("Open of %+v: %+v", s, f)
	}
	f.Body.Close()
	unstated := s
	unstated.Timescale, unstated.Start, unstated.Ticks = 0, 0, 0
	read, err := sel.Exact(t.Context(), sel.Track, unstated)
	if err != nil || s.Timescale != 0 && read != s || s.Init != nil && !s.Tags.FullyEncrypted() && read.Timescale == 0 {
		t.Errorf("%s lists %+v, and its bytes say %+v, %v", sel.Track, s, read, err)
	}
	sel.Whole = nil // the times are kept
	if again, err := sel.Exact(t.Context(), sel.Track, unstated); again != read {
		t.Errorf("%s/%s had the times %+v, and has %+v, %v", sel.Track, s.Name(), read, again, err)
	}
	return read
}

// joinParts checks that the parts of a segment are its bytes.
func joinParts(t *testing.T, sel media.Selection, s *media.Segment, parts []media.Part) {
	t.Helper()
	read := func(name string) []byte {
		p, err := media.Read(t.Context(), sel.Whole, sel.Track, media.Location{Name: name})
		if err != nil {
			t.Errorf("Read %s/%s: %v", sel.Track, name, err)
		}
		return p
	}
	var joined []byte
	for _, p := range parts {
		joined = append(joined, read(p.Name)...)
	}
	if len(parts) > 0 && !bytes.Equal(joined, read(s.Name())) {
		t.Errorf("the parts of %s/%s are not its bytes", sel.Track, s.Name())
	}
}
