package archive_test

import (
	"bytes"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/blob"
	"weir/internal/storage/blob/blobtest"
	"weir/internal/storage/disk/disktest"
	"weir/origin"
	"weir/playlist"
)

// damage changes a byte of an object.
func (w *world) damage(key string, at func(size int) int) {
	all, err := blob.ReadAll(w.Context(), w.bucket, key, 1<<30)
	if err == nil {
		all[at(len(all))]++
		err = w.bucket.Put(w.Context(), key, bytes.NewReader(all), int64(len(all)))
	}
	if err != nil {
		w.Fatal(err)
	}
}

// Viewers never get other bytes than were live: damaged media are a gap, and a damaged index is a hole.
func TestDamageInTheBucketIsFound(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		w.run(14*minute, w.origin().encoder(bench.FeedOptions{}))
		packs := w.keys("archive/packs/")
		w.damage(packs[0], func(size int) int { return size - 100 })
		w.damage(packs[1], func(int) int { return 200 })
		n := w.origin()
		n.is("/live/c/b/"+w.seen["b"][29].URI, 404, "gap")
		m := n.play(w.span(0, 12*minute), "b")
		if len(m.Segments) != 70 || !m.Segments[29].Gap || !m.Segments[30].Discontinuity || n.metric("weir_archive_failures_total", "checksum") != 2 {
			t.Errorf("%v failures, and the playlist is\n%s", n.metric("weir_archive_failures_total", "checksum"), m.Append(nil))
		}
		n.logged("a segment is damaged in the archive")
		n.logged(packs[1])

		n.bucket.CutBodies(100) // no damage: it may come whole next time
		n.is("/live/c/a/"+w.seen["a"][5].URI, 503, "archive_unavailable")
		n.bucket.CutBodies(-1)
		time.Sleep(time.Second)
		n.has(0, 2*minute)
	})
}

// A segment that the disk cannot read does not hold up those after it.
func TestAnUnreadableSegmentIsUploadedAsAGap(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		n := w.origin()
		e := n.encoder(bench.FeedOptions{})
		w.run(2*minute, e)
		n.disk.FailSome(disktest.Read, ".weirlog", 3, syscall.EIO)
		w.run(2*minute, e)
		stranger := w.origin()
		if a, b := stranger.play(w.span(0, 3*minute), "a"), stranger.play(w.span(0, 3*minute), "b"); len(a.Segments) != 29 || len(b.Segments) != 30 || n.metric("weir_archive_lost_total") != 1 {
			t.Errorf("%d and %d segments, %v lost", len(a.Segments), len(b.Segments), n.metric("weir_archive_lost_total"))
		}
	})
}

// The archive stays as deep as it was uploaded, and goes whole in the end, also when only another origin is left,
// whose config has none.
func TestRetentionDeletesWhatIsTooOld(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	inWorld(t, brief, func(w *world) {
		other := w.machine()
		other.opts.Defaults.Archive = 0
		other.start()
		n := w.origin()
		w.run(31*minute, n.encoder(bench.FeedOptions{}))
		n.whole(w.span(0, 30*minute), 21*minute, 30*minute)
		n.is("/live/c/a/"+w.seen["a"][115].URI, 200) // for players that have a playlist
		n.is("/live/c/a/"+w.seen["a"][90].URI, 404)
		n.stop()
		if packs := len(w.keys("archive/packs/")); packs < 200 || packs > 215 {
			t.Errorf("%d packs are kept", packs)
		}
		time.Sleep(25 * minute)
		if left := w.keys(""); len(left) > 0 {
			t.Errorf("%d keys are left, as %s", len(left), left[0])
		}
	})
}

// A channel is removed during an outage, and the origin crashes. Its archive goes all the same, and the next channel
// of that name keeps its own.
func TestRemovingAChannelRemovesItsArchive(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		n, stranger := w.origin(), w.origin()
		w.run(10*minute, n.encoder(bench.FeedOptions{}))
		stranger.has(0, 5*minute)
		old := w.keys("archive/packs/")
		n.bucket.Outage(true)
		if err := n.run.Load().Remove("c"); err != nil {
			t.Fatal(err)
		}
		n.is(w.span(0, 5*minute)+"a/index.m3u8", 410)
		time.Sleep(5 * minute)
		n.crash()
		w.run(5*minute, n.encoder(bench.FeedOptions{}))
		n.bucket.Outage(false)
		time.Sleep(4 * minute)
		for _, from := range []*node{n, stranger} {
			from.is(w.span(0, 5*minute)+"a/index.m3u8", 404)
			from.is("/live/c/a/"+w.seen["a"][3].URI, 404)
			from.has(15*minute, 20*minute)
		}
		for _, key := range w.keys("") {
			if strings.HasSuffix(key, path.Base(old[0])) || strings.HasSuffix(key, path.Base(old[1])) {
				t.Errorf("%s is left", key)
			}
		}

		// Only the bucket has it.
		n.stop()
		if err := stranger.run.Load().Remove("other"); !errors.Is(err, origin.ErrNoChannel) {
			t.Errorf("a channel that never was: %v", err)
		}
		if err := stranger.run.Load().ForceRemove("c"); err != nil {
			t.Fatal(err)
		}
		stranger.is(w.span(15*minute, 20*minute)+"a/index.m3u8", 404)
		time.Sleep(2 * time.Second)
		if left := w.keys(""); slices.ContainsFunc(left, func(key string) bool { return !strings.Contains(key, "/removed-") }) {
			t.Errorf("%q are left", left)
		}
	})
}

// A channel that ends is uploaded to its last segment, and is served after the disk has forgotten it.
func TestAnEndedChannelKeepsItsArchive(t *testing.T) {
	inWorld(t, origin.Channel{Archive: 24 * time.Hour}, func(w *world) {
		n := w.origin()
		w.run(4*minute, n.encoder(bench.FeedOptions{}))
		if err := n.run.Load().End("c"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * minute)
		w.origin().has(0, 4*minute)
		w.nodes[1].stop()
		time.Sleep(65 * minute)
		n.logged("channel deleted")
		n.has(0, 5*minute)
		n.is(w.span(minute, 0)+"a/index.m3u8", 200, "#EXT-X-ENDLIST")
	})
}

// The disk is too small for its DVR, and its oldest entry is a gap. What made room behind that is served from the bucket.
func TestAGapOnDiskHidesNothingOfTheBucket(t *testing.T) {
	tier.Unraced(t)
	inWorld(t, usual, func(w *world) {
		n := w.machine()
		n.opts.Store.Max, n.opts.Defaults.DVR = 16<<20, time.Hour
		e := n.start().encoder(bench.FeedOptions{TS: true, Pad: 64 << 10})
		w.run(minute, e)
		time.Sleep(segment)
		e.Cut(int(segment / bench.Unit))
		w.run(18*minute, e)
		if !slices.ContainsFunc(w.seen["a"], func(s playlist.Segment) bool { return s.Gap }) {
			t.Fatal("there is no gap")
		}
		n.has(0, 10*minute)
	})
}

// Retention finds a channel without packs while its first is being uploaded: the archive is served all the same.
func TestRetentionSparesAFirstUpload(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		n, other := w.origin(), w.machine()
		other.opts.Bucket = beforeDelete{other.bucket, func() {
			n.bucket.Fail(blobtest.Put, "", 0, nil)
			time.Sleep(10 * time.Second)
		}}
		n.bucket.Fail(blobtest.Put, "/packs/", -1, syscall.EIO)
		n.bucket.Fail(blobtest.Delete, "", -1, syscall.EIO)
		other.start()
		w.run(2*minute, n.encoder(bench.FeedOptions{}))
		time.Sleep(4 * minute)
		w.origin().has(0, minute)
	})
}

type beforeDelete struct {
	blob.Store
	do func()
}

func (b beforeDelete) Delete(ctx context.Context, key string) error {
	b.do()
	return b.Store.Delete(ctx, key)
}

// An origin with a shorter depth uploads too. That deletes nothing while another has the longer one, nor for a day after.
func TestAShorterDepthWaitsForADayWithoutObjection(t *testing.T) {
	inWorld(t, usual, func(w *world) {
		long, short := w.origin(), w.machine()
		w.run(2*minute, long.encoder(bench.FeedOptions{}))
		time.Sleep(10 * minute)
		long.stop()
		long.disk = disktest.NewFake() // without the channel, hours cost the test little
		long.start()
		short.opts.Defaults.Archive = 10 * minute
		w.run(minute, short.start().encoder(bench.FeedOptions{}))
		time.Sleep(30 * minute)
		long.has(0, minute)
		if depths := w.keys("archive/channels/"); len(depths) != 1 {
			t.Errorf("the bucket has %q", depths)
		}

		long.stop()
		w.run(minute, short.encoder(bench.FeedOptions{}))
		time.Sleep(minute)
		kept := len(w.keys("archive/packs/"))
		for _, pause := range []time.Duration{23 * time.Hour, time.Hour} {
			if n := len(w.keys("archive/packs/")); n != kept {
				t.Fatalf("%d packs of %d are left", n, kept)
			}
			short.stop()
			time.Sleep(pause)
			short.start()
			time.Sleep(11 * minute)
		}
		if left := w.keys(""); len(left) > 0 {
			t.Errorf("%d keys are left, as %s", len(left), left[0])
		}
	})
}

// The encoder leaves during an outage. The channel stays until the bucket has all of it, and is served at each step of its end.
func TestAnIdleChannelLosesNothing(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	inWorld(t, origin.Channel{DVR: 90 * minute, Archive: 24 * time.Hour}, func(w *world) {
		n := w.origin()
		w.run(minute, n.encoder(bench.FeedOptions{}))
		time.Sleep(2 * time.Hour)
		n.has(0, minute)
		time.Sleep(time.Hour)
		n.logged("channel deleted")
	})
	inWorld(t, usual, func(w *world) {
		n := w.origin()
		e := n.encoder(bench.FeedOptions{})
		w.run(8*minute, e)
		time.Sleep(minute)
		n.bucket.Fail(blobtest.Put, "", -1, syscall.EIO)
		w.run(minute, e)
		time.Sleep(70 * minute)
		n.logged("channel is withdrawn")
		n.has(0, 11*minute)
		n.bucket.Fail(blobtest.Put, "", 0, nil)
		time.Sleep(minute)
		n.logged("channel deleted")
		n.has(0, 11*minute)
	})
}

// An origin's clock is a year ahead of a bucket that does not refuse it for that. It deletes by the bucket's clock.
func TestAClockThatIsAheadDeletesNothingEarly(t *testing.T) {
	inWorld(t, brief, func(w *world) {
		n := w.origin()
		w.run(minute, n.encoder(bench.FeedOptions{}))
		n.stop()
		kept := w.keys("")
		const year = 365 * 24 * time.Hour
		time.Sleep(year)
		wrong := w.machine()
		wrong.opts.Bucket = behind{wrong.bucket, year}
		wrong.start()
		time.Sleep(16 * minute)
		if left := w.keys(""); !slices.Equal(left, kept) {
			t.Errorf("%d keys of %d are left", len(left), len(kept))
		}
		wrong.logged("clock is ahead")
		wrong.bucket.Fail(blobtest.Put, "", -1, syscall.ENOSPC) // a full bucket needs retention most
		time.Sleep(10 * minute)
		if left := w.keys("archive/packs/"); len(left) > 0 {
			t.Errorf("%d packs are left", len(left))
		}
	})
}

// behind is a store whose clock is behind.
type behind struct {
	blob.Store
	by time.Duration
}

func (b behind) Stat(ctx context.Context, key string) (blob.Info, error) {
	info, err := b.Store.Stat(ctx, key)
	info.Modified = info.Modified.Add(-b.by)
	return info, err
}
