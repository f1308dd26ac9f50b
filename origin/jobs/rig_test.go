package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weir/encoder/relay"
	"weir/encoder/transcode"
	"weir/internal/base/backoff"
	"weir/internal/protocol/api"
	"weir/internal/storage/disk"
	"weir/internal/transport/web"
	"weir/origin/film"
)

// pieceTime is how long a capitals takes for a piece, which is a minute of film.
const pieceTime = 10 * time.Second

// capitals is a Transcoder that makes a piece of each letter of a source, and writes it in capitals. A ? cannot be
// probed, and a ! cannot be encoded.
type capitals struct {
	mu      sync.Mutex
	encoded []int       // the pieces that it has finished
	fault   error       // of all pieces
	killed  atomic.Bool // the next piece fails
}

func (c *capitals) finished() []int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Sorted(slices.Values(c.encoded))
}

func (c *capitals) Plan(_ context.Context, src transcode.Source, s transcode.Settings, _ transcode.Options) (*transcode.Plan, error) {
	text, err := os.ReadFile(src.Path)
	if bytes.ContainsRune(text, '?') && !s.AcceptDamage {
		return nil, fmt.Errorf("%s: probe: %w", src.Name, transcode.ErrBadFile)
	}
	p := &transcode.Plan{Name: src.Name, Duration: time.Duration(len(text)) * time.Minute}
	for n := range text {
		p.Pieces = append(p.Pieces, transcode.Piece{Name: "letter " + strconv.Itoa(n), Weight: 1})
	}
	return p, err
}

func letterOf(ctx context.Context, src transcode.Source, n int) ([]byte, error) {
	if src.Remote == nil {
		text, err := os.ReadFile(src.Path)
		if n >= len(text) {
			return nil, errors.Join(err, io.ErrUnexpectedEOF)
		}
		return text[n : n+1], nil
	}
	req, _ := http.NewRequestWithContext(ctx, http.MethodGet, src.Remote.(relay.File).URL, nil)
	req.Header = src.Remote.(relay.File).Header.Clone()
	req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", n, n))
	resp, err := src.Remote.(relay.File).Client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusPartialContent {
		return nil, errors.New(resp.Status)
	}
	return io.ReadAll(resp.Body)
}

func (c *capitals) EncodePiece(ctx context.Context, p *transcode.Plan, n int, src transcode.Source, dir string, o transcode.Options) error {
	letter, err := letterOf(ctx, src, n)
	if err = errors.Join(err, c.fault, os.Mkdir(dir, 0o700)); err != nil {
		return err
	}
	if !backoff.Sleep(ctx, pieceTime) {
		return ctx.Err()
	}
	err = o.Room(1)
	if string(letter) == "!" {
		err = transcode.ErrBadFile
	} else {
		killed := c.killed.Swap(false)
		if killed {
			err = errors.New("signal: terminated")
		}
	}
	if err != nil {
		return fmt.Errorf("%s: encode %s: %w", src.Name, p.Pieces[n].Name, err)
	}
	c.mu.Lock()
	c.encoded = append(c.encoded, n)
	c.mu.Unlock()
	return os.WriteFile(filepath.Join(dir, "letter.txt"), bytes.ToUpper(letter), 0o600)
}

func (*capitals) CheckPiece(_ *transcode.Plan, _ int, dir string) error {
	_, err := os.Stat(filepath.Join(dir, "letter.txt"))
	return err
}

func (*capitals) Assemble(_ context.Context, p *transcode.Plan, pieceDir func(int) string, dir string, _ transcode.Options) ([]string, error) {
	var all []byte
	for n := range p.Pieces {
		letter, err := os.ReadFile(filepath.Join(pieceDir(n), "letter.txt"))
		if err != nil {
			return nil, err
		}
		all = append(all, letter...)
	}
	return nil, errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "index.m3u8"), all, 0o600))
}

// shelf is a Library in which a film is the text of its index.m3u8, and that is also its version.
type shelf struct {
	mu          sync.Mutex
	films       map[string]string
	generations map[string]int64
	beside      map[string]film.Sidecars
	adds        int
	fault       error
}

func (s *shelf) CheckName(name string) error {
	if name == "" || strings.ContainsAny(name, "./") {
		return api.Errorf(http.StatusBadRequest, "bad_name", "%q is no name", name)
	}
	return nil
}

func (*shelf) Loaded() bool                  { return true }
func (*shelf) Refresh(context.Context) error { return nil }

func (s *shelf) Newest(name string) (film.Info, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	text, ok := s.films[name]
	if !ok {
		return film.Info{}, false
	}
	b := s.beside[name]
	return film.Info{Name: name, Version: text, Source: b.Source, Title: b.Title, Description: b.Description, Facts: b.Facts}, true
}

func (s *shelf) List() (all []film.Info) {
	var names []string
	s.set(func() { names = slices.Collect(maps.Keys(s.films)) })
	for _, name := range names {
		if i, ok := s.Newest(name); ok {
			all = append(all, i)
		}
	}
	return all
}

// SetSidecars leaves out subtitles that have a ?.
func (s *shelf) SetSidecars(_ context.Context, name string, b film.Sidecars) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.setSidecars(name, b), s.fault
}

func (s *shelf) setSidecars(name string, b film.Sidecars) (notes []string) {
	b.Subtitles = slices.DeleteFunc(slices.Clone(b.Subtitles), func(x film.SubtitleFile) bool {
		if bytes.ContainsRune(x.Text, '?') {
			notes = append(notes, x.Name+" is left out: it has no cues")
		}
		return bytes.ContainsRune(x.Text, '?')
	})
	if s.beside == nil {
		s.beside = map[string]film.Sidecars{}
	}
	s.beside[name] = b
	return notes
}

func (s *shelf) Generation(name string) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.generations[name]
}

// write sets a film, or removes it if text is "". The caller holds s.mu.
func (s *shelf) write(name, text string) {
	s.generations[name] = max(s.generations[name]+1, time.Now().UnixMilli())
	delete(s.beside, name)
	s.films[name] = text
	if text == "" {
		delete(s.films, name)
	}
}

// change is what another origin or an operator does to a film.
func (s *shelf) change(name, text string) { s.set(func() { s.write(name, text) }) }

func (s *shelf) AddWith(_ context.Context, name string, generation int64, folder fs.FS, b film.Sidecars, _ func(done, total int64)) (film.Info, []string, error) {
	text, err := fs.ReadFile(folder, "index.m3u8")
	if err != nil {
		return film.Info{}, nil, fmt.Errorf("%w: %w", film.ErrBadFolder, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fault != nil {
		return film.Info{}, nil, s.fault
	}
	if s.generations[name] != generation && s.films[name] != string(text) {
		return film.Info{}, nil, film.ErrChanged
	}
	s.write(name, string(text))
	s.adds++
	return film.Info{Name: name, Version: string(text)}, s.setSidecars(name, b), nil
}

func (s *shelf) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// gauge is a disk that has as much room as the test says.
type gauge struct {
	disk.FS
	free atomic.Int64
}

func (g *gauge) Free(string) (int64, error) { return g.free.Load(), nil }

type logText struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *logText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logText) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.b.String(), text)
}

// A rig is an origin's queue under a fake clock.
type rig struct {
	*testing.T
	*Queue
	options  Options
	watched  string // "": no folder is
	tree     string // the library; "": there is none
	shelf    *shelf
	capitals *capitals
	disk     *gauge
	log      *logText
	registry *prometheus.Registry
	stop     func()
}

const (
	keepFree = 1 << 30
	settle   = 30 * time.Second
)

func newRig(t *testing.T, workers int, change ...func(*rig)) *rig {
	r := &rig{T: t, shelf: &shelf{films: map[string]string{}, generations: map[string]int64{}}, capitals: &capitals{}, disk: &gauge{FS: disk.OS()}, log: &logText{}}
	r.disk.free.Store(2 * keepFree)
	dir := t.TempDir()
	r.options = Options{Dir: filepath.Join(dir, "jobs"), Room: Room{r.disk, dir, keepFree}, Library: r.shelf, Transcoder: r.capitals, Workers: workers,
		Settings: func() Settings { return Settings{MaxSize: 1 << 20, MaxJobs: 4} }, Log: slog.New(slog.NewTextHandler(r.log, nil))}
	for _, f := range change {
		f(r)
	}
	r.start()
	t.Cleanup(func() { r.stop() })
	return r
}

func (r *rig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) start() {
	r.registry = prometheus.NewRegistry()
	r.options.Registerer = r.registry
	q, err := Open(r.options)
	r.must(err)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = q.Run(ctx) })
	if r.watched != "" {
		running.Go(func() { _ = q.Watch(ctx, r.watched, settle) })
	}
	if r.tree != "" {
		running.Go(func() { _ = q.WatchLibrary(ctx, r.tree, settle) })
	}
	r.Queue, r.stop = q, func() { cancel(); running.Wait() }
}

func (r *rig) restart() { r.stop(); r.start() }

func (r *rig) add(name, text string) {
	r.Helper()
	_, err := r.Add(r.Context(), api.JobRequest{Film: name, File: name + ".mkv", Replace: true}, strings.NewReader(text))
	r.must(err)
}

func (r *rig) job(name string) api.Job {
	r.Helper()
	j, err := r.Get(name)
	r.must(err)
	return j
}

// ends waits for a job's end, and fails the test unless that is as wanted.
func (r *rig) ends(name string, want api.JobState, inError ...string) api.Job {
	r.Helper()
	for limit := time.Now().Add(time.Hour); !r.job(name).State.Ended() && time.Now().Before(limit); {
		time.Sleep(100 * time.Millisecond)
	}
	j := r.job(name)
	if j.State != want || slices.ContainsFunc(inError, func(s string) bool { return !strings.Contains(j.Error, s) }) {
		r.Fatalf("job %+v, want %s with %q", j, want, inError)
	}
	return j
}

// has fails the test unless the library has these films and no others, as NAME=TEXT.
func (r *rig) has(want ...string) {
	r.Helper()
	var got []string
	r.shelf.set(func() {
		for name, text := range r.shelf.films {
			got = append(got, name+"="+text)
		}
	})
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.Fatalf("the library has %q, want %q", got, want)
	}
}

// noWork fails the test if there is more than records in the directory of jobs.
func (r *rig) noWork() {
	r.Helper()
	entries, _ := os.ReadDir(r.options.Dir)
	for _, e := range entries {
		if e.IsDir() {
			r.Fatalf("%s is left", e.Name())
		}
	}
}

func (r *rig) refused(reason string, err error) {
	r.Helper()
	if web.ReasonOf(err) != reason {
		r.Fatalf("error %v, want one for %s", err, reason)
	}
}

// counted fails the test unless a series has a value.
func (r *rig) counted(name, label string, want float64) {
	r.Helper()
	families, err := r.registry.Gather()
	r.must(err)
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == name && (label == "" || m.Label[0].GetValue() == label) {
				if got := m.GetCounter().GetValue() + m.GetGauge().GetValue(); got != want {
					r.Fatalf("%s{%s} is %v, want %v", name, label, got, want)
				}
				return
			}
		}
	}
	r.Fatalf("there is no %s{%s}", name, label)
}

// A cable carries requests to the dispatcher of a rig. The publishers farm and rival may see films, studio may not;
// each has its name and -key as secret.
type cable struct {
	to      *Dispatcher
	cut     atomic.Bool
	damaged atomic.Bool // it changes the letter in results
}

func (r *rig) cable() *cable {
	return &cable{to: &Dispatcher{Queue: r.Queue, Publisher: func(secret string) (string, bool) {
		name := map[string]string{"farm-key": "farm", "rival-key": "rival", "studio-key": "studio"}[secret]
		return name, name != "" && name != "studio"
	}}}
}

func (c *cable) RoundTrip(req *http.Request) (*http.Response, error) {
	in := &web.Request{Method: req.Method, Path: req.URL.Path}
	if req.Body != nil {
		defer req.Body.Close()
		body, err := io.ReadAll(req.Body)
		if err != nil {
			return nil, err
		}
		if c.damaged.Load() && req.Method == http.MethodPut {
			body[tarBlock]++
		}
		in.Body = bytes.NewReader(body)
	}
	if c.cut.Load() {
		return nil, errors.New("no route to host")
	}
	for name := range req.Header {
		in.Header.Set(name, req.Header.Get(name))
	}
	resp, err := c.to.Serve(req.Context(), in)
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	defer resp.Close()
	var body bytes.Buffer
	if d, ok := resp.Body.(web.Drainer); ok {
		_, err = d.Drain(req.Context(), &body)
	} else if resp.Body != nil {
		_, err = web.Copy(req.Context(), &body, resp.Body, 0)
	} else {
		err = nil
	}
	return &http.Response{StatusCode: resp.Status, Status: strconv.Itoa(resp.Status), Header: http.Header{"Content-Range": {resp.Get("Content-Range")}}, Body: io.NopCloser(&body)}, err
}

// A machine runs a Worker with one piece at a time.
type machine struct {
	*capitals
	*cable
	dir  string
	stop func()
}

func (r *rig) machine(name, key string, fault error) *machine {
	m := &machine{capitals: &capitals{fault: fault}, cable: r.cable(), dir: r.TempDir()}
	w := &Worker{Origins: []*url.URL{{Scheme: "http", Host: "origin", Path: "/"}}, Key: key, Machine: name, Pieces: 1, Room: Room{FS: disk.OS(), Dir: m.dir},
		Transcoder: m.capitals, Client: &http.Client{Transport: m.cable}, Log: r.options.Log}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = w.Run(ctx) })
	m.stop = func() { cancel(); running.Wait() }
	r.Cleanup(m.stop)
	return m
}
