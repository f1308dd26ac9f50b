package archive_test

import (
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/blob/blobtest"
	"weir/internal/storage/disk/disktest"
	"weir/origin"
	"weir/origin/internal/storage/assets"
	"weir/playlist"
)

const minute = time.Minute

// A viewer who goes back beyond the disk gets the segments that were live, under their names, from any origin.
func TestSpansReachIntoTheBucket(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	for _, ts := range []bool{false, true} {
		inWorld(t, usual, func(w *world) {
			n := w.origin()
			w.run(20*minute, n.encoder(bench.FeedOptions{TS: ts}))
			n.has(minute, 10*minute) // across the hour
			n.has(7*minute, 19*minute+30*time.Second)
			n.whole(w.span(2*minute+3*time.Second, 0), 2*minute+3*time.Second, time.Hour)
			n.is(w.span(2*minute+3*time.Second, 0)+"index.m3u8", 200, "#EXT-X-START:TIME-OFFSET=3")
			n.is(w.span(10*minute, 21*minute)+"a/index.m3u8", 404, "not_over")
			n.is(w.span(10*minute, 30*minute)+"index.m3u8", 200, path.Base(w.span(10*minute, 20*minute))+"/a/index.m3u8") // the running programme
			if packs := w.keys("archive/packs/"); len(packs) != 4 {
				t.Errorf("the packs are %q", packs)
			}
			w.once()

			stranger := w.origin()
			stranger.is("/live/c/a/"+w.seen["a"][30].URI, 200) // before any playlist
			stranger.has(minute, 17*minute)
			stranger.is(w.span(10*minute, 19*minute)+"a/index.m3u8", 404, "not_over") // the bucket lacks the last period
			stranger.is(w.span(10*minute, 30*minute)+"index.m3u8", 200, path.Base(w.span(10*minute, 18*minute+5*time.Second))+"/a/index.m3u8")
			if live, past := n.get(w.span(19*minute, 20*minute)+"index.m3u8"), stranger.get(w.span(minute, 2*minute)+"index.m3u8"); live.body != past.body {
				t.Errorf("the renditions are\n%s\nfor\n%s", past.body, live.body)
			}
			for _, file := range []string{"index.m3u8", "a/index.m3u8", "a/x-1.ts", "a/init-0.mp4", "../x-1.ts", "a/../x-1.ts", "@1/index.m3u8", path.Base(w.span(-time.Hour, -minute)) + "/a/index.m3u8"} {
				stranger.is("/live/c/"+file, 404)
			}
			stranger.is(w.span(-48*time.Hour, 10*minute)+"a/index.m3u8", 400, "span_too_long", "24 hours")
			stranger.is(w.span(-800*time.Hour, 0)+"a/index.m3u8", 404, "channels.*.archive")
		})
	}
}

// A start-over goes on growing while its beginning leaves the disk, and players that update it by deltas agree.
func TestAnOpenSpanOnlyGrows(t *testing.T) {
	tier.Unraced(t)
	inWorld(t, brief, func(w *world) {
		n := w.origin()
		e := n.encoder(bench.FeedOptions{})
		w.run(minute, e)
		target, before, deltas := w.span(20*time.Second, 0)+"a/index.m3u8", "", 0
		var held *playlist.Media
		for i := 0; held == nil || !held.EndList; i++ {
			w.run(segment, e)
			text := n.is(target, 200).body
			if !strings.HasPrefix(text, before) || i > 100 {
				t.Fatalf("it was\n%s\nand is\n%s", before, text)
			}
			before = text
			update, err := playlist.ParseUpdate([]byte(n.get(target + "?_HLS_skip=YES").body))
			if held == nil {
				held, _ = playlist.ParseMedia([]byte(text))
			}
			if err == nil {
				held, err = playlist.Merge(held, update)
			}
			if err != nil || string(held.Append(nil)) != text {
				t.Fatalf("an update makes another playlist (%v) than\n%s", err, text)
			}
			if update.Skip != nil {
				deltas++
			}
			z, err := gzip.NewReader(strings.NewReader(n.get(target, "Accept-Encoding", "gzip").body))
			if err != nil {
				t.Fatal(err)
			}
			if plain, err := io.ReadAll(z); err != nil || string(plain) != text {
				t.Fatalf("compressed it is %v\n%s", err, plain)
			}
		}
		if len(held.Segments) != 101 || deltas != 83 || n.bucket.Bytes(blobtest.Get) == 0 {
			t.Errorf("it ends with %d segments, after %d delta updates and %d bytes from the bucket", len(held.Segments), deltas, n.bucket.Bytes(blobtest.Get))
		}
	})
}

// The bucket is away for hours, at first silent and then refusing. Live viewers notice nothing, what the disk has is
// served, and afterwards the archive is whole.
func TestAnOutageOfHoursIsCaughtUp(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	inWorld(t, usual, func(w *world) {
		n := w.origin()
		e := n.encoder(bench.FeedOptions{})
		w.run(12*minute, e)
		n.bucket.Stall()
		for _, most := range []time.Duration{4 * time.Second, 0} {
			began := time.Now()
			a := n.is(w.span(minute, 2*minute)+"a/index.m3u8", 503, "archive_unavailable", "store.s3")
			if took := time.Since(began); took > most || a.header.Get("Retry-After") == "" {
				t.Errorf("the refusal took %v, and has %v", took, a.header)
			}
		}
		n.is("/live/c/a/"+w.seen["a"][3].URI, 503, "archive_unavailable")
		n.is("/live/c/a/"+strings.Replace(w.seen["a"][3].URI, "-", "-1", 1), 404, "not_yet")
		w.run(20*minute, e)
		n.bucket.Outage(true)
		n.bucket.Resume()
		w.run(30*minute, e)
		n.crash()
		asked := n.reads() + n.bucket.Calls(blobtest.Put)
		w.run(90*minute, e)
		asked = n.reads() + n.bucket.Calls(blobtest.Put) - asked
		if asked > 90*31 {
			t.Errorf("%d requests went to a bucket that is down", asked)
		}
		n.has(13*minute, 20*minute)
		warnings := strings.Join(n.run.Load().ArchiveWarnings().Texts(), "\n")
		if behind := n.metric("weir_archive_behind_seconds"); behind < 2*3600 || !strings.Contains(warnings, blobtest.ErrOutage.Error()) || !strings.Contains(warnings, "behind by 2h") {
			t.Errorf("it is %v s behind, and warns: %s", behind, warnings)
		}
		full := n.metric("weir_store_bytes")

		n.bucket.Outage(false)
		w.run(7*minute, e)
		if left := n.metric("weir_store_bytes"); left > full/8 || n.metric("weir_archive_behind_seconds") > 0 || n.metric("weir_archive_lost_total") > 0 || len(n.run.Load().ArchiveWarnings()) > 0 {
			t.Errorf("the disk has %v bytes of %v, and the origin warns: %s", left, full, n.run.Load().ArchiveWarnings())
		}
		w.origin().has(0, 152*minute)
		w.once()
	})
}

// The disk fills during an outage: the oldest segments are lost and counted, and the rest is uploaded.
func TestWhatTheDiskCannotKeepIsACountedHole(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	inWorld(t, usual, func(w *world) {
		n := w.machine()
		n.opts.Store.Max = 16 << 20
		e := n.start().encoder(bench.FeedOptions{TS: true, Pad: 64 << 10})
		w.run(9*minute, e)
		n.bucket.Outage(true)
		w.run(21*minute, e)
		n.bucket.Outage(false)
		w.run(10*minute, e)
		n.logged("the archive has a hole")
		stranger, missing := w.origin(), 0
		for _, r := range renditions {
			m := stranger.play(w.span(0, 36*minute), r)
			missing += 360 - len(m.Segments)
			if i := slices.IndexFunc(m.Segments, func(s playlist.Segment) bool { return s.Discontinuity }); i != 80 {
				t.Errorf("the hole is before segment %d", i)
			}
		}
		if lost := n.metric("weir_archive_lost_total"); missing < 100 || missing > 300 || lost != float64(missing) {
			t.Errorf("%d segments are missing, and %v counted", missing, lost)
		}
	})
}

// Whichever step of an upload a crash or a lost answer interrupts, the archive has each segment once.
func TestUploadsGoOnAfterACrash(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	inWorld(t, usual, func(w *world) {
		n := w.origin()
		e := n.encoder(bench.FeedOptions{})
		for _, step := range []string{"/channels/", "/names/c/segments/b", "/inits/", "/packs/"} {
			n.bucket.Fail(blobtest.Put, step, -1, syscall.EIO)
			w.run(5*minute, e)
			if n.metric("weir_archive_failures_total", "upload") == 0 {
				t.Fatalf("no upload failed at %s", step)
			}
			n.crash()
		}
		n.bucket.Fail(blobtest.Put, "", 0, nil)
		w.run(minute, e)
		n.bucket.LoseAnswers(7)
		w.run(5*minute, e)
		time.Sleep(time.Until(w.at(28*minute + time.Second))) // the bucket has the pack, and the disk has not recorded that
		n.crash()
		time.Sleep(segment)
		if err := e.Step(w.Context()); err != nil { // the origin waits a moment for more, since the encoder has paused
			t.Fatal(err)
		}
		w.run(6*minute-segment, e)
		w.origin().has(0, 32*minute)
		w.once()

		// A restart does not read again what it has uploaded.
		n.stop()
		before := n.reads()
		w.run(segment, n.start().encoder(bench.FeedOptions{}))
		if n.reads() != before {
			t.Errorf("%d requests after a restart", n.reads()-before)
		}
	})
}

// An origin that has lost its disk goes on with the channel, and one playlist has what was before and after.
func TestAnOriginWithANewDiskServesThePast(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		n := w.origin()
		w.run(8*minute, n.encoder(bench.FeedOptions{}))
		time.Sleep(minute)
		n.stop()
		n.disk = disktest.NewFake()
		w.run(2*minute, n.start().encoder(bench.FeedOptions{Rungs: []bench.Rung{{Path: "a", Source: "hi"}, {Path: "c", Source: "lo"}}}))
		n.has(minute, 7*minute) // with the renditions of that time
		m := n.play(w.span(7*minute, 10*minute), "a")
		if i := slices.IndexFunc(m.Segments, func(s playlist.Segment) bool { return s.Discontinuity }); i != 11 || len(m.Segments) != 21 || m.Segments[10].Map.URI == m.Segments[11].Map.URI {
			t.Errorf("it is\n%s", m.Append(nil))
		}
	})
}

// The encoder has moved to an origin that is no peer. The first one still has the channel, and serves the other's time too.
func TestAnOriginServesWhatAnotherHasPublishedSince(t *testing.T) {
	inWorld(t, origin.Channel{DVR: time.Hour, Archive: 2 * time.Hour}, func(w *world) {
		a, b := w.origin(), w.origin()
		w.run(minute, a.encoder(bench.FeedOptions{}))
		time.Sleep(minute)
		w.run(3*minute, b.encoder(bench.FeedOptions{}))
		a.has(150*time.Second, 210*time.Second)
		if _, err := a.run.Load().MakeAsset(w.Context(), origin.AssetRequest{Asset: "x", Channel: "c", Start: w.at(150 * time.Second), End: w.at(210 * time.Second)}); err != nil {
			t.Fatal(err)
		}
		a.whole("/vod/x/", 150*time.Second, 210*time.Second)
	})
}

// The leader uploads and the follower does not, until the leader cannot.
func TestAPairUploadsOnce(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	inWorld(t, byMinute, func(w *world) {
		a, b := w.pair()
		e := a.encoder(bench.FeedOptions{TS: true})
		w.run(150*time.Second, e)
		a.bucket.Outage(true)
		b.bucket.Outage(true)
		w.run(4*minute, e)
		b.bucket.Outage(false)
		w.run(30*time.Second, e)
		a.bucket.Outage(false)
		w.run(30*time.Second, e)
		if n := b.bucket.Calls(blobtest.Put); n > 0 || b.metric("weir_archive_behind_seconds") > 0 || a.bucket.Bytes(blobtest.Put) != w.stored() {
			t.Errorf("the follower has sent %d objects, the leader %d bytes of %d", n, a.bucket.Bytes(blobtest.Put), w.stored())
		}
		a.bucket.Outage(true)
		w.run(4*minute, e)
		w.origin().has(0, 9*minute)
		a.has(minute, 2*minute) // by its peer
		a.bucket.Outage(false)
		w.run(minute, e)
		if sent := a.bucket.Bytes(blobtest.Put) + b.bucket.Bytes(blobtest.Put); sent != w.stored() {
			t.Errorf("%d bytes were sent for %d", sent, w.stored())
		}
		a.stop()
		e.to = b
		w.run(2*minute, e)
		w.origin().has(9*minute, 14*minute)
		w.once()
	})
}

// In a split each origin publishes its own encoder. All that viewers saw stays under its name, and a playlist has each
// moment once, the same in all renditions.
func TestASplitCorruptsNothing(t *testing.T) {
	tier.Unraced(t)
	inWorld(t, byMinute, func(w *world) {
		a, b := w.pair()
		ea, eb := a.encoder(bench.FeedOptions{}), b.encoder(bench.FeedOptions{Start: time.Hour})
		w.run(90*time.Second, ea)
		w.split.Store(true)
		w.run(3*minute, ea, eb)
		w.split.Store(false)
		w.run(4*minute, eb)
		stranger := w.origin()
		epochs := map[string]bool{}
		for _, s := range w.seen["a"] {
			if at := s.ProgramDateTime; at.After(w.at(2*minute)) && at.Before(w.at(4*minute)) {
				epoch, _, _ := strings.Cut(s.URI, "-")
				epochs[epoch] = true
				if sum(stranger.is("/live/c/a/"+s.URI, 200).body) != w.sums["a/"+s.URI] {
					t.Errorf("%s has other bytes", s.URI)
				}
			}
		}
		if len(epochs) != 2 {
			t.Fatalf("the split had the epochs %v", epochs)
		}
		for _, n := range []*node{a, b, stranger} {
			for _, from := range []time.Duration{minute, 2*minute + time.Second} {
				one, other := n.play(w.span(from, 8*minute), "a"), n.play(w.span(from, 8*minute), "b")
				var total time.Duration
				for i, s := range one.Segments {
					total += s.Duration
					if len(other.Segments) != len(one.Segments) || path.Base(s.URI) != path.Base(other.Segments[i].URI) {
						t.Fatalf("the renditions differ at %s", s.URI)
					}
					if epoch, _, _ := strings.Cut(s.URI, "-"); i > 0 && !strings.HasPrefix(one.Segments[i-1].URI, epoch) && !s.Discontinuity {
						t.Errorf("%s follows another encoder without a discontinuity", s.URI)
					}
				}
				if off := total - (8*minute - from); off.Abs() > 4*segment {
					t.Errorf("the playlist is %v longer than its span", off)
				}
			}
		}
	})
}

// Last week's programme becomes an asset, which needs the bucket no more.
func TestAnAssetIsCutFromTheBucket(t *testing.T) {
	inWorld(t, byMinute, func(w *world) {
		a, b := w.pair()
		w.run(4*minute, a.encoder(bench.FeedOptions{}))
		cut := func(n *node, name string, from, to time.Duration) error {
			_, err := n.run.Load().MakeAsset(w.Context(), origin.AssetRequest{Asset: name, Channel: "c", Start: w.at(from), End: w.at(to)})
			return err
		}
		stranger := w.origin()
		if err := errors.Join(cut(a, "old", 30*time.Second, 90*time.Second), cut(a, "across", minute, 225*time.Second), cut(stranger, "old", 30*time.Second, 90*time.Second)); err != nil {
			t.Fatal(err)
		}
		if gets := stranger.bucket.Calls(blobtest.Get); gets != 6 {
			t.Errorf("%d requests for two indexes, and two renditions of each", gets)
		}
		if err := cut(stranger, "none", -time.Hour, -minute); !errors.Is(err, assets.ErrNothingKept) {
			t.Errorf("a time before the channel: %v", err)
		}

		time.AfterFunc(10*time.Second, func() { stranger.bucket.Fail(blobtest.Get, "", 0, nil) })
		stranger.bucket.Fail(blobtest.Get, "", -1, syscall.EIO)
		if err := cut(stranger, "late", 30*time.Second, 90*time.Second); err != nil {
			t.Errorf("a short outage: %v", err)
		}
		stranger.bucket.Fail(blobtest.Get, "", -1, syscall.EIO)
		if err := cut(stranger, "never", 30*time.Second, 90*time.Second); err == nil || !strings.Contains(err.Error(), "store.s3") || !strings.Contains(err.Error(), syscall.EIO.Error()) {
			t.Errorf("a long outage: %v", err)
		}
		stranger.is("/vod/never/index.m3u8", 404)

		for _, n := range w.nodes {
			n.bucket.Outage(true)
		}
		a.stop()
		stranger.crash()
		b.whole("/vod/old/", 30*time.Second, 90*time.Second)
		b.whole("/vod/across/", minute, 225*time.Second)
		stranger.whole("/vod/old/", 30*time.Second, 90*time.Second)
		if dirs, _ := stranger.disk.FS().ReadDir("/data/vod"); len(dirs) != 2 {
			t.Errorf("the disk has %v", dirs)
		}
	})
}

// A cut that the disk has no room for is refused, and costs the DVR nothing.
func TestACutThatDoesNotFitIsRefused(t *testing.T) {
	tier.Unraced(t)
	inWorld(t, usual, func(w *world) {
		n := w.machine()
		n.opts.Store.Max, n.opts.Defaults.DVR = 16<<20, time.Hour
		w.run(16*minute, n.start().encoder(bench.FeedOptions{TS: true, Pad: 64 << 10}))
		before := n.metric("weir_store_removed_bytes_total")
		_, err := n.run.Load().MakeAsset(w.Context(), origin.AssetRequest{Asset: "x", Channel: "c", Start: w.at(0), End: w.at(2 * minute)})
		if err == nil || !strings.Contains(err.Error(), "store.max") || n.metric("weir_store_removed_bytes_total") != before {
			t.Errorf("%v, and %v bytes made room", err, n.metric("weir_store_removed_bytes_total")-before)
		}
	})
}

// A hundred viewers cause the requests of one, and those are as few in an archive of a month as in one of minutes.
func TestRequestsGrowNeitherWithViewersNorWithDepth(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		n := w.origin()
		w.run(9*minute, n.encoder(bench.FeedOptions{}))
		n.stop()
		cost := func(viewers int) (reads int, bytes int64) {
			n := w.origin()
			defer n.stop()
			for _, target := range []string{w.span(4*minute, 6*minute) + "a/index.m3u8", "/live/c/a/" + w.seen["a"][45].URI} {
				n.bucket.Stall()
				var wg sync.WaitGroup
				for range viewers {
					wg.Go(func() { n.is(target, 200) })
				}
				synctest.Wait()
				n.bucket.Resume()
				wg.Wait()
			}
			time.Sleep(5*minute + time.Second) // retention looks once
			return n.reads(), n.bucket.Bytes(blobtest.Get)
		}
		reads, size := cost(1)
		if reads != 7 || size > w.stored()/20 {
			t.Errorf("one viewer costs %d requests and %d bytes of %d", reads, size, w.stored())
		}
		for at := w.at(-700 * time.Hour); at.Before(w.at(-time.Hour)); at = at.Add(5 * minute) {
			id := fmt.Sprintf("%d-%d-1-0123456789abcdef", at.UnixMilli(), at.Add(5*minute).UnixMilli())
			for _, dir := range []string{"packs/c/" + at.Format("20060102T15") + "/", fmt.Sprintf("names/c/segments/a/old-%d/1-2-", at.Unix()/6000)} {
				if err := w.bucket.Put(w.Context(), "archive/"+dir+id, strings.NewReader("x"), 1); err != nil {
					t.Fatal(err)
				}
			}
		}
		if r, s := cost(100); r != reads || s != size {
			t.Errorf("%d requests and %d bytes, after %d and %d", r, s, reads, size)
		}
	})
}
