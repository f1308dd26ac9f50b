package film

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

var (
	seeds     = flag.Int("seeds", 12, "how many seeds TestNothingConfirmedIsLostAndNothingRemovedReturns tries")
	firstSeed = flag.Int("seed", 0, "the first of them")
)

// A directory is a store.dir.
type directory struct {
	file    string
	objects blob.Store
}

// A machine runs one origin.
type machine struct {
	*site
	directory
	db    *records.DB
	way   *faultyStore
	ahead atomic.Int64 // its clock
	kill  func()
	old   *directory // a backup
}

// A world is a pair of origins, with or without a bucket, and what their operator knows.
type world struct {
	t        *testing.T
	random   *rand.Rand
	bucket   blob.Store // nil: each origin has its disk
	pair     [2]*machine
	split    atomic.Bool
	serial   byte
	added    map[versionID]byte // confirmed: the seed of its folder
	tried    map[versionID]byte // confirmed or not
	replaced map[string]bool    // the writes that were replaced by a confirmed change that knew of it
	ended    map[versionID]bool // replaced by a change, also by one that failed
}

// write identifies the change that made a record.
func (r *record) write() string { return fmt.Sprint(r.Name, r.By, r.Seen[r.By]) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (w *world) newDirectory() directory {
	return directory{filepath.Join(w.t.TempDir(), "records.db"), blob.NewMemory()}
}

func (w *world) start(m *machine, bucket blob.Store) {
	o := Options{Exclusive: bucket == nil}
	m.way = via(m.objects)
	if bucket != nil {
		m.way, o.Former = via(bucket), m.objects
		bucket = m.way
	}
	m.db = must(records.Open(records.Options{File: m.file, Bucket: bucket, Now: func() time.Time { return time.Now().Add(time.Duration(m.ahead.Load())) }}))
	o.Store, o.Records = m.way, m.db
	m.site = newSite(w.t, o)
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = m.db.Run(ctx) })
	s, db, way := m.site, m.db, m.way
	m.kill = sync.OnceFunc(func() {
		way.fail(refuse) // it writes nothing as it stops
		cancel()
		s.stop()
		running.Wait()
		_ = db.Close()
	})
	w.t.Cleanup(m.kill)
}

// copyOf returns a consistent copy of a running origin's directory.
func (w *world) copyOf(from directory, snapshot func(*bytes.Buffer) error) directory {
	to := w.newDirectory()
	var text bytes.Buffer
	err := errors.Join(snapshot(&text), os.WriteFile(to.file, text.Bytes(), 0o600))
	for _, key := range keysOf(w.t, from.objects, "") {
		err = errors.Join(err, writeObject(w.t.Context(), to.objects, key, must(blob.ReadAll(w.t.Context(), from.objects, key, 1<<20))))
	}
	if err != nil {
		w.t.Fatal(err)
	}
	return to
}

// pull is one direction of the link.
func (w *world) pull(to, from *machine) {
	over := func(h web.Handler) web.Handler {
		way := from.way
		return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
			if w.split.Load() || way.fault.Load() != nil {
				return nil, errOutage
			}
			return h.Serve(ctx, req)
		})
	}
	if to.db.Mirror().Pull(w.t.Context(), over(from.db.Mirror())) == nil {
		_ = to.Shared().Pull(w.t.Context(), over(from.Shared()))
	}
	synctest.Wait()
}

// settle lets the two exchange all that they will.
func (w *world) settle() {
	w.split.Store(false)
	for range 3 {
		w.pull(w.pair[0], w.pair[1])
		w.pull(w.pair[1], w.pair[0])
		elapse(maxCopyPause)
	}
}

func (w *world) adopt() {
	w.settle()
	for _, m := range w.pair {
		if _, err := m.Adopt(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
		w.settle()
	}
}

// change adds or removes a film. With dies, the origin is killed at one of the requests to its store.
func (w *world) change(m *machine, dies bool) {
	ctx, name := w.t.Context(), fmt.Sprint("film", w.random.IntN(3))
	if m.Refresh(ctx) != nil {
		return
	}
	if dies {
		m.way.fail(after(w.random.Int64N(20), errOutage))
		defer func() { m.kill(); w.start(m, w.bucket) }()
	}
	_, was := m.listing.get(name)
	var err error
	if w.random.IntN(3) == 0 {
		err = m.Remove(ctx, name)
	} else {
		w.serial++
		var info Info
		if info, _, err = m.AddWith(ctx, name, m.Generation(name), folderOf(w.serial, 1, 16), Sidecars{}, nil); err == nil {
			w.added[versionID{name, info.Version}] = w.serial
		}
		if _, now := m.listing.get(name); now.isFilm() && now != was && w.tried[now.id()] == 0 {
			w.tried[now.id()] = w.serial
		}
	}
	w.t.Logf("%p changes %s over %+v: %v", m, name, was, err)
	if _, now := m.listing.get(name); was.isFilm() && !now.names(was.id()) {
		w.replaced[was.write()], w.ended[was.id()] = w.replaced[was.write()] || err == nil, true
	}
}

// visit starts an origin once with a store that has films of the same names, and checks that the other is unmoved.
func (w *world) visit(m, other *machine) {
	w.adopt()
	before, own := other.List(), m.directory
	m.kill()
	m.directory = w.newDirectory()
	m.ahead.Store(int64(time.Hour))
	w.start(m, nil)
	m.add("film0", short(1))
	m.add("film1", short(1))
	m.remove("film1")
	m.kill()
	w.start(m, w.bucket)
	w.settle()
	elapse(erasedAfter)
	if after := other.List(); !reflect.DeepEqual(before, after) {
		w.t.Fatalf("a foreign store has changed\n%+v to\n%+v", before, after)
	}
	m.kill()
	m.directory = own
	w.start(m, w.bucket)
}

func (w *world) step() {
	i := w.random.IntN(2)
	m, other := w.pair[i], w.pair[1-i]
	step := w.random.IntN(24)
	w.t.Logf("%p: step %d", m, step)
	switch step {
	case 0, 1:
		w.change(m, true)
	case 2:
		m.kill()
		w.start(m, w.bucket)
	case 3, 4:
		w.split.Store(!w.split.Load())
	case 5:
		m.ahead.Store(int64(w.random.IntN(61)-30) * int64(24*time.Hour))
	case 6, 7:
		m.old = new(w.copyOf(m.directory, func(b *bytes.Buffer) error { return m.db.Snapshot(b) }))
	case 8, 9: // the disk dies, but not with the only copy of a change
		w.adopt()
		w.playLosers()
		m.kill()
		m.directory = w.newDirectory()
		if m.old != nil {
			m.directory = w.copyOf(*m.old, func(b *bytes.Buffer) error { _, err := b.Write(must(os.ReadFile(m.old.file))); return err })
		}
		w.start(m, w.bucket)
		if m.old == nil {
			w.settle()
		}
	case 10:
		w.visit(m, other)
	case 11:
		elapse(erasedAfter)
	case 12, 13, 14, 15:
		w.pull(m, other)
	default:
		w.change(m, false)
	}
	elapse(time.Duration(w.random.IntN(3)) * time.Second)
}

// check has the operator adopt what asks for it, and then looks for every film that they were told is stored.
func (w *world) check() {
	w.adopt()
	elapse(erasedAfter)
	a, b := w.pair[0], w.pair[1]
	if !reflect.DeepEqual(a.List(), b.List()) {
		w.t.Fatalf("the origins differ:\n%+v\n%+v", a.List(), b.List())
	}
	for _, info := range a.List() {
		_, r := a.listing.get(info.Name)
		w.play(info.Name)
		if w.replaced[r.write()] {
			w.t.Errorf("%s.%s has returned", info.Name, info.Version)
		}
	}
	w.playLosers()
	for id := range w.added {
		if info, _ := a.Get(id.name); info.Version != id.version && !w.ended[id] {
			w.t.Errorf("%s is lost", id)
		}
	}
}

// play checks that each origin plays a film without the other.
func (w *world) play(name string) {
	w.t.Helper()
	info, _ := w.pair[0].Get(name)
	w.split.Store(true)
	for _, m := range w.pair {
		m.plays("/vod/"+name+"/index.m3u8", folderOf(w.tried[versionID{name, info.Version}], 1, 16))
	}
}

// playLosers restores each change that has lost a conflict, and plays it.
func (w *world) playLosers() {
	m := w.pair[0]
	for _, c := range must(records.Conflicts(w.t.Context(), m.db)) {
		r := must(fromStore(c.Lost))
		_, was := m.listing.get(r.Name)
		w.t.Logf("%+v is restored over %+v", r, was)
		if err := records.Settle(w.t.Context(), m.db, c.ID, true); err != nil {
			w.t.Fatal(err)
		}
		w.ended[was.id()], w.replaced[was.write()] = true, true
		w.settle()
		if !r.Removed {
			w.play(r.Name)
		}
	}
}

// Origins are killed, cut off from each other, restored from old copies and started with wrong directories and clocks.
func TestNothingConfirmedIsLostAndNothingRemovedReturns(t *testing.T) {
	tier.Long(t)
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &world{t: t, random: rand.New(rand.NewPCG(uint64(seed), 0)), added: map[versionID]byte{}, tried: map[versionID]byte{},
					replaced: map[string]bool{}, ended: map[versionID]bool{}}
				if seed%2 == 1 {
					w.bucket = blob.NewMemory()
				}
				for i := range w.pair {
					w.pair[i] = &machine{directory: w.newDirectory()}
					w.start(w.pair[i], w.bucket)
				}
				w.pair[0].add("first", folderOf(0, 1, 16))
				w.settle()
				for range 40 {
					w.step()
				}
				w.check()
			})
		})
	}
}
