package output

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
	"weir/internal/transport/web"
	"weir/playlist"
)

// An ingest is an origin that answers as a test has it.
type ingest struct {
	response func(ctx context.Context, file string) error // nil: it takes all

	mu    sync.Mutex
	took  []string
	texts map[string]string // newest content
	tries map[string]int
}

func (g *ingest) Serve(ctx context.Context, req *web.Request) (*web.Response, error) {
	if req.Method == "GET" { // as an origin that has no edge of the channel
		return web.NewResponse(404, nil), nil
	}
	file := strings.TrimPrefix(req.Path, "/ingest/c/")
	g.mu.Lock()
	if g.tries == nil {
		g.tries, g.texts = map[string]int{}, map[string]string{}
	}
	g.tries[file]++
	g.mu.Unlock()
	if g.response != nil {
		if err := g.response(ctx, file); errors.As(err, new(*web.Error)) {
			return web.ErrorResponse(err), nil // as one answers that is elsewhere
		} else if err != nil {
			return nil, err
		}
	}
	all, err := io.ReadAll(req.Body)
	if err != nil {
		return nil, err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.took = append(g.took, file)
	g.texts[file] = string(all)
	return web.NewResponse(200, nil), nil
}

func (g *ingest) files(suffix string) (list []string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, f := range g.took {
		if strings.HasSuffix(f, suffix) {
			list = append(list, f)
		}
	}
	return list
}

func (g *ingest) media(t *testing.T, rendition string) *playlist.Media {
	t.Helper()
	g.mu.Lock()
	defer g.mu.Unlock()
	m, err := playlist.ParseMedia([]byte(g.texts[rendition+"/index.m3u8"]))
	if err != nil {
		t.Fatal(rendition, err)
	}
	return m
}

// A channel is an Output that runs, with what it reported.
type channel struct {
	*Output
	t    *testing.T
	mu   sync.Mutex
	errs []string
}

func start(t *testing.T, origins ...*ingest) *channel {
	t.Helper()
	c := &channel{t: t}
	var err error
	o := Options{Channel: "c", Segment: 2 * time.Second, Report: func(err error) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.errs = append(c.errs, err.Error())
	}}
	for _, g := range origins {
		o.Ingest = append(o.Ingest, g)
	}
	if c.Output, err = New(o); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); c.Run(ctx) }()
	t.Cleanup(func() { stop(); <-done })
	return c
}

func (c *channel) reports() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.errs)
}

var (
	header = &fragment.Header{Tracks: []cmaf.Single{{Track: cmaf.Track{Kind: cmaf.Video}, Init: emptyBox("ini0")}, {Track: cmaf.Track{Kind: cmaf.Video}, Init: emptyBox("ini1")}, {Track: cmaf.Track{Kind: cmaf.Audio}, Init: emptyBox("ini2")}}}
	three  = []Rendition{{Name: "720p", Kind: "video", Rate: 3e6}, {Name: "360p", Track: 1, Kind: "video", Rate: 1e6}, {Name: "en", Track: 2, Kind: "audio", Language: "en", Rate: 1e5}}
)

// play writes media for so long, in chunks of half a second as they come, with a key frame each 2 s.
func (c *channel) play(s *Stream, from, to time.Duration, size int) {
	const chunk = 500 * time.Millisecond
	for at := from; at < to; at += chunk {
		time.Sleep(chunk)
		for track := range header.Tracks {
			s.Write(fragment.Chunk{Track: track, Start: fragment.Zero + at, Duration: chunk, Samples: 1, Key: track == 2 || at%(2*time.Second) == 0, Bytes: fmt.Appendf(make([]byte, size), "[%d %v]", track, at)})
		}
	}
}

// An origin has to know the renditions and their init segments when the first segment comes, and a playlist names
// only what is there.
func TestFilesArriveInTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		c := start(t, g)
		c.play(c.Begin(header, three, time.Now(), true), 0, 6*time.Second, 0)
		synctest.Wait()
		if g.took[0] != "master.m3u8" {
			t.Error(g.took)
		}
		for _, r := range three {
			var got []string
			for _, f := range g.took {
				if path.Dir(f) == r.Name {
					got = append(got, path.Ext(f))
				}
			}
			if strings.Join(got, "") != ".mp4.m4s.m3u8.m4s.m3u8.m4s.m3u8" {
				t.Errorf("%s: %v", r.Name, got)
			}
			m := g.media(t, r.Name)
			last := m.Segments[2]
			if len(m.Segments) != 3 || !m.Segments[0].Discontinuity || last.Discontinuity || last.Duration != 2*time.Second || !strings.HasSuffix(g.texts[r.Name+"/"+last.URI], "5.5s]") {
				t.Errorf("%s: %+v", r.Name, m)
			}
		}
		if errs := c.reports(); errs != nil {
			t.Error(errs)
		}
	})
}

// What an origin refuses for good is not tried again, and what comes after it is.
func TestRefusals(t *testing.T) {
	for _, status := range []int{401, 409, 410, 413} {
		synctest.Test(t, func(t *testing.T) {
			refused := ""
			g := &ingest{}
			g.response = func(_ context.Context, file string) error {
				if strings.HasPrefix(file, "720p") && path.Ext(file) == ".m4s" && (refused == "" || refused == file) {
					refused = file
					return web.Errorf(status, "because")
				}
				return nil
			}
			c := start(t, g)
			c.play(c.Begin(header, three, time.Now(), true), 0, 8*time.Second, 0)
			synctest.Wait()
			if g.tries[refused] != 1 || len(g.files(".m4s")) != 11 {
				t.Errorf("%d: %d tries, %v", status, g.tries[refused], g.took)
			}
			if errs := c.reports(); len(errs) != 1 || !strings.Contains(errs[0], "because") || !strings.Contains(errs[0], refused) {
				t.Errorf("%d: %q", status, errs)
			}
		})
	}
}

// Media are published also where an origin has no use for the list of renditions.
func TestAListOfRenditionsThatIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{response: func(_ context.Context, file string) error {
			if file == "master.m3u8" {
				return web.Errorf(415, "what is that")
			}
			return nil
		}}
		c := start(t, g)
		c.play(c.Begin(header, three, time.Now(), true), 0, 4*time.Second, 0)
		synctest.Wait()
		if n := len(g.files(".m4s")); n != 6 || g.tries["master.m3u8"] != 3 || len(c.reports()) != 1 {
			t.Errorf("%d segments, %d tries, %q", n, g.tries["master.m3u8"], c.reports())
		}
	})
}

// An operator reads a line every ten seconds, and not one for each file.
func TestFailuresAreReportedSeldom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{response: func(context.Context, string) error { return web.Errorf(401, "no such key") }}
		c := start(t, &ingest{}, g)
		c.play(c.Begin(header, three, time.Now(), true), 0, 30*time.Second, 0)
		synctest.Wait()
		if errs := c.reports(); len(errs) != 3 || !strings.HasPrefix(errs[2], "origin 2: ") || !strings.Contains(errs[2], "more files in the last 10s") {
			t.Errorf("%q", errs)
		}
	})
}

// After 5 s nothing is missing at an origin that was restarted. After a minute it goes on with what is new, and knows
// again what it needs for that.
func TestAnOriginThatWasAway(t *testing.T) {
	for _, away := range []time.Duration{5 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			forgot := false
			g := &ingest{}
			g.response = func(_ context.Context, file string) error {
				if since := time.Since(began); since > 4200*time.Millisecond && since < 4200*time.Millisecond+away {
					if !forgot {
						forgot = true
						g.mu.Lock()
						clear(g.texts)
						g.mu.Unlock()
					}
					if away < retryFor {
						return web.Errorf(503, "it starts")
					}
					return errors.New("connection refused")
				}
				return nil
			}
			c := start(t, g)
			c.play(c.Begin(header, three, began, true), 0, away+20*time.Second, 0)
			time.Sleep(10 * time.Second)
			synctest.Wait()
			for _, f := range []string{"master.m3u8", "720p/" + path.Base(g.media(t, "720p").Segments[0].Map.URI), "en/" + path.Base(g.media(t, "en").Segments[0].Map.URI)} {
				if g.texts[f] == "" {
					t.Errorf("%v away: %s is missing", away, f)
				}
			}
			missing := 0
			for _, r := range three {
				for _, s := range g.media(t, r.Name).Segments {
					if g.texts[r.Name+"/"+s.URI] == "" {
						missing++
					}
				}
			}
			if missing > 0 || away < retryFor && len(g.files(".m4s")) != 3*12 {
				t.Errorf("%v away: %d segments of the playlists are missing, %d came", away, missing, len(g.files(".m4s")))
			}
			if errs := c.reports(); away < retryFor && len(errs) > 0 {
				t.Errorf("%v away: %q", away, errs)
			}
		})
	}
}

// An origin that takes connections and nothing else holds up no other one, and is tried again.
func TestAnOriginThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		good, bad := &ingest{}, &ingest{}
		bad.response = func(ctx context.Context, _ string) error {
			if time.Since(began) > 35*time.Second {
				return nil
			}
			<-ctx.Done()
			return ctx.Err()
		}
		c := start(t, good, bad)
		s := c.Begin(header, three, began, true)
		c.play(s, 0, 20*time.Second, 0)
		synctest.Wait()
		if n := len(good.files(".m4s")); n != 30 {
			t.Errorf("the other origin has %d segments, want 30", n)
		}
		c.play(s, 20*time.Second, 60*time.Second, 0)
		synctest.Wait()
		if files := bad.files(".m4s"); len(files) < 3*20 || !slices.Contains(bad.files(""), "master.m3u8") {
			t.Errorf("it has %d segments afterwards", len(files))
		}
	})
}

// An origin that takes a byte now and then is waited for, however long a segment is.
func TestASlowOriginIsNoneThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{response: func(_ context.Context, file string) error {
			if path.Ext(file) == ".m4s" {
				time.Sleep(9 * time.Second)
			}
			return nil
		}}
		c := start(t, g)
		s := c.Begin(header, three[:1], time.Now(), false)
		for at := time.Duration(0); at < 40*time.Second; at += 500 * time.Millisecond { // one long segment
			time.Sleep(500 * time.Millisecond)
			s.Write(fragment.Chunk{Start: fragment.Zero + at, Duration: 500 * time.Millisecond, Key: at == 0, Bytes: []byte("x")})
		}
		s.End()
		synctest.Wait()
		if n := len(g.files(".m4s")); n != 1 || c.reports() != nil {
			t.Errorf("%d segments, %v", n, c.reports())
		}
	})
}

// Fifty channels of 8 Mbit/s must not fill the memory while an origin is away.
func TestWhatWaitsForAnOriginIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{response: func(context.Context, string) error { return errors.New("connection refused") }}
		c := start(t, g)
		s := c.Begin(header, three, time.Now(), true)
		most := int64(0)
		for i := range 40 {
			c.play(s, time.Duration(i)*time.Second, time.Duration(i+1)*time.Second, 500_000) // 3 MB a second
			all := int64(0)
			for _, r := range c.renditions {
				n, _ := r.pushers[0].media.waiting()
				all += n
			}
			most = max(most, all)
		}
		if most > maxBacklog+7<<20 || most < maxBacklog/2 {
			t.Errorf("%d MB wait", most>>20)
		}
		if errs := strings.Join(c.reports(), "\n"); !strings.Contains(errs, "the upload backlog is full") {
			t.Errorf("%s", errs)
		}
	})
}

// A player stays on the renditions that it found at its start. Each of them continues at a change of the source,
// however long the channel has run, and a slate leaves no renditions of its own behind.
func TestRenditionsContinueWithEverySource(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		g := &ingest{}
		c := start(t, g)
		f := func(source []Rendition, want map[string]int) { // by rendition, the track that it carries
			t.Helper()
			c.play(c.Begin(header, source, time.Now(), true), 0, 4*time.Second, 0)
			time.Sleep(time.Hour)
			if len(c.renditions) != len(want) {
				t.Errorf("%d renditions, want %v", len(c.renditions), want)
			}
			for name, track := range want {
				m := g.media(t, name)
				last := g.texts[name+"/"+m.Segments[len(m.Segments)-1].URI]
				if !strings.HasPrefix(last, fmt.Sprintf("[%d ", track)) || !m.Segments[len(m.Segments)-2].Discontinuity || m.Next() != c.number+2 {
					t.Errorf("%s ends with %s before segment %d, want track %d before %d", name, last, m.Next(), track, c.number+2)
				}
			}
			if master := g.texts["master.m3u8"]; !strings.Contains(master, `LANGUAGE="en"`) {
				t.Errorf("a language is lost:\n%s", master)
			}
		}
		slate := []Rendition{{Name: "480p", Kind: "video", Rate: 2e6}, {Name: "audio", Track: 2, Kind: "audio"}}
		german := []Rendition{three[0], three[1], {Name: "de", Track: 2, Kind: "audio", Language: "de"}}
		f(three, map[string]int{"720p": 0, "360p": 1, "en": 2})
		f(slate, map[string]int{"720p": 0, "360p": 0, "en": 2})
		f(german, map[string]int{"720p": 0, "360p": 1, "en": 2, "de": 2})
		f(three, map[string]int{"720p": 0, "360p": 1, "en": 2, "de": 2})

		for n := range 2 * maxRenditions { // a source that declares another language each time
			german[2].Name, german[2].Language = fmt.Sprint("l", n), fmt.Sprint("l", n)
			c.Begin(header, german, time.Now(), true)
		}
		if len(c.renditions) != maxRenditions {
			t.Errorf("%d renditions", len(c.renditions))
		}
	})
}

// emptyBox stands for an init segment.
func emptyBox(name string) []byte { return append([]byte{0, 0, 0, 8}, name...) }
