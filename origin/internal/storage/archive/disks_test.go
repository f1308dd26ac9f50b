package archive_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/format/mpegts/streamtest"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
	"weir/origin"
)

// onDisk has no archive.
var onDisk = announced(origin.Channel{TargetDuration: 6 * time.Second, DVR: time.Hour})

// A fleet is three origins that share records, and read each other's disks.
type fleet struct {
	a, b, c  *node
	requests atomic.Int64
	cutOff   atomic.Pointer[node] // it counts as alive, and does not respond
}

func (w *world) fleet() *fleet {
	db, err := records.Open(records.Options{})
	if err != nil {
		w.Fatal(err)
	}
	w.Cleanup(func() { _ = db.Close() })
	f := &fleet{a: w.machine(), b: w.machine(), c: w.machine()}
	for _, n := range w.nodes {
		if w.config.Archive == 0 {
			n.opts.Bucket = nil
		}
		n.opts.Records, n.opts.Fleet = db, true
		n.opts.Others = func() map[string]web.Handler {
			all := map[string]web.Handler{}
			for i, other := range w.nodes {
				if other != n && other.run.Load() != nil {
					all[fmt.Sprint("origin", i+1)] = f.client(other)
				}
			}
			return all
		}
		n.start()
	}
	return f
}

func (f *fleet) client(to *node) web.Handler {
	return web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
		f.requests.Add(1)
		if f.cutOff.Load() == to {
			<-ctx.Done()
			return nil, context.Cause(ctx)
		}
		return to.serve(ctx, req, (*process).FleetHandler)
	})
}

// tour has the nodes publish channel c in turn, each for so long. It returns the last one's encoder.
func (w *world) tour(each time.Duration, nodes ...*node) (e *encoder) {
	var from []byte
	for i, n := range nodes {
		if i > 0 {
			from = nodes[i-1].drain()
		}
		n.place(uint64(i+1), from)
		e = n.encoder(bench.FeedOptions{})
		w.run(each, e)
	}
	return e
}

func (n *node) record(name string, start, end time.Time) {
	n.w.Helper()
	if _, err := n.run.Load().MakeAsset(n.w.Context(), origin.AssetRequest{Asset: name, Channel: "c", Start: start, End: end}); err != nil {
		n.w.Fatal(err)
	}
}

func TestCatchUpSpansMovesWithoutABucket(t *testing.T) {
	tier.Long(t)
	inWorld(t, onDisk, func(w *world) {
		f := w.fleet()
		w.tour(minute, f.a, f.b, f.c, f.a)
		for _, span := range [][2]time.Duration{{0, 230}, {10, 50}, {70, 110}, {50, 130}, {170, 200}} {
			f.a.has(span[0]*time.Second, span[1]*time.Second)
		}
		if m := f.a.play(w.span(0, 0), "a"); m.EndList || len(m.Segments) != 40 {
			t.Errorf("start-over has %d segments, ended: %t", len(m.Segments), m.EndList)
		}
		dir := w.span(0, 230*time.Second)
		if v := streamtest.Judge([]byte(f.a.file(dir).body)); v.Faults != nil || v.Lasts.Round(segment) != time.Duration(len(f.a.play(dir, "a").Segments))*segment {
			t.Errorf("as a file: %+v", v)
		}
		if mpd := f.a.is(dir+"index.mpd", 200).body; strings.Count(mpd, "<Period ") != 4 {
			t.Errorf("the MPD is\n%s", mpd)
		}

		f.b.kill()
		if m := f.a.play(w.span(0, 0), "a"); len(m.Segments) != 30 {
			t.Errorf("without the second origin there are %d segments", len(m.Segments))
		}
		f.b.start().moves().Yield("c")
		time.Sleep(15 * time.Second)
		f.a.has(0, 230*time.Second)
	})
}

func TestCatchUpPlaysBeforeTheNextOriginPublishes(t *testing.T) {
	inWorld(t, onDisk, func(w *world) {
		f := w.fleet()
		w.tour(minute, f.a)
		f.b.place(2, f.a.drain())
		f.a.crash()
		f.b.has(0, 50*time.Second)
		if waited := time.Since(w.at(minute)); waited > 0 {
			t.Errorf("viewers waited for %v", waited)
		}
	})
}

func TestWhatAnOriginHasPublishedItselfCostsNoRequest(t *testing.T) {
	inWorld(t, onDisk, func(w *world) {
		f := w.fleet()
		w.tour(minute, f.a, f.b)
		f.b.has(70*time.Second, 110*time.Second)
		if n := f.requests.Load(); n > 0 {
			t.Errorf("%d requests", n)
		}
	})
}

// Players retry after 503, and give up after 404.
func TestAnOriginThatDoesNotRespondCostsOnlyItsOwnPart(t *testing.T) {
	tier.Long(t)
	inWorld(t, onDisk, func(w *world) {
		f := w.fleet()
		w.tour(30*minute, f.a, f.b) // more than a page each
		f.cutOff.Store(f.a)
		f.b.is("/live/c/a/"+w.seen["a"][0].URI, 503, "origin1")
		f.b.is("/live/c/a/"+w.seen["a"][299].URI, 404) // live viewers skip it
		f.cutOff.Store(f.c)
		time.Sleep(15 * time.Second)
		began := time.Now()
		f.b.is("/live/c/a/"+w.seen["a"][299].URI, 200)
		if waited := time.Since(began); waited > 100*time.Millisecond {
			t.Errorf("a live viewer waited for %v", waited)
		}
		f.b.has(minute, 40*minute)
		if waited, failures := time.Since(began), f.b.metric("weir_fleet_dvr_failures_total"); waited > 2*time.Second || failures != 2 {
			t.Errorf("viewers waited for %v, and %v requests failed", waited, failures)
		}
	})
}

func TestTheDisksHaveWhatTheBucketLacks(t *testing.T) {
	config := onDisk
	config.Archive = 720 * time.Hour
	inWorld(t, config, func(w *world) {
		f := w.fleet()
		f.a.stop()
		f.a.opts.MayWrite = func() error { return records.ErrNotAdopted }
		w.tour(minute, f.a.start(), f.b, f.c)
		f.c.has(0, 170*time.Second)
		f.c.record("show", w.at(0), w.at(170*time.Second))
		f.c.whole("/vod/show/", 0, 170*time.Second)
	})
}

func TestARecordingSpansMovesAndOutlivesItsOrigin(t *testing.T) {
	tier.Long(t)
	inWorld(t, onDisk, func(w *world) {
		f := w.fleet()
		f.c.stop()
		w.tour(minute, f.a, f.b, f.a)
		f.a.record("show", w.at(30*time.Second), w.at(150*time.Second))
		f.a.record("middle", w.at(70*time.Second), w.at(110*time.Second))
		f.a.record("all", time.Time{}, time.Time{})
		time.Sleep(time.Second)
		f.a.kill()
		f.b.stop()
		f.c.start().is("/vod/show/index.m3u8", 404)
		time.Sleep(5 * time.Second)
		f.b.start()
		time.Sleep(5 * time.Second)
		f.b.kill()
		f.c.whole("/vod/show/", 30*time.Second, 150*time.Second)
		f.c.whole("/vod/middle/", 70*time.Second, 110*time.Second)
		f.c.whole("/vod/all/", 0, 3*minute)
	})
}

func TestAnOriginWithoutRoomForACopyWarns(t *testing.T) {
	inWorld(t, onDisk, func(w *world) {
		f := w.fleet()
		f.b.stop()
		f.b.opts.Store.Max = 1000
		f.b.start()
		w.tour(minute, f.a)
		f.a.record("show", time.Time{}, time.Time{})
		time.Sleep(5 * time.Second)
		if got := fmt.Sprint(f.b.run.Load().AssetWarnings()); !strings.Contains(got, "asset show") || !strings.Contains(got, "store.max") {
			t.Errorf("the warnings are %s", got)
		}
	})
}

// The removed channel may have been encrypted, or for other subscribers.
func TestANewChannelLacksThePastOfARemovedOne(t *testing.T) {
	inWorld(t, onDisk, func(w *world) {
		f := w.fleet()
		w.tour(minute, f.a, f.b)
		f.b.remove()
		f.c.place(3, nil)
		w.run(minute, f.c.encoder(bench.FeedOptions{}))
		f.c.is(w.span(0, 50*time.Second)+"a/index.m3u8", 404)
		f.c.is("/live/c/a/"+w.seen["a"][0].URI, 404)
	})
}

// A machine that joins learns how deep a channel's DVR is from records, which may arrive after the channel.
func TestANewPeerCopiesTheDVROfWhichItLearnsLate(t *testing.T) {
	inWorld(t, onDisk, func(w *world) {
		a, b := w.origin(), w.machine()
		w.run(5*minute, a.encoder(bench.FeedOptions{}))
		a.record("show", w.at(0), w.at(minute))
		a.stop()
		b.opts.Defaults.DVR = 0
		w.link(a, b)
		time.Sleep(2 * time.Second)
		if err := b.run.Load().Configure(onDisk, nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		a.kill()
		time.Sleep(5 * time.Second)
		b.has(0, 4*minute)
		b.whole("/vod/show/", 0, minute)
	})
}
