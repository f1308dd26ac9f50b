package lifecycle

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/backoff"
)

// With a million subscribers, an origin's parts would take the processors from the edge that viewers wait for. A disk
// that hangs keeps no part from starting.
func TestWhatViewersNeedIsReadBeforeThePartsStart(t *testing.T) {
	f := func(want time.Duration, reads ...time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			l, began := New(slog.New(slog.DiscardHandler)), time.Now()
			var started time.Duration
			l.OnStart(func() { started = time.Since(began) })
			for _, takes := range reads {
				l.ReadFirst("saved", func(ctx context.Context) { backoff.Sleep(ctx, takes) })
			}
			if err := l.Start(); err != nil || started != want {
				t.Errorf("after reads of %v the parts start at %v, want %v: %v", reads, started, want, err)
			}
			l.Stop(t.Context())
		})
	}
	f(0)
	f(2*time.Second, 2*time.Second, time.Second)
	f(ServableWithin, time.Hour, time.Hour)
}

// The first viewers of a large service do not share the processors with the origin's reading of all that it has.
func TestLongWorkWaitsLongerTheMoreIsSaved(t *testing.T) {
	f := func(read, want time.Duration) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			l, began := New(slog.New(slog.DiscardHandler)), time.Now()
			started := make(chan time.Duration, 1)
			l.ReadFirst("saved", func(ctx context.Context) { backoff.Sleep(ctx, read) })
			l.AfterViewers("long", func(context.Context) error { started <- time.Since(began); return nil })
			if err, got := l.Start(), <-started; err != nil || got != want {
				t.Errorf("after a read of %v it starts at %v, want %v: %v", read, got, want, err)
			}
			l.Stop(t.Context())
		})
	}
	f(0, 0)
	f(time.Second/2, 2*time.Second)
	f(4*time.Second, 4*time.Second+maxHeadStart)
}
