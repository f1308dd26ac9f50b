package playout

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"weir/internal/media"
	"weir/internal/storage/blob"
	"weir/playlist"
)

// Changes of a film's init segments.
var (
	otherBitRate = func(init []byte) []byte { return bytes.ReplaceAll(init, []byte{0, 1, 0x0d, 0x88}, []byte{0, 2, 0, 0}) }
	otherLevel   = func(init []byte) []byte {
		if i := bytes.Index(init, []byte("avcC")); i >= 0 {
			init[i+7]++
		}
		return init
	}
	otherSampleRate = func(init []byte) []byte {
		return bytes.Replace(init, []byte{0x11, 0x88, 0x56}, []byte{0x12, 0x08, 0x56}, 1)
	}
)

// seams returns what a playlist has where the film changes, as "a|b" for a discontinuity, "a+b" for another init segment
// without one, and "a-b" for neither.
func (s *site) seams(rendition string) map[string]bool {
	found, list := map[string]bool{}, s.media(rendition+"/index.m3u8").Segments
	film := func(x playlist.Segment) string { return strings.Split(s.sources(rendition, x)[0], "/")[2] }
	for i, x := range list[1:] {
		switch a, b := film(list[i]), film(x); {
		case x.Discontinuity:
			found[a+"|"+b] = true
		case x.Map.URI != list[i].Map.URI:
			found[a+"+"+b] = true
		case a != b:
			found[a+"-"+b] = true
		}
	}
	return found
}

func (s *site) hasSeams(rendition string, want ...string) {
	s.t.Helper()
	got := s.seams(rendition)
	for _, seam := range want {
		if !got[seam] || len(got) != len(want) {
			s.t.Fatalf("%s has %v, want %q", rendition, got, want)
		}
	}
}

// VLC quits at a discontinuity, so there is one only where a decoder needs it, or the media times jump.
func TestOnlyAnotherFormatOrAHoleIsADiscontinuity(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", length: 20 * time.Second})
		l.add(film{name: "b", length: 25 * time.Second, init: otherBitRate})
		l.add(film{name: "level", length: 13 * time.Second, init: otherLevel})
		l.add(film{name: "rate", length: 14 * time.Second, init: otherSampleRate})
		l.add(film{name: "short", length: 4 * time.Second})
		s := l.origin(Channel{Window: 4 * time.Minute}, nil, "a", "b", "level", "rate", "short")
		watch(2*time.Minute, 5*time.Second, s)
		s.hasSeams("640x360", "a-b", "b+level", "level|rate", "rate|short", "short|a")
		s.hasSeams("audio-en", "a-b", "b-level", "level|rate", "rate|short", "short|a")
	})
}

// Players that count samples would lose lip sync at each airing of a film whose audio ends early.
func TestAudioThatEndsEarlyIsNotJoined(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", length: 20 * time.Second, silentEnd: 40 * time.Millisecond})
		l.add(film{name: "b", length: 23 * time.Second, silentEnd: 700 * time.Millisecond})
		s := l.origin(Channel{Window: 4 * time.Minute}, nil, "a", "b")
		watch(time.Minute, 5*time.Second, s)
		s.hasSeams("640x360", "a-b", "b|a")
		s.hasSeams("audio-en", "a-b", "b|a")
	})
}

// A film ends just before the news, and the next of the loop has another init segment. VLC plays on into the news.
func TestAFixedTimeNeedsNoDiscontinuityWhateverIsNextInTheLoop(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", length: 28500 * time.Millisecond})
		l.add(film{name: "news", length: 20 * time.Second})
		l.add(film{name: "level", length: 13 * time.Second, init: otherLevel})
		s := l.origin(Channel{Window: 2 * time.Minute}, nil, "level", "12:00:00 a", "12:00:30 news")
		watch(70*time.Second, 5*time.Second, s)
		s.hasSeams("640x360", "level+a", "a-news", "news+level")
		if all := s.sources("640x360", s.media("640x360/index.m3u8").Segments...); !strings.Contains(strings.Join(all, " "), "a/v/360p/4.m4s /vod/a/v/360p/0.m4s /vod/news/") {
			t.Errorf("viewers see %q", all)
		}
	})
}

// An origin that starts at any time has the numbers and names of one that has counted every programme since the epoch.
func TestPositionsAreThoseOfAWalkFromTheEpoch(t *testing.T) {
	p := segmentDurationOf(6 * time.Second)
	for seed := range uint64(40) {
		r := rand.New(rand.NewPCG(seed, 3))
		s, outlines := schedule{Keys: map[string]string{}, Joins: true}, map[string]*outline{}
		for i := range 1 + r.IntN(5) {
			o := &outline{Programme: Programme{Name: fmt.Sprint("f", i)}, Variants: []trackInfo{{rendition: rendition{Kind: kindVariant}}}}
			for range 1 + r.IntN(2) {
				o.Periods = append(o.Periods, millis(p)+millis(r.IntN(30_000)))
				o.Variants[0].Setups = append(o.Variants[0].Setups, []setup{{}, {Init: "a"}, {Init: "a"}, {Init: "a"}, {Init: "a"}, {Init: "b"}, {Init: "c", Format: "c"}}[r.IntN(7)])
			}
			e := Entry{Programme: o.Name}
			if r.IntN(2) == 0 {
				e.Time = fmt.Sprintf("00:%02d:%02d", r.IntN(20), r.IntN(60))
			}
			s.Keys[o.Name], outlines[o.key()], s.Entries = o.key(), o, append(s.Entries, e)
		}
		x, err := newPlan(s, outlines, p, 0, day)
		if err != nil {
			t.Fatal(err)
		}
		for a, n := x.at(0), int64(0); n < 300; {
			n = p.from(a.end)
			b := x.at(n)
			if want := a.then(a.linkAt(b.start, b.periodRef), b.start); b.position != want {
				t.Fatalf("seed %d: segment %d has %+v, want %+v", seed, n, b.position, want)
			}
			a = b
		}
	}
}

// A new entry with a future date changes the plan, and nothing that viewers see.
func TestAChangeThatMovesNoProgrammeIsNoDiscontinuity(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		l.add(film{name: "a", length: 20 * time.Second})
		l.add(film{name: "b", length: 25 * time.Second})
		s := l.origin(Channel{Window: 4 * time.Minute}, nil, "a", "b")
		s.look()
		s.reload("a", "b", "2027-01-01 00:00 a")
		watch(2*time.Minute, 5*time.Second, s)
		s.hasSeams("640x360", "a-b", "b-a")
		s.reload("b")
		watch(time.Minute, 5*time.Second, s)
		if n := strings.Count(s.text("640x360/index.m3u8"), "#EXT-X-DISCONTINUITY\n"); n != 1 {
			t.Errorf("a jump into another programme makes %d discontinuities", n)
		}
	})
}

// startFrom returns an origin of two films that has started with a journal in testdata. Earlier releases wrote those at noon.
func (l *library) startFrom(journal string) *site {
	l.add(film{name: "a", length: 20 * time.Second})
	l.add(film{name: "b", length: 25 * time.Second})
	s := l.origin(Channel{}, nil, "a", "b")
	s.stop()
	text, err := os.ReadFile("testdata/" + journal)
	if err == nil {
		err = s.journal.Put(l.t.Context(), "playout/tv/journal.json", bytes.NewReader(text), int64(len(text)))
	}
	if err != nil {
		l.t.Fatal(err)
	}
	s.start()
	s.look()
	return s
}

// servesFilesOf fails unless the origin has the same bytes under all names that another has served.
func (s *site) servesFilesOf(other *site) {
	s.t.Helper()
	for file, want := range other.bodies {
		if got := s.text(file); got != want {
			s.t.Errorf("it has %q for %s, want %q", got, file, want)
		}
	}
}

// Viewers watch through an upgrade: the playlists keep their rules and their numbers, and the discontinuities stop.
func TestAnUpgradeGoesOnFromTheJournal(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		s := l.startFrom("journal-unjoined.json")
		s.hasSeams("640x360", "a|b", "b|a")
		l.origin(Channel{}, nil, "a", "b").servesFilesOf(s)
		watch(3*time.Minute, 5*time.Second, s)
		s.restart()
		s.look()
		s.hasSeams("640x360", "a-b", "b-a")
		if n := s.lists["640x360"].DiscontinuitySequence; n < 1e6 {
			t.Errorf("the discontinuity number has fallen to %d", n)
		}
	})
}

// A release that joined programmes, but had no grid, made other bytes. So the names change with the grid, but viewers get
// no discontinuity for that.
func TestAnUpgradeTakesTheGrid(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		s := l.startFrom("journal-gridless.json")
		l.origin(Channel{}, nil, "a", "b").servesFilesOf(s)
		for range 24 {
			watch(5*time.Second, 5*time.Second, s)
			if text := s.text("640x360/index.m3u8"); strings.Contains(text, "#EXT-X-DISCONTINUITY\n") {
				t.Fatal(text)
			}
		}
		if !s.channel("tv").history.Load().newestEdition().plan.Exact {
			t.Error("the channel has not taken the grid")
		}
	})
}

// After an upgrade, a channel of a fleet starts on an origin that has never aired it.
func TestANewOriginGoesOnFromTheNumbersOfAnEarlierRelease(t *testing.T) {
	at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
		s := l.startFrom("journal-unjoined.json")
		first := s.channel("tv").history.Load().editions[0]
		s.stop()
		s.journal, s.bucket = blob.NewMemory(), blob.NewMemory()
		if err := putJSON(t.Context(), s.bucket, "playout/tv/note.json", numbering{Plan: first.Plan}); err != nil {
			t.Fatal(err)
		}
		s.start()
		watch(3*time.Minute, 5*time.Second, s)
		s.hasSeams("640x360", "a-b", "b-a")
	})
}

// A period of DASH keeps its start for as long as it lasts, also over a restart: when it began with a programme, within
// one, and with a key.
func TestRunsKeepTheirStarts(t *testing.T) {
	f := func(rotation time.Duration, runs int) {
		at(t, "2026-12-26 12:00:00", func(t *testing.T, l *library) {
			l.add(film{name: "a", length: 20500 * time.Millisecond})
			l.add(film{name: "b", length: 25 * time.Second, segment: 4 * time.Second})
			s := l.origin(Channel{}, nil, "a", "b")
			var began media.Began
			starts := map[uint64]time.Time{}
			distinct := map[time.Time]bool{}
			look := func() {
				list, _, err := s.channel("tv").List(t.Context(), "640x360", media.Query{})
				if err != nil {
					t.Fatal(err)
				}
				all := list.Segments.(media.Slice)
				run, ok := list.Runs.RunOf(&all[0], rotation)
				if want, seen := starts[all[0].Number]; !ok || seen && !run.Date.Equal(want) || run.At != mediaZero+instant(run.Date).duration() {
					t.Fatalf("at %v the run is %+v, want %v", time.Now().UTC(), run, want)
				}
				began, distinct[run.Date] = media.Began{Number: all[0].Number, Clear: run, Rotated: run}, true
				for i := range all[1:] {
					began.Follow(&all[i+1], &all[i], rotation)
					starts[all[i+1].Number] = began.Run(rotation).Date
				}
			}
			for i := range 60 {
				look()
				if i == 10 {
					s.reload("b", "a", "b")
				}
				time.Sleep(10 * time.Second)
			}
			if len(distinct) != runs {
				t.Errorf("the runs began at %v", distinct)
			}
			if rotation == 0 { // when plans no longer reach back to it
				s.stop()
				time.Sleep(3 * 24 * time.Hour)
				s.start()
				look()
				if len(distinct) != runs {
					t.Errorf("days later the runs began at %v", distinct)
				}
			}
		})
	}
	f(0, 2)
	f(4*time.Minute, 5)
	f(24*time.Hour, 2)
}
