package playout

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/internal/format/timedtext"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
	"weir/playlist"
)

// A film is what a test says of a programme. The media of a segment are its path.
type film struct {
	name, version  string
	length         time.Duration
	segment, audio time.Duration // 0: 6 s, and the same
	silentEnd      time.Duration // by which its audio ends early
	heights        []int         // none: 360
	languages      []string      // none: en
	subtitles      []string
	breaks         []time.Duration // at which it has discontinuities
	ts, encrypted  bool
	init           func([]byte) []byte                                                  // changes its init segments
	edit           func(m *playlist.Multivariant, track func(name, init string) string) // changes its multivariant playlist
}

// A library serves films to all origins of a test.
type library struct {
	t *testing.T

	mu      sync.Mutex // guards the rest
	files   map[string][]byte
	current map[string]Programme
	series  map[string][]string
	holds   map[Programme]int
	down    bool
	reads   int
	finds   int

	seriesUnknown error
}

func read(t testing.TB, name string) []byte {
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// at runs a test under a fake clock that begins at a time in UTC.
func at(t *testing.T, when string, f func(t *testing.T, l *library)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(date(when)))
		f(t, &library{t: t, files: map[string][]byte{}, current: map[string]Programme{}, holds: map[Programme]int{}})
	})
}

func date(text string) time.Time {
	t, err := time.Parse(time.DateTime, text)
	if err != nil {
		panic(err)
	}
	return t
}

func box(name string, body ...[]byte) []byte {
	all := slices.Concat(body...)
	return slices.Concat(binary.BigEndian.AppendUint32(nil, uint32(8+len(all))), []byte(name), all)
}

// firstTime is the media time at which the films begin.
const firstTime = 100 * time.Second

func (l *library) add(f film) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if f.segment == 0 {
		f.segment = 6 * time.Second
	}
	if f.audio == 0 {
		f.audio = f.segment
	}
	if f.heights == nil {
		f.heights = []int{360}
	}
	if f.languages == nil && !f.ts {
		f.languages = []string{"en"}
	}
	dir := "/vod/" + f.name + "/v" + f.version + "/"
	track := func(name, init string, scale, each time.Duration) string {
		m := &playlist.Media{Type: playlist.VOD, EndList: true}
		l.files[dir+name+"/init.mp4"] = read(l.t, "testdata/"+init)
		if f.init != nil {
			l.files[dir+name+"/init.mp4"] = f.init(l.files[dir+name+"/init.mp4"])
		}
		length := f.length
		if init == "audio.init" {
			length -= f.silentEnd
		}
		for t := time.Duration(0); t < length; t += each {
			s := playlist.Segment{URI: fmt.Sprint(len(m.Segments), ".m4s"), Duration: min(each, length-t), Map: &playlist.Map{URI: "init.mp4"}, Discontinuity: slices.Contains(f.breaks, t)}
			tfdt := binary.BigEndian.AppendUint64([]byte{1, 0, 0, 0}, uint64((firstTime+t)/time.Millisecond*scale/1000))
			l.files[dir+name+"/"+s.URI] = slices.Concat(box("moof", box("traf", box("tfhd", []byte{0, 0, 0, 0, 0, 0, 0, 1}), box("tfdt", tfdt))), box("mdat", []byte(dir+name+"/"+s.URI)))
			if f.ts {
				s.Map, l.files[dir+name+"/"+s.URI] = nil, read(l.t, "../../internal/format/mpegts/testdata/h264-aac.ts")
			}
			if f.encrypted {
				s.Key = &playlist.Key{Method: "AES-128", URI: "key"}
			}
			m.Segments = append(m.Segments, s)
		}
		l.files[dir+name+"/index.m3u8"] = m.Append(nil)
		return name + "/index.m3u8"
	}
	m, v := &playlist.Multivariant{}, playlist.Variant{}
	for i, language := range f.languages {
		v.Audio = "a"
		m.Renditions = append(m.Renditions, playlist.Rendition{Type: "AUDIO", GroupID: "a", Name: language, Language: language, Default: i == 0, Autoselect: true, URI: track(language, "audio.init", 48000, f.audio)})
	}
	for _, language := range f.subtitles { // in one file, with a cue each second
		v.Subtitles = "s"
		text := fmt.Sprintf("\ufeffWEBVTT\r\nX-TIMESTAMP-MAP=LOCAL:00:00:00.000,MPEGTS:%d\r\n\r\n", firstTime/time.Second*90000)
		for t := time.Duration(0); t < f.length; t += time.Second {
			text += fmt.Sprintf("%s --> %s line:1\r\n%s %s %v\r\n\r\n", timedtext.Stamp(t), timedtext.Stamp(t+time.Second/2), f.name, language, t)
		}
		l.files[dir+language+".vtt"] = []byte(text)
		l.files[dir+language+".m3u8"] = (&playlist.Media{EndList: true, Segments: []playlist.Segment{{URI: language + ".vtt", Duration: f.length}}}).Append(nil)
		m.Renditions = append(m.Renditions, playlist.Rendition{Type: "SUBTITLES", GroupID: "s", Name: language, Language: language, URI: language + ".m3u8"})
	}
	for _, h := range f.heights {
		v.Width, v.Height, v.Bandwidth, v.URI = h*16/9, h, int64(h)*3000, track(fmt.Sprint(h, "p"), "video.init", 12800, f.segment)
		m.Variants = append(m.Variants, v)
	}
	if f.edit != nil {
		f.edit(m, func(name, init string) string { return track(name, init, 48000, f.audio) })
	}
	l.files[dir+"index.m3u8"], l.current[f.name] = m.Append(nil), Programme{f.name, "v" + f.version, dir}
}

func (l *library) with(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f()
}

func (l *library) Serve(_ context.Context, req *web.Request) (*web.Response, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.reads++
	data, ok := l.files[req.Path]
	switch {
	case l.down:
		return nil, errors.New("the bucket is away")
	case !ok:
		return web.NewResponse(http.StatusNotFound, nil), nil
	}
	return web.Select(req, web.NewResponse(http.StatusOK, web.Bytes(data))), nil
}

// A site is an origin with the channel "tv", and a viewer who holds all of its playlists to the rules.
type site struct {
	*Playout
	t       *testing.T
	l       *library
	cfg     Channel
	journal blob.Store
	bucket  blob.Store
	pair    func() (bool, []string)
	jumped  func(time.Duration) time.Duration
	log     *slog.Logger
	stop    func()
	rules   map[string]*bench.Rulebook
	lists   map[string]*playlist.Media
	bodies  map[string]string // by URL; nil: media are not fetched

	others      func() map[string]web.Handler
	unavailable func(Programme) error
}

func (l *library) origin(cfg Channel, bucket blob.Store, schedule ...string) *site {
	if cfg.Segment == 0 {
		cfg.Segment = 6 * time.Second
	}
	s := &site{t: l.t, l: l, cfg: cfg, journal: blob.NewMemory(), bucket: bucket, rules: map[string]*bench.Rulebook{}, lists: map[string]*playlist.Media{}, bodies: map[string]string{}}
	s.cfg.Schedule = entries(l.t, schedule...)
	s.start()
	l.t.Cleanup(func() { s.stop() })
	return s
}

func entries(t testing.TB, lines ...string) (list []Entry) {
	for _, line := range lines {
		e, err := ParseEntry(line)
		if err != nil {
			t.Fatal(err)
		}
		list = append(list, e)
	}
	return list
}

func (s *site) start() {
	l := s.l
	p, err := New(Options{Source: l, Journal: s.journal, Bucket: s.bucket, Pair: s.pair, ClockJumped: s.jumped, Log: s.log,
		Others: s.others, Unavailable: s.unavailable,
		Find: func(names []string) (found map[string]Programme, _ error) {
			l.with(func() { found, l.finds = maps.Clone(l.current), l.finds+1 })
			maps.DeleteFunc(found, func(name string, _ Programme) bool { return !slices.Contains(names, name) })
			return found, nil
		},
		Episodes: func(series string) (names []string, err error) {
			l.with(func() { names, err = l.series[series], l.seriesUnknown })
			return names, err
		},
		Hold: func(p Programme) func() {
			l.with(func() { l.holds[p]++ })
			return func() { l.with(func() { l.holds[p]-- }) }
		}})
	if err != nil {
		s.t.Fatal(err)
	}
	s.Playout = p
	s.reload()
	ctx, cancel := context.WithCancel(context.Background())
	var done sync.WaitGroup
	done.Go(func() { _ = p.Run(ctx) })
	s.stop = func() { cancel(); done.Wait() }
	synctest.Wait()
}

func (s *site) restart() { s.stop(); s.start() }

func (s *site) reload(schedule ...string) {
	if schedule != nil {
		s.cfg.Schedule = entries(s.t, schedule...)
	}
	if err := s.Configure(map[string]Channel{"tv": s.cfg}); err != nil {
		s.t.Fatal(err)
	}
	synctest.Wait()
}

// get returns the status and the body for a path below the channel's.
func (s *site) get(file string) (int, string) {
	file, query, _ := strings.Cut(file, "?")
	resp, err := s.Viewers(nil).Serve(context.Background(), &web.Request{Method: http.MethodGet, Path: path.Join("/live/tv", file), Query: query})
	if err != nil {
		return web.StatusOf(err), err.Error()
	}
	defer resp.Close()
	body, err := web.ReadAll(context.Background(), resp.Body, 1<<30)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.Status, string(body)
}

func (s *site) text(file string) string {
	s.t.Helper()
	status, body := s.get(file)
	if status != http.StatusOK {
		s.t.Fatalf("%s at %v: %d %s", file, time.Now().UTC(), status, body)
	}
	return body
}

func (s *site) media(file string) *playlist.Media {
	s.t.Helper()
	m, err := playlist.ParseMedia([]byte(s.text(file)))
	if err != nil {
		s.t.Fatal(err)
	}
	return m
}

// look checks each rendition that the channel has ever named, and returns the text of all.
func (s *site) look() string {
	s.t.Helper()
	all := s.text("index.m3u8")
	for line := range strings.Lines(all) {
		before, _, ok := strings.Cut(line, "/index.m3u8")
		if name := before[strings.LastIndexByte(before, '"')+1:]; ok && s.rules[name] == nil {
			s.rules[name] = &bench.Rulebook{Strict: true, Fetch: func(uri string) error { return s.fetch(name + "/" + uri) }}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.rules)) {
		text := s.text(name + "/index.m3u8")
		m, err := playlist.ParseMedia([]byte(text))
		if err != nil {
			s.t.Fatal(err)
		}
		if broken := s.rules[name].Check(m); len(broken) > 0 {
			s.t.Fatalf("%s at %v: %q\n%s", name, time.Now().UTC(), broken, text)
		}
		s.lists[name], all = m, all+text
	}
	if broken := bench.Together(slices.Collect(maps.Values(s.lists))...); len(broken) > 0 {
		s.t.Fatalf("at %v: %q\n%s", time.Now().UTC(), broken, all)
	}
	return all
}

func (s *site) fetch(file string) error {
	if s.bodies == nil {
		return nil
	}
	status, body := s.get(file)
	if was, ok := s.bodies[file]; status != http.StatusOK || ok && was != body {
		return fmt.Errorf("status %d, %q after %q", status, body, was)
	}
	s.bodies[file] = body
	return nil
}

// watch looks at all origins every so often.
func watch(length, every time.Duration, sites ...*site) {
	sites[0].t.Helper()
	for end := time.Now().Add(length); time.Now().Before(end); {
		time.Sleep(every)
		synctest.Wait()
		for _, s := range sites {
			s.look()
		}
	}
}

func same(sites ...*site) {
	sites[0].t.Helper()
	for _, s := range sites[1:] {
		if a, b := sites[0].look(), s.look(); a != b {
			s.t.Fatalf("at %v one origin has\n%s\nand another\n%s", time.Now().UTC(), a, b)
		}
	}
}

// sources returns the paths of the programmes' segments that segments of a rendition consist of.
func (s *site) sources(rendition string, list ...playlist.Segment) (paths []string) {
	for _, x := range list {
		for _, rest := range strings.Split(s.text(rendition+"/"+x.URI), "mdat")[1:] {
			path, _, _ := strings.Cut(rest, "\x00") // the size of the next box
			paths = append(paths, path)
		}
	}
	return paths
}

// newest returns the first source of a rendition's newest segment.
func (s *site) newest(rendition string) string {
	m := s.media(rendition + "/index.m3u8")
	return s.sources(rendition, m.Segments[len(m.Segments)-1])[0]
}

func (s *site) warns(want string) {
	s.t.Helper()
	status, _ := s.Status("tv")
	if all := strings.Join(status.Warnings.Texts(), "\n"); !strings.Contains(all, want) || want == "" && all != "" {
		s.t.Fatalf("warnings: %q, want %q", all, want)
	}
}
