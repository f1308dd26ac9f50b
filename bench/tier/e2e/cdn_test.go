package e2e

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench/fixture/testport"
	"weir/bench/tier"
	"weir/playlist"
)

// Others' caches before weir's origin, set up as deploy/cdn says: players play through each
// of them, nothing is shown for longer than it lives, and whoever watches, the origin sends
// each segment to each cache once.
func TestPlayersThroughCDNsOfOthers(t *testing.T) {
	story(t, tier.Origin, tier.Timing)
	tier.Need(t, "ffmpeg", "mpv")
	h := build(t, 0)
	h.encode(t, "live", transport, separate)
	h.eventually(20*time.Second, "the channel", func() error { _, err := h.get(h.origin + "/live/live/360p/index.m3u8"); return err })
	clock := watchClock(t, h)
	// Not t.Parallel: they would queue behind all other stories while the encoder runs.
	var each sync.WaitGroup
	for _, c := range cdns {
		each.Go(func() {
			t.Run("each/"+c.name, func(t *testing.T) {
				tier.Need(t, c.program)
				playThrough(t, h, c, clock)
			})
		})
	}
	each.Wait()
}

func playThrough(t *testing.T, h *house, c cdn, clock *originClock) {
	p := newTap(t, h.origin)
	listen := testport.Loopback(t, 1)()
	dir := t.TempDir()
	c.start(t, dir, listen, p.addr)
	base := "http://" + listen + "/live/live/"
	eventually(t, 30*time.Second, c.name+" answers", func() error { _, err := get(t.Context(), base+"index.m3u8"); return err })

	w := watch(t, base+"index.m3u8")
	age := clock.hold(t, c.name, base+"360p/index.m3u8")
	players := []*process{ffmpegPlays(t, base+"index.m3u8", 12*time.Second), mpvPlays(t, base+"index.m3u8", 12*time.Second)}
	crowd(t, base, 20, 5)
	directives(t, h, "http://"+listen, c.name, p)
	notKept(t, base, p)
	pages(t, base, p)
	ranges(t, base)
	for i, player := range players {
		plays(t, player, 60*time.Second, i == 0)
	}
	age()
	w.verdict(t)
	lull(t, h, base)
	originAway(t, base, p)

	all, most, urls := p.count(".ts")
	t.Logf("%s: %d segments asked of the origin, %d times in all", c.name, urls, all)
	if urls < 6 || most > 2 || all > urls+2 {
		t.Errorf("%d segments were asked of the origin %d times, one of them %d times: want each once", urls, all, most)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.strange {
		t.Errorf("asked of the origin: %s", s)
		break
	}
}

// ask gets what a cache answers, and fails the test if the pull key is in it.
func askCDN(t *testing.T, url string, header ...string) (*http.Response, string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := (&http.Client{Timeout: patience(15 * time.Second)}).Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatalf("%s: %v", url, err)
	}
	if strings.Contains(fmt.Sprint(resp.Header)+string(b), pullKey) {
		t.Errorf("%s: the viewer is shown the pull key", url)
	}
	return resp, string(b)
}

// originClock knows up to which segment the origin's playlist went at each moment.
type originClock struct {
	mu  sync.Mutex
	end map[time.Time]uint64
}

func endOf(t *testing.T, text string) (end uint64) {
	t.Helper()
	m, err := playlist.ParseMedia([]byte(text))
	if err != nil {
		t.Errorf("%v in\n%s", err, text)
		return 0
	}
	return m.MediaSequence + uint64(len(m.Segments))
}

func watchClock(t *testing.T, h *house) *originClock {
	c := &originClock{end: map[time.Time]uint64{}}
	ctx := t.Context()
	go func() {
		for ctx.Err() == nil {
			if text, err := get(ctx, h.origin+"/live/live/360p/index.m3u8"); err == nil {
				if m, err := playlist.ParseMedia([]byte(text)); err == nil {
					c.mu.Lock()
					c.end[time.Now()] = m.MediaSequence + uint64(len(m.Segments)) // by now for sure
					c.mu.Unlock()
				}
			}
			time.Sleep(100 * time.Millisecond)
		}
	}()
	return c
}

// was says up to which segment the playlist surely went at a moment.
func (c *originClock) was(at time.Time) (end uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for when, e := range maps.All(c.end) {
		if when.Before(at) {
			end = max(end, e)
		}
	}
	return end
}

// slack is what a cache may show more than the lifetime allows: it counts in whole seconds,
// rounds down, and the machine is busy.
const slack = 3 * time.Second

// hold reads a playlist through the cache called name all the time, until it has advanced and is stopped: it
// never goes back. How much older it is than the origin allows depends on how fast the cache can fetch the next.
func (c *originClock) hold(t *testing.T, name, url string) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var reader sync.WaitGroup
	t.Cleanup(reader.Wait)
	var overAge time.Duration // by the cache's own header
	var outdated int          // answers that lacked a segment of more than their lifetime and slack ago
	var advanced atomic.Uint64
	reader.Go(func() {
		var first, last uint64
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(150 * time.Millisecond):
			}
			asked := time.Now()
			resp, text := askCDN(t, url)
			life := lifetime(t, resp)
			if s := resp.Header.Get("Age"); s != "" {
				age, err := strconv.Atoi(s)
				if err != nil {
					t.Errorf("%s: Age %s", url, s)
				}
				overAge = max(overAge, time.Duration(age)*time.Second-life)
			}
			end := endOf(t, text)
			if end < last {
				t.Errorf("%s went back from %d to %d", url, last, end)
			}
			first, last = cmp.Or(first, end), end
			advanced.Store(max(first, last) - first)
			if end < c.was(asked.Add(-life-slack)) {
				outdated++
			}
		}
	})
	return func() {
		eventually(t, 20*time.Second, url+" advances", func() error {
			if n := advanced.Load(); n < 4 {
				return fmt.Errorf("by %d segments only", n)
			}
			return nil
		})
		cancel()
		reader.Wait()
		tier.AtMost(t, name+": Age beyond the lifetime", overAge, time.Second)
		tier.AtMost(t, name+": outdated playlists", outdated, 0)
	}
}

func lifetime(t *testing.T, resp *http.Response) time.Duration {
	t.Helper()
	for d := range strings.SplitSeq(resp.Header.Get("Cache-Control"), ",") {
		if s, ok := strings.CutPrefix(strings.TrimSpace(d), "max-age="); ok {
			n, err := strconv.Atoi(s)
			if err != nil {
				t.Errorf("max-age=%s", s)
			}
			return time.Duration(n) * time.Second
		}
	}
	t.Errorf("%s: %d without a lifetime: %q", resp.Request.URL, resp.StatusCode, resp.Header.Get("Cache-Control"))
	return 0
}

// crowd are n viewers who get each segment of a rendition as soon as it is listed, all at
// the same moment, until they have so many.
func crowd(t *testing.T, base string, n, segments int) {
	t.Helper()
	got := map[string]bool{}
	for end := time.Now().Add(patience(25 * time.Second)); len(got) < segments && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		_, text := askCDN(t, base+"240p/index.m3u8")
		for line := range strings.Lines(text) {
			name := strings.TrimSpace(line)
			if name == "" || name[0] == '#' || got[name] {
				continue
			}
			got[name] = true
			var all sync.WaitGroup
			sizes := make([]int, n)
			for i := range n {
				all.Go(func() {
					resp, body := askCDN(t, base+"240p/"+name, "Authorization", "Bearer of-my-own", "Cookie", "weir_token=x")
					sizes[i] = len(body)
					if resp.StatusCode != 200 || len(body) == 0 {
						t.Errorf("%s: %d, %d bytes", name, resp.StatusCode, len(body))
					}
				})
			}
			all.Wait()
			for _, size := range sizes {
				if size != sizes[0] {
					t.Errorf("%s: viewers got %v bytes", name, sizes)
					break
				}
			}
		}
	}
	if len(got) < segments {
		t.Errorf("the crowd saw %d segments", len(got))
	}
}

// directives of HLS are a part of what is asked for: each is an object of its own, and kept. They go to a
// channel of that name which the test pushes itself: the origin would not wait for an FFmpeg that is late.
func directives(t *testing.T, h *house, cache, channel string, p *tap) {
	t.Helper()
	encoder := h.clip(t, channel)
	step := func() {
		if err := encoder.Step(t.Context()); err != nil {
			t.Error(err)
		}
	}
	for range 4 {
		step()
	}
	next := awaitListed(t, h.origin+media(channel), 4).Next()
	for _, n := range []uint64{next, next + 1} { // not there yet: the origin holds the request
		q := fmt.Sprintf("%s?_HLS_msn=%d", media(channel), n)
		var viewer sync.WaitGroup
		t.Cleanup(viewer.Wait)
		viewer.Go(func() {
			for range 3 {
				resp, text := askCDN(t, cache+q)
				if end := endOf(t, text); resp.StatusCode != 200 || end <= n {
					t.Errorf("%s: %d, ends with %d", q, resp.StatusCode, end)
				}
			}
		})
		eventually(t, 5*time.Second, q+" reaches the origin", func() error {
			if all, _, _ := p.count(q); all == 0 {
				return errNotYet
			}
			return nil
		})
		step()
		viewer.Wait()
		if all, _, _ := p.count(q); all != 1 {
			t.Errorf("%s was asked of the origin %d times", q, all)
		}
	}
}

// notKept: what is missing now may be there in a moment.
func notKept(t *testing.T, base string, p *tap) {
	t.Helper()
	if resp, _ := askCDN(t, base+"144p/none.ts"); resp.StatusCode != 404 {
		t.Errorf("status %d", resp.StatusCode)
	}
	time.Sleep(2*time.Second + slack) // a target duration
	if resp, _ := askCDN(t, base+"144p/none.ts"); resp.StatusCode != 404 {
		t.Errorf("status %d", resp.StatusCode)
	}
	if all, _, _ := p.count("none.ts"); all != 2 {
		t.Errorf("a 404 of a target duration ago: the origin was asked %d times", all)
	}
	p.forget("none.ts") // no segment
}

// lull: a playlist that nobody asked for in a while is not shown to who comes first.
func lull(t *testing.T, h *house, base string) {
	t.Helper()
	awaitFurther(t, h.origin+"/live/live/360p/index.m3u8", 1) // than when it was asked for last
	before, err := get(t.Context(), h.origin+"/live/live/360p/index.m3u8")
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Second + slack)
	if _, text := askCDN(t, base+"360p/index.m3u8"); endOf(t, text) < endOf(t, before) {
		t.Errorf("after a lull: ends with %d, the origin's did so with %d seconds ago", endOf(t, text), endOf(t, before))
	}
}

// originAway: while the origin restarts viewers see a playlist that stalls, which
// players endure, and no error, which they do not.
func originAway(t *testing.T, base string, p *tap) {
	t.Helper()
	_, text := askCDN(t, base+"360p/index.m3u8")
	end := endOf(t, text)
	p.away.Store(true)
	time.Sleep(2*time.Second + slack)
	for range 3 {
		var all sync.WaitGroup
		for range 10 {
			all.Go(func() {
				resp, text := askCDN(t, base+"360p/index.m3u8")
				if resp.StatusCode != 200 || !strings.HasPrefix(text, "#EXTM3U") || endOf(t, text) < end {
					t.Errorf("the origin is away: %d %.60q", resp.StatusCode, text)
				}
			})
		}
		all.Wait()
		time.Sleep(300 * time.Millisecond)
	}
	p.away.Store(false)
	eventually(t, 10*time.Second, "the playlist goes on when the origin is back", func() error {
		resp, text := askCDN(t, base+"360p/index.m3u8")
		if resp.StatusCode != 200 || endOf(t, text) <= end {
			return fmt.Errorf("%d, still ends with %d", resp.StatusCode, end)
		}
		return nil
	})
}

func ranges(t *testing.T, base string) {
	t.Helper()
	_, text := askCDN(t, base+"240p/index.m3u8")
	var name string // of the last segment
	for line := range strings.Lines(text) {
		if !strings.HasPrefix(line, "#") {
			name = strings.TrimSpace(line)
		}
	}
	_, whole := askCDN(t, base+"240p/"+name)
	resp, part := askCDN(t, base+"240p/"+name, "Range", "bytes=188-375")
	if resp.StatusCode != 206 || part != whole[188:376] {
		t.Errorf("a range: %d, %d bytes", resp.StatusCode, len(part))
	}
}
