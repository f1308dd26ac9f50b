package archive_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/bench/tier"
	"weir/internal/storage/blob/blobtest"
	"weir/internal/storage/disk/disktest"
	"weir/internal/transport/web"
)

// An origin that may not write serves the archive and changes nothing in it. Once it may, it uploads what it has kept.
func TestAnOriginThatMayNotWriteChangesNothing(t *testing.T) {
	inWorld(t, brief, func(w *world) {
		first := w.origin()
		w.run(minute, first.encoder(bench.FeedOptions{}))
		time.Sleep(minute)
		first.stop()
		kept, foreign := w.keys(""), errors.New("the store is another origin's")
		var adopted atomic.Bool
		n := w.machine()
		n.opts.MayWrite = func() error {
			if adopted.Load() {
				return nil
			}
			return foreign
		}
		n.start().has(0, minute)
		time.Sleep(20 * minute) // retention is due
		w.run(minute, n.encoder(bench.FeedOptions{}))
		time.Sleep(5 * minute)
		if err := n.run.Load().Remove("c"); !errors.Is(err, foreign) {
			t.Errorf("the removal returns %v", err)
		}
		if writes := n.bucket.Calls(blobtest.Put) + n.bucket.Calls(blobtest.Delete); writes > 0 || !slices.Equal(w.keys(""), kept) || n.metric("weir_archive_failures_total") > 0 {
			t.Errorf("%d writes, %v failures", writes, n.metric("weir_archive_failures_total"))
		}
		adopted.Store(true)
		time.Sleep(10 * time.Second)
		w.origin().has(22*minute, 23*minute)
	})
}

func (n *node) remove() {
	n.w.Helper()
	if err := n.run.Load().Remove("c"); err != nil {
		n.w.Fatal(err)
	}
	time.Sleep(10 * time.Second)
}

// Origins that are no pair share a bucket. An archive goes only when all who have uploaded to it have removed the channel.
func TestARemovalSparesTheArchiveOfAnotherOrigin(t *testing.T) {
	inWorld(t, byMinute, func(w *world) {
		owner, other := w.origin(), w.origin()
		w.run(3*minute, owner.encoder(bench.FeedOptions{}))
		if err := other.run.Load().Remove("c"); web.StatusOf(err) != 409 || web.ReasonOf(err) != "foreign_archive" {
			t.Errorf("an origin that never had the channel removes it: %v", err)
		}
		time.Sleep(minute)
		w.run(2*minute, other.encoder(bench.FeedOptions{}))
		other.remove()
		other.logged("another origin has uploaded to it")
		w.origin().has(0, 3*minute)

		owner.crash()
		owner.remove()
		if left := slices.Concat(w.keys("archive/packs/"), w.keys("archive/owners/")); len(left) > 0 {
			t.Errorf("%q are left", left)
		}
	})
}

// The disks have forgotten an idle channel, and its leader is down. The archive is the follower's own all the same.
func TestAnOriginRemovesTheArchiveOfItsPair(t *testing.T) {
	tier.LongIfRaced(t)
	inWorld(t, byMinute, func(w *world) {
		a, b := w.pair()
		w.run(3*minute, a.encoder(bench.FeedOptions{TS: true}))
		time.Sleep(2 * minute)
		a.stop()
		b.stop()
		b.opts.Peer = nil
		b.start()
		time.Sleep(70 * minute)
		b.logged("channel deleted")
		b.has(0, 3*minute)
		b.remove()
		w.hasNoPacks()
	})
}

func (w *world) hasNoPacks() {
	w.Helper()
	if left := w.keys("archive/packs/"); len(left) > 0 {
		w.Errorf("%d packs are left", len(left))
	}
}

// Earlier releases made no claims. What they uploaded is removed as they did it, also if no disk has the channel.
func TestAnArchiveWithoutClaimsIsAnybodysToRemove(t *testing.T) {
	inWorld(t, byMinute, func(w *world) {
		old := w.origin()
		w.run(2*minute, old.encoder(bench.FeedOptions{}))
		old.stop()
		for _, key := range w.keys("archive/owners/") {
			_ = w.bucket.Delete(w.Context(), key)
		}
		time.Sleep(minute) // a removal spares packs that end after it
		w.origin().remove()
		w.hasNoPacks()
	})
}

// The claim of a disk that was replaced ends when its packs do.
func TestAClaimLastsAsLongAsItsPacks(t *testing.T) {
	inWorld(t, brief, func(w *world) {
		old := w.origin()
		w.run(minute, old.encoder(bench.FeedOptions{}))
		old.stop()
		n := w.origin()
		for range 3 { // the bucket has packs of the channel all the time
			time.Sleep(8 * minute)
			w.run(minute, n.encoder(bench.FeedOptions{}))
		}
		n.remove()
		w.hasNoPacks()
	})
}

// The disks of a pair are replaced in turn, until neither has met the one that uploaded.
func TestAPairWithNewDisksRemovesItsArchive(t *testing.T) {
	inWorld(t, byMinute, func(w *world) {
		a, b := w.pair()
		w.run(2*minute, a.encoder(bench.FeedOptions{TS: true}))
		for _, n := range []*node{a, b, a} {
			n.stop()
			n.disk = disktest.NewFake()
			n.start()
			time.Sleep(minute)
		}
		a.remove()
		w.hasNoPacks()
	})
}

// An origin that has started during an outage of the bucket takes a channel from its viewers at once.
func TestARemovalWaitsForABucketThatHasNotAnswered(t *testing.T) {
	inWorld(t, byMinute, func(w *world) {
		var silent atomic.Bool
		n := w.machine()
		n.opts.MayWrite = func() error {
			if silent.Load() {
				return &web.Error{Status: 503, Err: errors.New("the bucket has not responded")}
			}
			return nil
		}
		w.run(2*minute, n.start().encoder(bench.FeedOptions{}))
		silent.Store(true)
		n.remove()
		if len(w.keys("archive/packs/")) == 0 {
			t.Error("it has changed the bucket")
		}
		silent.Store(false)
		time.Sleep(10 * time.Second)
		w.hasNoPacks()
	})
}
