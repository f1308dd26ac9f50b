package archive_test

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"weir/bench"
	"weir/internal/blob/blobtest"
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
