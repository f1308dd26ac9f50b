package browse

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"weir/internal/base/loadcache"
	"weir/internal/protocol/lineup"
)

// largeRig has ten videos for each channel, half of which are episodes, and programmes of 45 minutes for a week. Its texts
// are random, so they compress worse than real ones.
func largeRig(t testing.TB, channels int) *rig {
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
	l, xmltv := new(lineup.Lineup), new(strings.Builder)
	for i := range channels {
		name := fmt.Sprint("c", i)
		l.Channels = append(l.Channels, &lineup.Entry{Dir: "/live/" + name + "/", Title: text(2), Image: lineup.ImagePath(name), GuideID: name, CatchUp: 24 * hour})
		titles := some("A programme ", 40, 1e6)
		for start := time.Duration(-24 * 60); start < 6*24*60; start += 45 {
			xmltv.WriteString(programme(name, titles[random.IntN(len(titles))], start, start+45))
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
	run("new_lineup", "home", &s.responses, &s.selections, &s.ranking)
	b.Run("new_index", func(b *testing.B) {
		l, err := s.opts.Source.Lineup(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		for b.Loop() {
			newIndex(l)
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
