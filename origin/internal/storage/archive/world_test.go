package archive_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"weir/bench"
	"weir/internal/storage/blob"
	"weir/internal/storage/blob/blobtest"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin"
	"weir/playlist"
)

// A world is a bucket and origins under a fake clock. It remembers what live viewers of channel c got.
type world struct {
	*testing.T
	bucket *blob.Memory
	config origin.Channel
	nodes  []*node
	split  atomic.Bool // the link of a pair drops everything
	began  time.Time

	sums map[string]uint32             // of media, by rendition and name
	seen map[string][]playlist.Segment // by rendition, in the order that they were listed
}

// usual keeps a month, in packs of five minutes, of which the disk has two minutes.
var usual = origin.Channel{TargetDuration: 6 * time.Second, DVR: 2 * time.Minute, Archive: 720 * time.Hour}

// byMinute keeps packs of a minute.
var byMinute = origin.Channel{TargetDuration: 6 * time.Second, DVR: time.Minute, Archive: 2 * time.Hour}

// brief keeps packs of five seconds.
var brief = origin.Channel{TargetDuration: 6 * time.Second, DVR: time.Minute, Archive: 10 * time.Minute}

const segment = 15 * bench.Unit

var renditions = []string{"a", "b"}

func inWorld(t *testing.T, config origin.Channel, f func(w *world)) {
	t.Helper()
	inWorldAt(t, time.Date(2027, 3, 1, 11, 52, 0, 0, time.UTC), config, f)
}

func inWorldAt(t *testing.T, now time.Time, config origin.Channel, f func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(now))
		w := &world{T: t, bucket: blob.NewMemory(), config: config, began: time.Now(), sums: map[string]uint32{}, seen: map[string][]playlist.Segment{}}
		defer func() {
			for _, n := range w.nodes {
				n.stop()
				if t.Failed() {
					t.Logf("an origin's log:\n%s", n.log.String())
				}
			}
		}()
		f(w)
	})
}

// at returns the time so long after the world began.
func (w *world) at(d time.Duration) time.Time { return w.began.Add(d).UTC() }

// keys returns those in the bucket that have a prefix.
func (w *world) keys(prefix string) (list []string) {
	for info := range w.bucket.List(w.Context(), prefix, "") {
		list = append(list, info.Key)
	}
	return list
}

// stored returns the bytes of all objects.
func (w *world) stored() (n int64) {
	for info := range w.bucket.List(w.Context(), "", "") {
		n += info.Size
	}
	return n
}

// A node is a machine with an origin, and with its own way to the bucket.
type node struct {
	w      *world
	disk   *disktest.Fake
	bucket *blobtest.Faulty
	opts   origin.Options
	log    lockedBuffer
	run    atomic.Pointer[process]
}

type process struct {
	*origin.Origin
	reg    *prometheus.Registry
	slab   *spool.Slab
	ctx    context.Context
	cancel context.CancelFunc
	ended  chan struct{}
}

type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *lockedBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

// machine returns a node with an empty disk that is not started.
func (w *world) machine() *node {
	n := &node{w: w, disk: disktest.NewFake(), bucket: blobtest.NewFaulty(w.bucket)}
	n.opts = origin.Options{Defaults: w.config, Bucket: n.bucket, OpenIngest: true, Store: &origin.Store{Dir: "/data", KeepFree: 1}}
	w.nodes = append(w.nodes, n)
	return n
}

func (w *world) origin() *node { return w.machine().start() }

// pair returns two origins that know each other.
func (w *world) pair() (a, b *node) {
	a, b = w.machine(), w.machine()
	w.link(a, b)
	return a, b
}

// link starts two nodes as a pair.
func (w *world) link(a, b *node) {
	link := func(to *node) *origin.Peer {
		return &origin.Peer{Client: web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if w.split.Load() || to.run.Load() == nil {
				<-ctx.Done()
				return nil, context.Cause(ctx)
			}
			if req.Body != nil {
				all, _ := io.ReadAll(req.Body)
				req.Body = bytes.NewReader(all)
			}
			return to.serve(ctx, req, (*process).PeerHandler)
		})}
	}
	a.opts.Peer, b.opts.Peer = link(b), link(a)
	a.start()
	b.start()
	time.Sleep(time.Second)
}

func (n *node) start() *node {
	p := &process{reg: prometheus.NewRegistry(), slab: spool.NewSlab(spool.SlabOptions{}), ended: make(chan struct{})}
	o := n.opts
	o.Store.FS, o.Registerer, o.Slab, o.Log = n.disk.FS(), p.reg, p.slab, slog.New(slog.NewTextHandler(&n.log, nil))
	var err error
	if p.Origin, err = origin.New(o); err != nil {
		n.w.Fatal(err)
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	go func() { defer close(p.ended); _ = p.Run(p.ctx) }()
	n.run.Store(p)
	synctest.Wait()
	return n
}

// stop ends the process, and looks for what it did not give back.
func (n *node) stop() {
	p := n.run.Swap(nil)
	if p == nil {
		return
	}
	p.cancel()
	<-p.ended
	synctest.Wait()
	_ = p.Close() // it fails after a kill
	synctest.Wait()
	if p.slab.InUse() != 0 || n.bucket.Open() != 0 {
		n.w.Errorf("%d bytes and %d bodies are held after the end", p.slab.InUse(), n.bucket.Open())
	}
}

// crash ends the process in the middle of whatever it does, and starts the next.
func (n *node) crash() {
	n.disk.Kill(rand.New(rand.NewPCG(1, 2)))
	n.stop()
	n.start()
}

// serve passes a request to the process as a socket would: the response's body is a copy.
func (n *node) serve(ctx context.Context, req *web.Request, handler func(*process) web.Handler) (*web.Response, error) {
	p := n.run.Load()
	if p == nil {
		return nil, io.ErrClosedPipe
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	resp, err := handler(p).Serve(ctx, req)
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	defer resp.Close()
	var text []byte
	if resp.Body != nil {
		if text, err = web.ReadAll(ctx, resp.Body, 1<<30); err != nil {
			return nil, err
		}
	}
	return &web.Response{Status: resp.Status, Header: resp.Flatten(), Body: web.Bytes(text)}, context.Cause(ctx)
}

type answer struct {
	status int
	header web.Header
	body   string
}

func (n *node) get(target string, header ...string) answer {
	n.w.Helper()
	file, query, _ := strings.Cut(target, "?")
	resp, err := n.serve(context.Background(), &web.Request{Method: "GET", Path: file, Query: query, Header: web.NewHeader(header...)}, (*process).Viewers)
	if err != nil {
		n.w.Errorf("GET %s: %v", target, err)
		return answer{}
	}
	text, _ := web.ReadAll(context.Background(), resp.Body, 1<<30)
	return answer{resp.Status, resp.Header, string(text)}
}

// is fails unless a request gets that status, and a body with these words.
func (n *node) is(target string, status int, words ...string) answer {
	n.w.Helper()
	a := n.get(target)
	if a.status != status || slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(a.body, w) }) {
		n.w.Errorf("GET %s: %d %.300s, want %d with %q", target, a.status, a.body, status, words)
	}
	return a
}

func (n *node) metric(name string, values ...string) (sum float64) {
	families, _ := n.run.Load().reg.Gather()
	for _, f := range families {
		for _, m := range f.GetMetric() {
			if f.GetName() == name && (len(values) == 0 || slices.ContainsFunc(m.GetLabel(), func(l *dto.LabelPair) bool { return l.GetValue() == values[0] })) {
				sum += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return sum
}

func (n *node) logged(words string) {
	n.w.Helper()
	if !strings.Contains(n.log.String(), words) {
		n.w.Errorf("the log lacks %q", words)
	}
}

// reads returns how many requests that read the node has sent to the bucket.
func (n *node) reads() int { return n.bucket.Calls(blobtest.Get) + n.bucket.Calls(blobtest.List) }

// An encoder pushes channel c to a node.
type encoder struct {
	*bench.Feed
	to *node
}

func (n *node) encoder(o bench.FeedOptions) *encoder {
	e := &encoder{to: n}
	o.Ingest = web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		return e.to.serve(ctx, req, (*process).Ingest)
	})
	o.Channel, o.Units = "c", int(segment/bench.Unit)
	if o.Rungs == nil {
		o.Rungs = []bench.Rung{{Path: "a", Source: "lo"}, {Path: "b", Source: "hi"}}
	}
	var err error
	if e.Feed, err = bench.NewFeed(o); err != nil {
		n.w.Fatal(err)
	}
	return e
}

// run has encoders push for so long, while a viewer of each watches live and must get every segment at once.
func (w *world) run(d time.Duration, encoders ...*encoder) {
	w.Helper()
	for range d / segment {
		time.Sleep(segment - 100*time.Millisecond)
		for _, e := range encoders {
			if err := e.Step(w.Context()); err != nil {
				w.Fatal(err)
			}
		}
		time.Sleep(100 * time.Millisecond)
		began := time.Now()
		for _, e := range encoders {
			e.to.watch()
		}
		if time.Since(began) > 0 {
			w.Fatalf("live viewers waited for %v", time.Since(began))
		}
	}
}

func (n *node) watch() {
	w := n.w
	w.Helper()
	for _, r := range renditions {
		m, err := playlist.ParseMedia([]byte(n.get("/live/c/" + r + "/index.m3u8").body))
		if err != nil {
			continue // it has not begun
		}
		for _, s := range m.Segments {
			if _, ok := w.sums[r+"/"+s.URI]; ok {
				continue
			}
			w.seen[r], w.sums[r+"/"+s.URI] = append(w.seen[r], s), 0
			if !s.Gap {
				w.sums[r+"/"+s.URI] = sum(n.is("/live/c/"+r+"/"+s.URI, 200).body)
			}
			if s.Map != nil {
				w.sums[r+"/"+s.Map.URI] = sum(n.is("/live/c/"+r+"/"+s.Map.URI, 200).body)
			}
		}
	}
}

func sum(s string) uint32 { return crc32.ChecksumIEEE([]byte(s)) }

// span returns the directory of a span between two times of the world; without an end if to is 0.
func (w *world) span(from, to time.Duration) string {
	s := playlist.Span{Start: w.at(from)}
	if to != 0 {
		s.End = w.at(to)
	}
	return "/live/c/" + s.String() + "/"
}

// play fetches the playlist of a rendition in a directory and all that it lists, which must be what live viewers got.
func (n *node) play(dir, rendition string) *playlist.Media {
	w := n.w
	w.Helper()
	a := n.get(dir + rendition + "/index.m3u8")
	m, err := playlist.ParseMedia([]byte(a.body))
	if err != nil {
		w.Fatalf("%s%s: %d %.200s", dir, rendition, a.status, a.body)
	}
	inits := map[string]bool{}
	for _, s := range m.Segments {
		files := []string{s.URI}
		if s.Gap {
			files = nil
		}
		if s.Map != nil && !inits[s.Map.URI] {
			files, inits[s.Map.URI] = append(files, s.Map.URI), true
		}
		for _, file := range files {
			if got := n.get(path.Join(dir, rendition, file)); got.status != 200 || sum(got.body) != w.sums[rendition+"/"+path.Base(file)] {
				w.Fatalf("%s%s/%s is not what it was live: %d %.100q", dir, rendition, file, got.status, got.body)
			}
		}
	}
	return m
}

// whole fails unless the playlists in a directory have just what live viewers saw between two times.
func (n *node) whole(dir string, from, to time.Duration) {
	w := n.w
	w.Helper()
	n.is(dir+"index.m3u8", 200, "a/index.m3u8", "b/index.m3u8")
	for _, r := range renditions {
		var got, want []string
		line := func(s *playlist.Segment) string {
			return fmt.Sprint(path.Base(s.URI), " ", s.ProgramDateTime.Format(time.TimeOnly), " ", s.Duration, " ", s.Gap)
		}
		for _, s := range n.play(dir, r).Segments {
			got = append(got, line(&s))
		}
		for _, s := range w.seen[r] {
			if s.ProgramDateTime.Before(w.at(to)) && s.ProgramDateTime.Add(s.Duration).After(w.at(from)) {
				want = append(want, line(&s))
			}
		}
		if !slices.Equal(got, want) || len(want) == 0 {
			i := 0
			for i < min(len(got), len(want)) && got[i] == want[i] {
				i++
			}
			w.Fatalf("%s%s lists %d segments for %d, and from the %dth on\n%q for\n%q", dir, r, len(got), len(want), i, got[i:min(i+3, len(got))], want[i:min(i+3, len(want))])
		}
	}
}

// has is whole for a closed span.
func (n *node) has(from, to time.Duration) {
	n.w.Helper()
	n.whole(n.w.span(from, to), from, to)
}

// once fails if the bucket has the media of a segment twice.
func (w *world) once() {
	w.Helper()
	names := map[string]bool{}
	for _, key := range w.keys("archive/packs/") {
		for _, name := range segmentsOf(w.T, w.bucket, key) {
			if names[name] {
				w.Fatalf("%s is in the bucket twice", name)
			}
			names[name] = true
		}
	}
}

// segmentsOf returns the rendition, epoch and number of the segments that a pack has media of.
func segmentsOf(t *testing.T, s blob.Store, key string) (list []string) {
	t.Helper()
	all, err := blob.ReadAll(t.Context(), s, key, 1<<30)
	var index struct {
		Renditions []struct {
			Name     string
			Segments []struct {
				E string
				N uint64
				G bool
			}
		}
	}
	if err = errors.Join(err, json.NewDecoder(bytes.NewReader(all)).Decode(&index)); err != nil {
		t.Fatal(err)
	}
	for _, r := range index.Renditions {
		for _, s := range r.Segments {
			if !s.G {
				list = append(list, fmt.Sprint(r.Name, "/", s.E, "-", s.N))
			}
		}
	}
	return list
}
