package browse

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
)

// largeRig has ten videos for each channel, half of which are episodes, and programmes of 45 minutes for a week. Its texts
// are random, so they compress worse than real ones.
func largeRig(t testing.TB, channels int) *rig { return rigOfSize(t, channels, 7) }

// rigOfSize is largeRig for some days. Every second programme has a sub-title of its own, categories and an image.
func rigOfSize(t testing.TB, channels int, days time.Duration) *rig {
	random := rand.New(rand.NewPCG(1, 2))
	text := func(words int) (s string) {
		for range words {
			s += fmt.Sprintf("%x ", random.Uint32())
		}
		return s
	}
	some := func(kind string, n, of int) (all []string) {
		for range n {
			all = append(all, fmt.Sprint(kind, random.IntN(of)))
		}
		return all
	}
	l, xmltv := &lineup.Piece{ProgrammeImages: true}, new(strings.Builder)
	for i := range channels {
		name := fmt.Sprint("c", i)
		l.Channels = append(l.Channels, &lineup.Entry{Dir: "/live/" + name + "/", Title: text(2), Image: lineup.ImagePath(name), GuideID: name, CatchUp: 24 * hour})
		titles := some("A programme ", 40, 1e6)
		for start := time.Duration(-24 * 60); start < (days-1)*24*60; start += 45 {
			line := programme(name, titles[random.IntN(len(titles))], start, start+45)
			if start%2 == 0 {
				more := fmt.Sprintf(`<sub-title>%s</sub-title><category>Sport</category><category>%s</category><icon src="https://epg.example/%d.jpg"/>`,
					text(3), some("genre", 1, 50)[0], random.Uint32())
				line = strings.Replace(line, "</programme>", more+"</programme>", 1)
			}
			xmltv.WriteString(line)
		}
		l.Series = append(l.Series, &lineup.Set{Name: name, Slug: name, Description: text(40)})
		for j := range 10 {
			dir := fmt.Sprintf("/vod/v%d-%d/", i, j)
			l.Videos = append(l.Videos, &lineup.Entry{Dir: dir, Title: text(3), Description: text(40), Image: lineup.ImagePath(dir),
				Credits: lineup.Credits{Genres: some("genre", 3, 20), Cast: some("actor", 8, 50_000)}, Added: random.Int64N(1e9), Series: []string{"", name}[j/5]})
		}
	}
	r := newRig(t, l, xmltv.String())
	for _, e := range l.Videos {
		r.watched["/vod/"+e.Name()] = random.Float64()
	}
	for !strings.Contains(r.get("paid", "home"), `"now"`) {
		time.Sleep(10 * time.Millisecond)
	}
	return r
}

// Home has 300 kB with its scripts. Its rows are full here, so a larger catalogue adds nothing.
func TestHomeIsSmall(t *testing.T) {
	if n := len(largeRig(t, 40).get("paid", "home", "Accept-Encoding", "gzip")); n > 15_000 {
		t.Errorf("Home has %d bytes", n)
	}
}

// BenchmarkBrowse has 5,000 channels, 50,000 videos and 1.1 million programmes.
func BenchmarkBrowse(b *testing.B) {
	r := largeRig(b, 5000)
	run := func(name, target string, forget ...**loadcache.Cache) {
		b.Run(name, func(b *testing.B) {
			size := 0
			for b.Loop() {
				for _, c := range forget {
					*c = loadcache.New(loadcache.Options{Bytes: 1})
				}
				size = len(r.get("paid", target, "Accept-Encoding", "gzip"))
			}
			b.ReportMetric(float64(size), "bytes")
		})
	}
	s := r.server
	run("shared", "home")
	for _, target := range []string{"home", "channels?offset=4000", "grid", "movies?genre=genre1", "genres", "similar?id=vod/v1-1", "search?q=a"} {
		name, _, _ := strings.Cut(target, "?")
		run(name, target, &s.responses)
	}
	run("personal", "personal-home?watched=vod/v1-1,vod/v2-1,vod/v3-1,vod/v4-1,vod/v5-1,series/c6,series/c7,series/c8,series/c9,series/c10")
	run("new_lineup", "home", &s.responses, &s.selections, &s.ranking)
	b.Run("new_index", func(b *testing.B) {
		l, err := s.opts.Source.Lineup(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			newIndex(l, nil)
		}
	})
	b.Run("new_EPG", func(b *testing.B) {
		for b.Loop() {
			if _, err := s.loadGuide(b.Context(), guide{}); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// BenchmarkTwoWeeks measures a search, and the time and the memory that an EPG takes.
func BenchmarkTwoWeeks(b *testing.B) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapAlloc)
	}
	for _, channels := range []int{500, 5000} {
		b.Run(fmt.Sprint(channels), func(b *testing.B) {
			r := rigOfSize(b, channels, 14)
			for _, q := range []string{"a", "rovers+united", "programme+77"} {
				b.Run(q, func(b *testing.B) {
					for b.Loop() {
						r.server.responses = loadcache.New(loadcache.Options{Bytes: 1})
						r.get("paid", "search?q="+q)
					}
				})
			}
			b.Run("new_EPG", func(b *testing.B) {
				var g guide
				var err error
				for b.Loop() {
					if g, err = r.server.loadGuide(b.Context(), guide{}); err != nil {
						b.Fatal(err)
					}
				}
				with := heap()
				runtime.KeepAlive(g)
				g = guide{}
				b.ReportMetric((with-heap())/1e6, "MB")
				runtime.KeepAlive(r)
			})
		})
	}
}
