package origin

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/playlist"
)

// An uploader works in parallel: each file has a connection of its own, so that uploads and
// playlists begin and end in any order. It may be stopped at any moment and started again, with the
// names, numbers and media times that it had.
type uploader struct {
	*show
	rng  *rand.Rand
	o    bench.FeedOptions
	wg   sync.WaitGroup
	mu   sync.Mutex // guards labels, of show
	said []string   // what it did, in order; guarded by mu
	from time.Time
}

func (u *uploader) note(format string, args ...any) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.said = append(u.said, fmt.Sprintf("%7.3f ", time.Since(u.from).Seconds())+fmt.Sprintf(format, args...))
}

// upTo is a random time of at most so long; half of them are next to nothing.
func (u *uploader) upTo(d time.Duration) time.Duration {
	if u.rng.IntN(2) == 0 {
		d /= 50
	}
	return time.Duration(u.rng.Int64N(int64(d) + 1))
}

// marked are a segment's bytes, which no other run has: a box or packet that players skip says whose it is.
func (u *uploader) marked(f *bench.Feed, run, i int, c bench.Cut) []byte {
	mark := fmt.Appendf(nil, "run %d rendition %d number %d", run, i, c.Number)
	p := f.Bytes(i, c)
	if u.o.TS {
		packet := bytes.Repeat([]byte{0xff}, 188)
		copy(packet, []byte{0x47, 0x1f, 0xff, 0x10})
		copy(packet[8:], mark)
		p = append(p, packet...)
	} else {
		box := binary.BigEndian.AppendUint32(nil, uint32(8+len(mark)))
		p = slices.Concat(p, append(box, "free"...), mark)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.labels[sha256.Sum256(p)] = fmt.Sprintf("%d.%d", run, c.Number)
	return p
}

// halves yields its bytes in two pieces, the second when its time has come, and may break off there.
type halves struct {
	first, rest []byte
	wait        time.Duration
	cut         bool
}

func (s *halves) Read(p []byte) (n int, err error) {
	if len(s.first) > 0 {
		n = copy(p, s.first)
		s.first = s.first[n:]
		return n, nil
	}
	time.Sleep(s.wait)
	s.wait = 0
	if s.cut {
		return 0, io.ErrUnexpectedEOF
	}
	n = copy(p, s.rest)
	if n == 0 {
		return 0, io.EOF
	}
	s.rest = s.rest[n:]
	return n, nil
}

// upload sends a file after a while, within most, perhaps with retries. The last ends well, unless
// the uploader is killed before.
func (u *uploader) upload(path string, body []byte, most time.Duration, killed time.Time) {
	type attempt struct {
		after, lasts time.Duration
		cut          bool
	}
	var all []attempt
	for range 1 + max(0, u.rng.IntN(6)-3) {
		all = append(all, attempt{u.upTo(most / 5), u.upTo(most / 5), u.rng.IntN(3) > 0})
	}
	all[len(all)-1].cut = false
	drains := u.rng.IntN(3) == 0 // what is under way when it is killed comes whole all the same
	half := u.rng.IntN(len(body))
	u.wg.Go(func() {
		for _, a := range all {
			time.Sleep(a.after)
			if !time.Now().Before(killed) {
				return
			}
			s := &halves{body[:half], body[half:], a.lasts, a.cut}
			if end := time.Now().Add(a.lasts); end.After(killed) && !drains {
				s.cut, s.wait = true, time.Until(killed)
			}
			u.note("PUT %s begins", path)
			_, err := u.send("PUT", "/ingest/c/"+path, s)
			u.note("PUT %s ends: %v", path, err)
			for ; err != nil && a == all[len(all)-1] && time.Now().Before(killed); time.Sleep(100 * time.Millisecond) { // refused
				_, err = u.send("PUT", "/ingest/c/"+path, bytes.NewReader(body))
			}
		}
	})
}

// run pushes n segments in batches of width, until it is killed, and waits for all but what drains.
func (u *uploader) run(number, n, width int, killed time.Time) {
	f, err := bench.NewFeed(u.o)
	if err != nil {
		u.Fatal(err)
	}
	var cuts []bench.Cut
	for range n {
		cuts = append(cuts, f.Cut(5))
	}
	const most = 2 * time.Second // less than what is listed is waited for
	for at := 0; at < n && time.Now().Before(killed); at += width {
		for i, name := range []string{"hi", "lo"} {
			if at == 0 && !u.o.TS {
				src, err := bench.NewSource(name)
				if err != nil {
					u.Fatal(err)
				}
				u.upload(name+"/init.mp4", src.Init(), most, killed)
			}
			for _, c := range cuts[at:min(at+width, n)] {
				ext := map[bool]string{true: "ts", false: "m4s"}[u.o.TS]
				u.upload(fmt.Sprintf("%s/seg_%05d.%s", name, c.Number, ext), u.marked(f, number, i, c), most, killed)
				after := u.upTo(most)
				u.wg.Go(func() {
					time.Sleep(after)
					if time.Now().Before(killed) {
						u.note("%s: playlist up to %d.%d", name, number, c.Number)
						_ = f.List(u.Context(), i, c, false)
					}
				})
			}
		}
		time.Sleep(min(most+100*time.Millisecond, max(0, time.Until(killed))))
	}
}

// watch reads playlists until stop, and notes what they ever listed, by number.
func (u *uploader) watch(names ...string) (shown map[string][]string, stop func()) {
	shown = map[string][]string{}
	last, next := map[string]string{}, map[string]uint64{}
	poll := func() {
		for _, name := range names {
			a := u.get("/live/c/" + name + "/index.m3u8")
			if a.status != 200 || a.body == last[name] {
				continue
			}
			last[name] = a.body
			m, err := playlist.ParseMedia([]byte(a.body))
			if err != nil {
				u.Fatal(err)
			}
			for i, x := range m.Segments {
				if n := m.MediaSequence + uint64(i); n < next[name] {
					continue
				}
				word := "-"
				if !x.Gap {
					body := u.get("/live/c/" + name + "/" + x.URI).body
					u.mu.Lock()
					word = u.label(body)
					u.mu.Unlock()
				}
				shown[name] = append(shown[name], word)
			}
			next[name] = m.MediaSequence + uint64(len(m.Segments))
		}
	}
	over := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			poll()
			select {
			case <-over:
				return
			case <-time.After(20 * time.Millisecond):
			}
		}
	})
	return shown, func() { close(over); wg.Wait(); poll() }
}

// sideBySide has an uploader push one run, or two under the same names. killed: the first is stopped
// in the middle. Those of the first seeds say what went wrong.
func sideBySide(t *testing.T, seeds int, runs int, kill bool) {
	bad := 0
	for seed := range uint64(seeds) {
		rng := rand.New(rand.NewPCG(seed, 7))
		ts, parts := rng.IntN(2) == 0, rng.IntN(2) == 0
		onShow(t, Options{Defaults: Channel{Window: 10 * time.Minute, NoParts: !parts}}, func(s *show) {
			s.loose = true
			u := &uploader{show: s, rng: rng, o: bench.FeedOptions{Ingest: s.o.Ingest(), Channel: "c", TS: ts, Undated: runs == 1 && rng.IntN(2) == 0, Listed: 50}, from: time.Now()}
			shown, stop := u.watch("hi", "lo")
			never := time.Now().Add(time.Hour)
			killed := never
			if kill {
				killed = time.Now().Add(time.Duration(rng.Int64N(int64(4 * time.Second))))
			}
			var want []string
			for i := range runs {
				if i > 0 {
					// The first segment of a run takes its time, and what a killed one listed and never sent is waited for.
					time.Sleep(segment2s + u.upTo(6*time.Second))
					if kill {
						time.Sleep(segment2s)
					}
					u.note("restart")
					killed = never
				}
				n := 1 + rng.IntN(16)
				u.run(i, n, 1+rng.IntN(12), killed)
				for k := range n {
					if killed == never {
						want = append(want, fmt.Sprint(i, ".", k))
					}
				}
			}
			time.Sleep(10 * time.Second)
			u.wg.Wait()
			stop()
			for _, name := range []string{"hi", "lo"} {
				got := shown[name]
				if kill { // what the first run left is published as far as it was told of
					got = got[max(0, slices.Index(got, "1.0")):]
				}
				if !slices.Equal(got, want) {
					bad++
					if bad <= 1 {
						t.Log(strings.Join(u.said, "\n"))
					}
					t.Errorf("seed %d, TS %v, parts %v, undated %v, %s: viewers see\n%s, want\n%s", seed, ts, parts, u.o.Undated, name, strings.Join(shown[name], " "), strings.Join(want, " "))
				}
			}
		})
	}
}

// In whatever order the uploads and playlists of a run come, all its segments are published once.
func TestUploadsSideBySideAreAllPublished(t *testing.T) {
	tier.Long(t)
	sideBySide(t, 40, 1, false)
}

// An encoder that is started again uses its names and numbers again: both runs are published whole.
func TestUploadsSideBySideOfTwoRuns(t *testing.T) {
	tier.Long(t)
	sideBySide(t, 40, 2, false)
}

// It was killed before, with files under way and files that no playlist told of.
func TestUploadsSideBySideAfterAKill(t *testing.T) {
	tier.Long(t)
	sideBySide(t, 40, 2, true)
}
