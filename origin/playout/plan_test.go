package playout

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

// Every segment of a programme is in one of the channel's, which is never empty or above the target duration.
func FuzzCutsKeepTheTargetDuration(f *testing.F) {
	for seed := range uint64(300) {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 2))
		p := segmentDurationOf(time.Duration(1+r.IntN(30)) * time.Second)
		length := millis(1 + r.Int64N(60*int64(p)))
		random := func() *period {
			x, least := &period{starts: []millis{0}}, 1+r.Int64N(int64(p))
			for x.starts[len(x.files)] < length {
				x.starts = append(x.starts, x.starts[len(x.files)]+millis(least+r.Int64N(int64(p)+int64(tolerance)+1-least)))
				x.files = append(x.files, file{})
			}
			return x
		}
		tracks := []*period{random(), random()}
		film := &programme{tracks: map[string][]*track{kindVariant: {{periods: tracks[:1]}}, kindAudio: {{periods: tracks[1:]}}}}
		if film.align(p) != nil {
			return
		}
		for i := range 50 {
			x := tracks[i%2]
			a := airing{periodRef: periodRef{of: &film.outline}, start: millis(r.Int64N(1e9))}
			a.end = a.start + film.Periods[0]
			if i%4 >= 2 {
				a.joint = &setup{}
			}
			if fixed := p.at(p.from(a.start) + 1 + r.Int64N(60)); fixed < a.end {
				a.end = fixed
			}
			if fixed := p.at(p.from(a.end)); a.joint != nil && i%8 >= 4 && fixed > a.end && length >= millis(p) && !x.hasGaps(p) {
				a.rest = &airing{start: a.end, end: fixed}
			}
			end, cuts := a.shown(p, tracks[0].starts), a.cuts(p, x.starts, tracks[0].starts)
			for j := range cuts[1:] {
				length, listed := x.starts[cuts[j+1]]-x.starts[cuts[j]], millis(0)
				if j+2 == len(cuts) {
					listed = end - x.starts[cuts[j]]
				}
				if j+2 == len(cuts) && a.joint != nil { // it is trimmed
					length = listed
				}
				if length <= 0 || max(length, listed) >= millisOf(p.target())+second/2 {
					t.Fatalf("pace %d, starts %v, airing %d to %d: cuts %v", p, x.starts, a.start, a.end, cuts)
				}
			}
			if a.joint != nil && x.starts[cuts[len(cuts)-1]] < min(a.end-a.start, x.starts[len(x.files)]) {
				t.Fatalf("pace %d, starts %v, airing %d to %d: there is a hole after %v", p, x.starts, a.start, a.end, cuts)
			}
			if a.end-a.start == film.Periods[0] && x.starts[cuts[len(cuts)-1]] < x.starts[len(x.files)]-2*drift {
				t.Fatalf("pace %d, starts %v: the end is missing in %v", p, x.starts, cuts)
			}
		}
	})
}

// A programme whose time the clocks skip airs an hour later, unless another is due by then.
func TestSummerTimeReplacesNoProgramme(t *testing.T) {
	f := func(name, date, want string, lines ...string) {
		t.Helper()
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		s, outlines := schedule{Zone: name, Exact: true, Keys: map[string]string{}, Entries: entries(t, lines...)}, map[string]*outline{}
		variants := []trackInfo{{rendition: rendition{Kind: kindVariant}}}
		for _, e := range s.Entries {
			s.Keys[e.Programme] = e.Programme
			outlines[e.Programme] = &outline{Programme: Programme{Name: e.Programme}, Periods: []millis{600 * second}, Variants: variants}
		}
		x, err := newPlan(s, outlines, segmentDurationOf(6*time.Second), 0, 500*day)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, b := range x.blocks[1:] {
			if at := b.named.time().In(zone); at.Format(time.DateOnly) == date {
				got = append(got, at.Format("15:04 ")+b.fixed.periods[0].of.Name)
			}
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s airs %q on %s, want %s", name, got, date, want)
		}
	}
	for name, date := range map[string]string{"America/New_York": "2027-03-14", "Europe/Berlin": "2027-03-28"} {
		f(name, date, "01:00 a, 03:00 b", "01:00 a", "02:00 b")
		f(name, date, "03:00 c", "03:00 c", "02:00 b")
		f(name, date, "03:00 c", "02:30 b", "03:00 c")
		f(name, date, "03:30 b, 04:00 c", "02:30 b", "04:00 c")
		f(name, date, "01:30 a, 03:30 b", "01:30 a", date+" 02:30 b")
	}
}

func TestEntriesAreReadOrRefused(t *testing.T) {
	for text, want := range map[string]string{
		"sintel": "sintel", " 8:05  sintel ": "08:05:00 sintel", "2026-12-31 23:59:59 1984": "2026-12-31 23:59:59 1984",
		"": "is no entry", "a, b": "is no time of day", "sintel 20:00": "is no entry", "24:00 a": "is no time of day", "2026-12-31 a": "is no time of day",
		"31.12.2026 20:00 a": "is no date", "2025-12-31 20:00 a": "is no date", "Sintel.mkv": "is no entry",
		strings.Repeat("a-long-series", 7): strings.Repeat("a-long-series", 7), strings.Repeat("a", maxName+1): "is no entry", "-a": "is no entry",
	} {
		if e, err := ParseEntry(text); err == nil && e.String() != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, %v; want %s", text, e, err, want)
		}
	}
}

// The cost of finding what is on, for a new channel of two programmes and for one of ten years and 10,000.
func BenchmarkWhatIsOn(b *testing.B) {
	for _, c := range []struct{ years, films int }{{0, 2}, {10, 10_000}} {
		b.Run(fmt.Sprintf("years=%d,films=%d", c.years, c.films), func(b *testing.B) {
			s, outlines := schedule{Keys: map[string]string{}, Entries: entries(b, "06:00 f0", "20:00 f1")}, map[string]*outline{}
			for i := range c.films {
				name := fmt.Sprint("f", i)
				s.Entries, s.Keys[name] = append(s.Entries, Entry{Programme: name}), name
				outlines[name] = &outline{Periods: []millis{5400*second + millis(i)}, Variants: []trackInfo{{rendition: rendition{Kind: kindVariant}}}}
			}
			p, now := segmentDurationOf(6*time.Second), day*millis(1+365*c.years)
			x, err := newPlan(s, outlines, p, now-day, now+horizon)
			if err != nil {
				b.Fatal(err)
			}
			for n := p.from(now); b.Loop(); {
				x.at(n)
			}
		})
	}
}
