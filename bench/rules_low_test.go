package bench

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weir/playlist"
)

// lowLive is live by parts of half a second: four of each of the last three segments, and open
// ones of the segment behind them.
func lowLive(first, disc uint64, word string, open int) *playlist.Media {
	m := live(first, disc, word)
	m.PartTarget = 500 * time.Millisecond
	m.Control = &playlist.Control{CanBlockReload: true, CanSkipUntil: 12 * time.Second, HoldBack: 6 * time.Second, PartHoldBack: 1500 * time.Millisecond}
	name := func(i uint64, part int) string { return fmt.Sprintf("%d.p%d", i, part) }
	parts := func(i uint64, n int) (list []playlist.Part) {
		for part := range n {
			list = append(list, playlist.Part{URI: name(i, part), Duration: 500 * time.Millisecond, Independent: part == 0})
		}
		return list
	}
	n := len(m.Segments)
	for i := max(0, n-3); i < n; i++ {
		m.Segments[i].Parts = parts(first+uint64(i), 4)
	}
	if open > 0 {
		m.Partial = &playlist.Segment{ProgramDateTime: m.Segments[n-1].ProgramDateTime.Add(2 * time.Second), Parts: parts(m.Next(), open)}
	}
	m.Hints = []playlist.Hint{{URI: name(m.Next(), open), Length: -1}}
	m.Reports = []playlist.Report{{URI: "../lo/index.m3u8", LastMSN: m.Next(), LastPart: int64(open)}}
	return m
}

// What a low-latency stream may do breaks no rule: also a hint that is withdrawn since the
// segment ended, a short last part, and an end.
func TestTheRulesLetALowLatencyStreamPass(t *testing.T) {
	r := Rulebook{Strict: true, Fetch: func(string) error { return nil }}
	short := func(m *playlist.Media) { // the segment ends with its second part, before the one hinted at
		s := &m.Segments[len(m.Segments)-1]
		s.Parts, s.Duration = s.Parts[:2], 800*time.Millisecond
		s.Parts[1].Duration = 300 * time.Millisecond
	}
	shortOpen := func(m *playlist.Media) { m.Partial.Parts[1].Duration = 300 * time.Millisecond }
	end := func(m *playlist.Media) {
		short(m)
		m.EndList, m.Hints = true, nil
		for i := range m.Segments {
			m.Segments[i].Parts = nil
		}
	}
	for i, m := range []*playlist.Media{
		live(10, 0, "ab"), lowLive(10, 0, "abc", 0), lowLive(10, 0, "abc", 1), lowLive(10, 0, "abc", 3), lowLive(10, 0, "abcd", 0), lowLive(10, 0, "abcde", 2),
		lowLive(10, 0, "abcdef|g", 1), lowLive(11, 0, "bcdef|gh", 0), edit(lowLive(11, 0, "bcdef|gh", 2), shortOpen), edit(lowLive(11, 0, "bcdef|ghi", 0), short), edit(lowLive(11, 0, "bcdef|ghi", 0), end),
	} {
		if broken := r.Check(m); len(broken) > 0 {
			t.Errorf("version %d: %v", i, broken)
		}
	}
}

// Each lie of a low-latency stream is seen, and by the rule that it breaks.
func TestTheRulesCatchEachLieOfALowLatencyStream(t *testing.T) {
	f := func(rule string, versions ...*playlist.Media) {
		t.Helper()
		r := Rulebook{Strict: true}
		if rule == "P12" {
			r.Fetch = func(uri string) error {
				if strings.Contains(uri, ".p") {
					return errors.New("404")
				}
				return nil
			}
		}
		var broken []string
		for _, m := range versions {
			broken = append(broken, r.Check(m)...)
		}
		if !slices.ContainsFunc(broken, func(s string) bool { return strings.Contains(s, rule+":") }) {
			t.Errorf("%s was not seen to be broken: %q", rule, broken)
		}
	}
	f("LL-01", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.PartTarget = 0 }))
	f("LL-01", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.Control = nil }))
	f("LL-01", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.Control.PartHoldBack = 1400 * time.Millisecond }))
	f("LL-01", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.Control.HoldBack = 5 * time.Second }))
	f("LL-01", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.Control.CanSkipUntil = 11 * time.Second }))
	f("LL-01", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.Control.CanSkipUntil, m.Control.CanSkipDateRanges = 0, true }))
	f("LL-01", lowLive(1, 0, "abc", 1), edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.PartTarget = 501 * time.Millisecond }))
	length := func(i int, d time.Duration) func(m *playlist.Media) {
		return func(m *playlist.Media) { m.Partial.Parts[i].Duration = d }
	}
	f("LL-02", edit(lowLive(1, 0, "abc", 3), length(2, 501*time.Millisecond)))
	f("LL-02", edit(lowLive(1, 0, "abc", 3), length(1, 424*time.Millisecond)))
	f("LL-02", edit(lowLive(1, 0, "abc", 2), length(1, 424*time.Millisecond)), edit(lowLive(1, 0, "abc", 3), length(1, 424*time.Millisecond)))
	f("LL-03", lowLive(1, 0, "abc", 3), lowLive(1, 0, "abc", 2))
	f("LL-03", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abc", 2), func(m *playlist.Media) { m.Partial.Parts[0].URI = "x" }))
	f("LL-03", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abc", 2), length(1, 499*time.Millisecond)))
	f("LL-03", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abc", 2), func(m *playlist.Media) { m.Partial.Parts[1].Independent = true }))
	f("LL-03", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abcd", 0), func(m *playlist.Media) { m.Segments[3].Parts = m.Segments[3].Parts[:3] }))
	f("LL-03", edit(lowLive(1, 0, "abcd", 0), func(m *playlist.Media) { m.Segments[3].Parts = m.Segments[3].Parts[:3] }), lowLive(1, 0, "abcd", 0))
	all := func(m *playlist.Media) {
		for i := range m.Segments {
			n := m.MediaSequence + uint64(i)
			m.Segments[i].Parts = []playlist.Part{{URI: fmt.Sprintf("%d.p", n), Duration: 2 * time.Second}}
		}
	}
	f("LL-04", edit(lowLive(1, 0, "abcdefg", 0), all))
	f("LL-04", lowLive(1, 0, "abc", 0), edit(lowLive(1, 0, "abc", 0), func(m *playlist.Media) { m.Segments[1].Parts = nil }))
	f("LL-04", lowLive(1, 0, "abc", 0), edit(lowLive(1, 0, "abc", 0), func(m *playlist.Media) { m.Segments[1].Parts = nil }), lowLive(1, 0, "abc", 0))
	f("LL-07", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.Hints = nil }))
	f("LL-07", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.Hints = append(m.Hints, m.Hints[0]) }))
	f("LL-07", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) { m.Hints[0].URI = "x" }), lowLive(1, 0, "abc", 2))
	f("LL-07", edit(lowLive(1, 0, "abc", 0), func(m *playlist.Media) { m.Hints[0].URI = "x" }), lowLive(1, 0, "abc", 1))
	f("LL-07", edit(lowLive(1, 0, "abc", 3), func(m *playlist.Media) { m.Hints[0].URI = "x" }), lowLive(1, 0, "abcd", 0))
	f("LL-07", edit(lowLive(1, 0, "abc", 2), func(m *playlist.Media) { m.Hints[0].URI = m.Partial.Parts[1].URI }))
	f("LL-27", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abc", 0), func(m *playlist.Media) { m.Partial = nil }))
	f("LL-27", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abc", 3), func(m *playlist.Media) { m.Reports[0].LastPart = 1 }))
	f("LL-27", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abc", 3), func(m *playlist.Media) { m.Reports[0].LastMSN-- }))
	f("LL-27", edit(lowLive(1, 0, "abc", 2), func(m *playlist.Media) { m.Reports = append(m.Reports, m.Reports[0]) }))
	f("LL-27", edit(lowLive(1, 0, "abc", 2), func(m *playlist.Media) { m.Reports[0].URI = "/live/lo/index.m3u8" }))
	f("LL-28", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abc", 3), func(m *playlist.Media) { m.Partial.Discontinuity = true }))
	f("LL-28", lowLive(1, 0, "abc", 2), edit(lowLive(1, 0, "abcd", 0), func(m *playlist.Media) { m.Segments[3].Map = &playlist.Map{URI: "j"} }))
	f("LL-29", edit(lowLive(1, 0, "abc", 0), func(m *playlist.Media) { m.EndList, m.Hints = true, nil }))
	f("LL-29", edit(live(1, 0, "abc"), func(m *playlist.Media) { m.EndList, m.Hints = true, []playlist.Hint{{URI: "x"}} }))
	f("P12", lowLive(1, 0, "abc", 1))
	f("P20", edit(lowLive(1, 0, "abc", 1), func(m *playlist.Media) {
		m.Partial.ProgramDateTime = m.Partial.ProgramDateTime.Add(time.Second)
	}))
}

// What a player reads is text: a date behind a part, and updates that leave out too much, are
// seen there.
func TestTheRulesReadWhatPlayersRead(t *testing.T) {
	word := "abcdefghijklmnop"
	f := func(rule string, texts ...[]byte) {
		t.Helper()
		var r Rulebook
		var broken []string
		for _, text := range texts {
			_, b, err := r.Read(text)
			if err != nil && len(b) == 0 {
				t.Fatal(err)
			}
			broken = append(broken, b...)
		}
		if rule == "" && len(broken) > 0 || rule != "" && !slices.ContainsFunc(broken, func(s string) bool { return strings.HasPrefix(s, rule+":") }) {
			t.Errorf("%q were broken, want %q", broken, rule)
		}
	}
	update := func(m *playlist.Media, until time.Duration) []byte {
		u, _ := m.Delta(until, false, nil, nil)
		return u.Append(nil)
	}
	whole := lowLive(1, 0, word[:12], 2)
	next := lowLive(1, 0, word[:12], 3)
	f("", whole.Append(nil), update(next, 12*time.Second))
	f("LL-22", update(next, 12*time.Second))
	f("LL-22", whole.Append(nil), []byte(strings.Replace(string(update(next, 12*time.Second)), "VERSION:9", "VERSION:6", 1)))
	f("LL-23", whole.Append(nil), update(next, 8*time.Second))
	f("LL-24", whole.Append(nil), update(edit(lowLive(1, 0, word[:12], 3), func(m *playlist.Media) { m.Control.CanSkipUntil = 0 }), 12*time.Second))
	text := string(whole.Append(nil))
	at := strings.LastIndex(text, "#EXT-X-PROGRAM-DATE-TIME")
	date, rest, _ := strings.Cut(text[at:], "\n")
	f("LL-28", []byte(text[:at]+strings.Replace(rest, "#EXT-X-PRELOAD", date+"\n#EXT-X-PRELOAD", 1)))
}
