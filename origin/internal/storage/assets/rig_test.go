package assets

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/media"
	"weir/internal/storage/disk/disktest"
	"weir/internal/storage/records"
	"weir/internal/storage/seglog"
	"weir/internal/transport/spool"
	"weir/internal/transport/web"
	"weir/origin/internal/output/playback"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
	"weir/playlist"
)

// A node is the store and the library of one origin, on a fake disk.
type node struct {
	*testing.T
	*Library
	disk   *disktest.Fake
	config recording.Config
	rng    *rand.Rand
	peer   *node
	log    logBuffer
	file   string // of its records from its next start on; "": the library keeps its own
	db     *records.DB
	stop   func()
	lone   bool // from its next start on

	inFleet bool // likewise

	requests int // to the peer, for copies
	// link may change the peer's response, or fail in its place.
	link func(path string, resp *web.Response) (*web.Response, error)
}

type logBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.Buffer.Write(p)
}

// twoNodes runs f in a bubble with a fake clock.
func twoNodes(t *testing.T, seed uint64, f func(a, b *node)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(seed, 25))
		a, b := &node{T: t, disk: disktest.NewFake(), rng: rng}, &node{T: t, disk: disktest.NewFake(), rng: rng}
		a.peer, b.peer = b, a
		for _, n := range []*node{a, b} {
			n.config = recording.Config{Dir: "/data", KeepFree: 1}
			n.file = path.Join(t.TempDir(), "records.db")
			n.start()
			defer func() { n.stop() }()
		}
		f(a, b)
	})
}

func (n *node) start() {
	n.Helper()
	m, log := recording.NewMetrics(nil, nil), slog.New(slog.NewTextHandler(&n.log, nil))
	n.config.FS = n.disk.FS()
	store, err := recording.Open(recording.Options{Config: n.config, Pending: 1 << 30, Metrics: m, Log: log})
	if err != nil {
		n.Fatal(err)
	}
	lists, _ := dvr.NewCache(dvr.Options{Bytes: 1 << 20, Renderings: counter{}, Segments: counter{}})
	o := Options{Store: store, Reader: recording.NewReader(spool.NewSlab(spool.SlabOptions{}), 1<<22, m), Playlists: lists, Log: log, Paired: !n.lone}
	if n.file != "" {
		n.db, err = records.Open(records.Options{File: n.file, WasPaired: true})
		n.must(err)
		o.Records, o.Fleet = n.db, n.inFleet
	}
	l, err := Open(o)
	if err != nil {
		n.Fatal(err)
	}
	n.Library = l
	if l.own != nil {
		n.db = l.own.db
	}
	ctx, cancel := context.WithCancel(n.Context())
	var wg sync.WaitGroup
	wg.Go(func() { store.Run(ctx) })
	wg.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-time.After(2 * time.Second):
				files := store.Expire(now)
				l.Expire(now, &files)
				store.MakeRoom(files)
			}
		}
	})
	n.stop = func() {
		cancel()
		wg.Wait()
		l.Close()
		l.opts.Reader.Close()
		_, _ = store.Close(), n.db.Close()
	}
}

func (n *node) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

// powerCut cuts the power, and starts the next process on a disk that works.
func (n *node) powerCut() {
	n.Helper()
	n.disk.PowerCut(n.rng)
	n.stop()
	n.mend()
	n.start()
}

var faultyOps = []disktest.Op{disktest.Open, disktest.Create, disktest.Rename, disktest.Remove, disktest.Mkdir, disktest.ReadDir, disktest.SyncDir, disktest.Read, disktest.Write, disktest.Sync}

func (n *node) mend() {
	for _, op := range faultyOps {
		n.disk.Fail(op, nil)
	}
	n.disk.Room(-1)
}

// hear merges the peer's records, and does not tell the library yet.
func (n *node) hear() {
	n.Helper()
	n.must(n.db.Mirror().Pull(n.Context(), n.peer.db.Mirror()))
}

// catchUp applies the records, as Run does.
func (n *node) catchUp() {
	defer n.takeTurn()()
	n.sync()
}

// pull merges the peer's records, and copies what is lacking.
func (n *node) pull() error {
	n.hear()
	n.catchUp()
	return n.shared.copyLacking(n.Context(), []remote{{peer: n.toPeer()}})
}

func (n *node) toPeer() web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		n.requests++
		resp, err := n.peer.shared.Serve(ctx, req)
		if err != nil {
			resp = web.ErrorResponse(err)
		}
		if n.link != nil {
			return n.link(req.Path, resp)
		}
		return resp, nil
	})
}

// meet lets both nodes pull until nothing changes, and returns what both serve then.
func (n *node) meet() map[string]string {
	n.Helper()
	digests := func() string { return n.db.Mirror().Digest() + n.peer.db.Mirror().Digest() }
	var err error
	for i, was := 0, ""; was != digests(); i++ {
		was = digests()
		err = cmp.Or(n.pull(), n.peer.pull())
		if i > 5 {
			n.Fatal("the records keep changing")
		}
	}
	n.must(err)
	here, there := n.served(), n.peer.served()
	if fmt.Sprint(here) != fmt.Sprint(there) {
		n.Fatalf("one origin serves\n%.3000v\nand the other\n%.3000v", here, there)
	}
	return here
}

func (n *node) fetch(file string) (status int, body string) {
	n.Helper()
	m := playback.Mount{Renderings: counter{}, Find: func(_ context.Context, _, name, file string) (media.Source, string, error) {
		src, err := n.Source(name)
		return src, file, err
	}}
	_, resp, err := m.Respond(n.Context(), &web.Request{Method: "GET", Path: "/vod/" + file})
	if err != nil {
		resp = web.ErrorResponse(err)
	}
	defer resp.Close()
	p, _ := web.ReadAll(n.Context(), resp.Body, 1<<30)
	return resp.Status, string(p)
}

// served returns all that a viewer can get, by path, and what the operator is told by name.
func (n *node) served() map[string]string {
	n.Helper()
	all := map[string]string{}
	get := func(file string, want int) string {
		status, body := n.fetch(file)
		all[file] = body
		if status != want {
			n.Fatalf("%s: %d %.200s", file, status, body)
		}
		return body
	}
	for _, info := range n.List() {
		all[info.Asset] = fmt.Sprint(info)
		get(info.Asset+"/index.m3u8", 200)
		for _, r := range info.Renditions {
			dir := info.Asset + "/" + r + "/"
			m, err := playlist.ParseMedia([]byte(get(dir+"index.m3u8", 200)))
			if err != nil {
				n.Fatal(err)
			}
			for _, s := range m.Segments {
				if s.Map != nil {
					get(dir+s.Map.URI, 200)
				}
				if s.Gap {
					get(dir+s.URI, 404)
				} else if body := get(dir+s.URI, 200); !strings.HasPrefix(body, r+"/"+s.URI) {
					n.Fatalf("%s%s has the bytes %.40q", dir, s.URI, body)
				}
			}
		}
	}
	return all
}

// A channel keeps all that it has recorded, until its files have to make room.
type channel struct{ written chan []recording.Written }

func (c channel) BeginWrite(take func() []recording.Reserved)            { take() }
func (c channel) EndWrite(w []recording.Written, _ []recording.Reserved) { c.written <- w }
func (c channel) Expire(time.Time) (needed, available uint64)            { return 1, 0 }
func (c channel) Forget(uint64)                                          {}

// record records a channel of two renditions with segments of size bytes: of two epochs and two timelines, with a key
// and a gap. The cut has all but the first and the last of them.
func (n *node) record(segments, size int) (Cut, *recording.Recorder) {
	epoch := fmt.Sprintf("e%x", n.rng.Uint32())
	c, slab := channel{make(chan []recording.Written, 1)}, spool.NewSlab(spool.SlabOptions{})
	rec := n.opts.Store.Record(recording.Channel{Name: epoch, Epoch: epoch}, c, nil)
	cut := Cut{Channel: "news", Epoch: epoch}
	for _, name := range []string{"hi", "lo"} {
		r := Rendition{Name: name, Target: 2, Independent: true}
		for i := range segments + 2 {
			s := media.Segment{Number: uint64(100 + i), Epoch: epoch, Ext: ".m4s", Date: time.Now().UTC().Add(time.Duration(i) * 2001 * time.Millisecond), Duration: 2001 * time.Millisecond, Gap: i == 2}
			if i > 2 {
				s.Epoch, s.Timeline, s.Tags = epoch+"x", 1, &playlist.SegmentTags{Key: &playlist.Key{Method: "SAMPLE-AES", URI: "skd://key"}}
			}
			x := recording.Segment{Rendition: name, Number: s.Number, Date: s.Date, Duration: s.Duration, State: recording.SegmentState{Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext, Tags: s.Tags}}
			x.InitName = fmt.Sprintf("init-%s%d.mp4", name, s.Timeline)
			x.Init = []byte(x.InitName)
			if !s.Gap {
				x.Media = slab.NewBuffer([]byte(name + "/" + s.Name() + strings.Repeat(".", size)))
			}
			rec.Put([]recording.Segment{x}, recording.RenditionState{Name: name}, true)
			var body seglog.Ref
			for w := []recording.Written(nil); len(w) == 0; {
				w = <-c.written
				if len(w) > 0 {
					body = w[0].Media
				}
			}
			if i > 0 && i <= segments {
				r.Segments = append(r.Segments, dvr.Stored{Segment: s, Body: body})
			}
		}
		cut.Renditions = append(cut.Renditions, r)
		cut.Multivariant.Variants = append(cut.Multivariant.Variants, playlist.Variant{URI: name + "/index.m3u8", Bandwidth: int64(n.rng.Uint32()), FrameRate: 29.97})
	}
	return cut, rec
}

// make makes an asset of a channel that is gone afterwards.
func (n *node) make(name string, segments, size int) Info {
	n.Helper()
	d, err := n.Begin(name)
	if err != nil {
		n.Fatal(err)
	}
	cut, rec := n.record(segments, size)
	info, err := d.Make(n.Context(), cut, rec)
	if err != nil {
		n.Fatal(err)
	}
	rec.Discard()
	synctest.Wait()
	return info
}

func (n *node) remove(name string) {
	n.Helper()
	if err := n.Remove(name, ""); err != nil {
		n.Fatal(err)
	}
}

// onDisk returns the names in a directory, and the bytes of the log files below it.
func (n *node) onDisk(dir string) (names []string, bytes int64) {
	infos, _ := n.disk.FS().ReadDir(dir)
	for _, i := range infos {
		names = append(names, i.Name)
		if i.Dir {
			_, below := n.onDisk(path.Join(dir, i.Name))
			bytes += below
		} else if strings.HasSuffix(i.Name, ".weirlog") {
			bytes += i.Size
		}
	}
	return names, bytes
}

// fails demands an error with all these words.
func (n *node) fails(err error, words ...string) {
	n.Helper()
	for _, w := range words {
		if err == nil || !strings.Contains(err.Error(), w) {
			n.Errorf("the error is %v, want one with %q", err, w)
		}
	}
}

// edit has the link change the bodies of responses to paths with a word in them. Checksums in the header fit.
func (n *node) edit(word string, change func(body string) string) {
	n.link = func(path string, resp *web.Response) (*web.Response, error) {
		if !strings.Contains(path, word) || resp.Status != 200 {
			return resp, nil
		}
		defer resp.Close()
		p, err := web.ReadAll(n.Context(), resp.Body, 1<<30)
		return send([]byte(change(string(p)))), err
	}
}
