package film

import (
	"sync/atomic"
	"testing"
	"testing/synctest"

	"weir/internal/storage/blob"
)

// A backup of terabytes takes longer than a replaced version stays.
func TestNoVersionIsErasedWhileErasingIsPaused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var resumed atomic.Bool
		store := blob.NewMemory()
		s := newSite(t, Options{Store: store, Exclusive: true, Paused: func() bool { return !resumed.Load() }})
		old := s.add("film", short(1))
		s.add("film", short(2))
		elapse(2 * erasedAfter)
		s.plays(old.Path()+"index.m3u8", short(1))
		resumed.Store(true)
		elapse(2 * sweepEvery)
		if n := stored(t, store, old); n != 0 {
			t.Errorf("%d objects are left", n)
		}
	})
}
