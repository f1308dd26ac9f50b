package origin

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/disk/disktest"
	"weir/playlist"
)

// A crowd polls renditions of channel c in every way there is while its encoder suffers, and
// remembers every byte.
type crowd struct {
	*machine
	rng  *rand.Rand
	stop atomic.Bool
	mu   sync.Mutex // guards what follows, and rng
	sums map[string][32]byte
	seen int
	wg   sync.WaitGroup
}

func (c *crowd) dice(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rng.IntN(n)
}

// ask holds the time of an answer to the cap, and media to what they were.
func (c *crowd) ask(path string, media bool) answer {
	began := time.Now()
	a := c.get(path)
	if d := time.Since(began); d > 6*time.Second+100*time.Millisecond { // three target durations
		c.Errorf("%s took %v", path, d)
	}
	if media && a.status == 200 {
		sum := sha256.Sum256([]byte(a.body))
		c.mu.Lock()
		defer c.mu.Unlock()
		if was, ok := c.sums[path]; ok && was != sum {
			c.Errorf("%s has other bytes than it had", path)
		}
		c.sums[path] = sum
	}
	return a
}

func (c *crowd) follow(name string) {
	base := "/live/c/" + name + "/"
	rules := &bench.Rulebook{}
	var was *playlist.Media
	hinted, guessed := map[string]bool{}, map[string]bool{}
	text := ""
	for !c.stop.Load() {
		query := ""
		if was != nil && !was.EndList && c.dice(3) > 0 {
			msn, part := next(was)
			query = fmt.Sprintf("?_HLS_msn=%d", msn)
			if was.PartTarget > 0 && c.dice(4) > 0 {
				query += fmt.Sprintf("&_HLS_part=%d", part)
			}
			if c.dice(2) > 0 {
				query += "&_HLS_skip=v2"
			}
		}
		a := c.ask(base+"index.m3u8"+query, false)
		if a.status != 200 {
			if a.status == 400 || a.status != 503 && was != nil {
				c.Errorf("%s%s: %d %s\nafter %s", base, query, a.status, a.body, text)
			}
			time.Sleep(100 * time.Millisecond)
			continue
		}
		m, err := playlist.ParseUpdate([]byte(a.body))
		if err == nil && was != nil && was.EndList && !m.EndList { // it was resumed
			rules, hinted = &bench.Rulebook{}, map[string]bool{}
		}
		m, broken, err := rules.Read([]byte(a.body))
		if err != nil && m == nil && strings.Contains(query, "skip") && was == nil {
			continue
		}
		for _, what := range broken {
			switch _, segment, _ := strings.Cut(what, " of segment "); {
			case strings.HasPrefix(what, "P16: ") && m.EndList:
				continue // it was resumed, and ended again
			case strings.HasPrefix(what, "LL-02: ") && strings.Contains(what, "more than PART-TARGET"):
				continue // another upload's chunks are longer
			case strings.HasPrefix(what, "LL-07: part") && !guessed[segment[:strings.IndexByte(segment+" ", ' ')]]:
				// It was taken for whole, since it is as long as those before: once.
				guessed[segment[:strings.IndexByte(segment+" ", ' ')]] = true
				continue
			}
			c.Errorf("%s%s: %s\nwas\n%s\nis\n%s", name, query, what, text, a.body)
		}
		if err != nil {
			c.Errorf("%s%s: %v", name, query, err)
			return
		}
		was, text = m, a.body
		c.mu.Lock()
		c.seen++
		c.mu.Unlock()
		c.load(base, m, hinted)
		if query == "" || m.EndList {
			time.Sleep(time.Duration(50+c.dice(300)) * time.Millisecond)
		}
	}
}

// load gets some of what is listed, and what is hinted at.
func (c *crowd) load(base string, m *playlist.Media, hinted map[string]bool) {
	each := func(s *playlist.Segment) {
		for _, p := range s.Parts {
			if a := c.ask(base+p.URI, true); a.status != 200 || a.body == "" {
				c.Errorf("%s%s is listed, and is %d", base, p.URI, a.status)
			}
		}
	}
	for i := max(0, len(m.Segments)-3); i < len(m.Segments); i++ {
		s := &m.Segments[i]
		each(s)
		if !s.Gap {
			if a := c.ask(base+s.URI, true); a.status != 200 {
				c.Errorf("%s%s is listed, and is %d", base, s.URI, a.status)
			}
		}
	}
	if m.Partial != nil {
		each(m.Partial)
	}
	for _, h := range m.Hints {
		if hinted[h.URI] || h.Map {
			continue
		}
		hinted[h.URI] = true
		c.wg.Go(func() {
			if a := c.ask(base+h.URI, true); a.status != 200 && a.status != 404 && a.status != 503 {
				c.Errorf("hint %s%s: %d", base, h.URI, a.status)
			}
		})
	}
}

// Whatever happens to an encoder of several renditions and to the disk, who polls sees no byte
// change and no playlist go back, waits no longer than the cap, and sees parts again once all is
// well; and nothing is held in the end.
func TestTortureOfChunks(t *testing.T) {
	for seed := range uint64(6) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if seed > 0 {
				tier.Long(t)
			}
			torture(t, seed)
		})
	}
}

func torture(t *testing.T, seed uint64) {
	o := Options{Defaults: Channel{TargetDuration: 2 * time.Second, Window: 12 * time.Second, Retention: 12 * time.Second}}
	if seed%3 == 2 {
		o.Defaults.Memory = 700 << 10
	}
	onDisk(t, seed, o, func(m *machine) {
		c := &crowd{machine: m, rng: rand.New(rand.NewPCG(seed, 3)), sums: map[string][32]byte{}}
		ctx := context.Background()
		feed, err := bench.NewChunkFeed(bench.ChunkOptions{Ingest: m.o.Ingest(), Channel: "c", Drip: seed%4 == 3})
		if err != nil {
			t.Fatal(err)
		}
		_ = feed.Step(ctx, 6*time.Second)
		names := []string{"media_0", "media_1", "media_2"}
		for _, name := range names {
			c.wg.Go(func() { c.follow(name) })
		}
		var story []string
		for range 25 {
			op := c.dice(12)
			story = append(story, fmt.Sprint(op))
			switch op {
			case 0:
				time.Sleep(time.Duration(c.dice(4000)) * time.Millisecond) // stuck, then a burst
			case 1:
				_ = feed.Freeze(ctx, time.Duration(c.dice(5000))*time.Millisecond)
			case 2:
				feed.Kill()
				time.Sleep(time.Duration(c.dice(3000)) * time.Millisecond)
				fallthrough
			case 3:
				if err := feed.Restart(); err != nil {
					t.Fatal(err)
				}
			case 4:
				_ = m.o.End("c")
				_ = feed.Step(ctx, time.Duration(c.dice(3000))*time.Millisecond)
				_ = m.o.Resume("c")
			case 5:
				m.disk.Stall()
			case 6:
				m.disk.Fail(disktest.Sync, io.ErrShortWrite)
			case 7, 8:
				m.disk.Fail(disktest.Sync, nil)
				m.disk.Resume()
			case 9: // another upload under the name of the one that is open, and of the next
				i := c.dice(3)
				n, _ := feed.Segment(i)
				pr, pw := io.Pipe()
				c.wg.Go(func() {
					_, _ = m.send("PUT", fmt.Sprintf("/ingest/c/chunk-stream%d-%05d.m4s", i, n+c.dice(2)), pr)
					_ = pr.Close()
				})
				src, _ := bench.NewSource("hi")
				_, _ = pw.Write(src.MP4(time.Duration(c.dice(100))*bench.Unit, 2)[:2000+c.dice(2000)])
				c.wg.Go(func() { time.Sleep(3 * time.Second); _ = pw.Close() })
			}
			_ = feed.Step(ctx, time.Duration(200+c.dice(5000))*time.Millisecond)
			if t.Failed() {
				break
			}
		}
		m.disk.Fail(disktest.Sync, nil)
		m.disk.Resume()
		for range 10 {
			_ = feed.Step(ctx, 2*time.Second)
		}
		for _, name := range names {
			s := m.snap(name)
			for _, seg := range s.Window[len(s.Window)-3:] {
				if seg.Upload == nil && o.Defaults.Memory > 0 {
					continue // its memory was spent
				}
				if len(seg.Parts) < 5 && !t.Failed() {
					t.Errorf("%s: segment %d of a healthy encoder has %d parts\n%s", name, seg.Number, len(seg.Parts), m.log)
				}
			}
		}
		c.stop.Store(true)
		feed.Kill()
		time.Sleep(10 * time.Second)
		c.wg.Wait()
		if n := m.o.channel("c").in.Arriving(); n != 0 {
			t.Errorf("%d uploads are under way for ever", n)
		}
		t.Logf("%d playlists, %d files; %s", c.seen, len(c.sums), strings.Join(story, " "))
		if c.seen < 200 {
			t.Errorf("only %d playlists were seen", c.seen)
		}
	})
}
