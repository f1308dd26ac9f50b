package film

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/internal/base/loop"
	"weir/internal/storage/blob"
)

// By then an unused version of an hour has been erased.
const erasedAfter = time.Hour + linger + 3*sweepEvery

func stored(t *testing.T, s blob.Store, i Info) int {
	t.Helper()
	id := versionID{i.Name, i.Version}
	return len(keysOf(t, s, id.key(""))) + len(keysOf(t, s, id.manifestKey()))
}

// A viewer whose edge had the old multivariant playlist watches the old film to its end, also over a restart.
func TestAReplacedVersionStaysForThoseWhoWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		s := newSite(t, Options{Store: store})
		old := s.add("film", short(1))
		s.add("film", short(2))
		s.plays(filmPath, short(2))
		s.stop()
		s = newSite(t, Options{Store: store})
		elapse(time.Hour + linger - time.Minute)
		s.plays(old.Path()+"index.m3u8", short(1))

		s.add("film", short(1)) // back and forth: its time begins anew
		s.add("film", short(2))
		elapse(time.Hour + linger - time.Minute)
		s.plays(old.Path()+"index.m3u8", short(1))
		elapse(4 * sweepEvery)
		s.answers(404, old.Path()+"v/0.ts")
		s.plays(filmPath, short(2))
		s.warns("")
		if n := stored(t, store, old); n != 0 {
			t.Errorf("%d objects are left", n)
		}
	})
}

func TestARemovedFilmLosesItsPlaylistsAndThenItsMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		s := newSite(t, Options{Store: store, Exclusive: true})
		info := s.add("film", short(1))
		s.plays(filmPath, short(1))
		s.remove("film")
		if _, ok := s.Get("film"); ok || len(s.List()) > 0 {
			t.Error("it is listed")
		}
		s.answers(410, filmPath, info.Path()+"v/index.m3u8")
		elapse(time.Hour)
		s.answers(200, info.Path()+"v/0.ts")
		elapse(erasedAfter - time.Hour)
		s.answers(404, info.Path()+"v/0.ts")
		if n := stored(t, store, info); n != 0 {
			t.Errorf("%d objects are left", n)
		}
		s.add("film", short(1))
		s.plays(filmPath, short(1))
	})
}

// A channel on one origin plays a version that was removed on another.
func TestAHeldVersionIsErasedByNoOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		a, b := newSite(t, Options{Store: store}), newSite(t, Options{Store: store})
		info := a.add("film", short(1))
		release := b.Hold("film", info.Version)
		a.remove("film")
		elapse(erasedAfter + leaseLife)
		b.plays(info.Path()+"index.m3u8", short(1))
		release()
		release()
		elapse(time.Hour)
		a.answers(200, info.Path()+"v/0.ts")
		elapse(erasedAfter - time.Hour)
		if n := stored(t, store, info) + len(keysOf(t, store, leasePrefix)); n != 0 {
			t.Errorf("%d objects are left", n)
		}
	})
}

func TestLeftoversAreErasedButNoRunningUpload(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		deadWay, slowWay, goOn := via(store), via(store), make(chan struct{})
		dead, slow := newSite(t, Options{Store: deadWay}), newSite(t, Options{Store: slowWay})
		deadWay.fail(after(8, errOutage))
		if _, err := dead.Add(t.Context(), "dead", short(1), nil); err == nil {
			t.Fatal("it did not fail")
		}
		dead.stop()
		slowWay.fail(func(_ context.Context, op, key string) error {
			if op == "put" && strings.HasSuffix(key, "/5.ts") {
				<-goOn
			}
			return nil
		})
		done := make(chan struct{})
		go func() {
			defer close(done)
			if _, err := slow.Add(t.Context(), "film", short(2), nil); err != nil {
				t.Error(err)
			}
		}()
		sweeper := newSite(t, Options{Store: store})
		elapse(resumeWithin)
		if keysOf(t, store, "films/dead/") == nil {
			t.Error("the interrupted upload cannot go on")
		}
		elapse(leaseLife + 4*sweepEvery)
		close(goOn)
		<-done
		elapse(lookEvery)
		sweeper.plays(filmPath, short(2))
		if left := append(keysOf(t, store, "films/dead/"), keysOf(t, store, leasePrefix)...); left != nil || len(keysOf(t, store, manifestPrefix)) != 1 {
			t.Errorf("left: %v", left)
		}
	})
}

// The files that the upload would skip are deleted a moment later.
func TestAFilmIsAddedAgainWhileAnotherOriginErasesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		way, erasing, goOn := via(store), make(chan struct{}, 1), make(chan struct{})
		eraser := newSite(t, Options{Store: way})
		old := eraser.add("film", short(1))
		eraser.remove("film")
		way.fail(func(_ context.Context, op, key string) error {
			if op == "delete" && strings.HasPrefix(key, filesPrefix) {
				loop.Wake(erasing)
				<-goOn
			}
			return nil
		})
		select {
		case <-erasing:
		case <-time.After(erasedAfter):
			t.Fatal("it is not being erased")
		}
		s := newSite(t, Options{Store: store})
		s.add("film", short(1))
		close(goOn)
		synctest.Wait()
		s.plays(filmPath, short(1))
		if n := stored(t, store, old); n != 0 {
			t.Errorf("%d objects are left", n)
		}
	})
}

// The index comes from a backup, and names a version that was replaced and erased since.
func TestAnOldIndexErasesNoFilm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		s := newSite(t, Options{Store: store})
		s.add("film", short(1))
		backup := keysOf(t, store, indexPrefix)[0]
		only := s.add("film", short(2))
		elapse(erasedAfter)
		s.stop()
		for _, key := range keysOf(t, store, indexPrefix) {
			if key == backup {
				continue
			}
			if err := store.Delete(t.Context(), key); err != nil {
				t.Fatal(err)
			}
		}
		s = newSite(t, Options{Store: store})
		elapse(erasedAfter)
		s.plays(only.Path()+"index.m3u8", short(2))
		s.warns("its list of videos lacks; add each again, or remove it: film")
	})
}

func TestAnOriginThatRestartsOftenErasesToo(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		s := newSite(t, Options{Store: store})
		old, again := s.add("film", short(1)), s.add("again", short(1))
		s.add("film", short(2))
		s.remove("again")
		s.Hold("film", old.Version) // its lease must not outlive the process
		elapse(renewEvery)
		restarts := func(n int) {
			for range n {
				s.stop()
				elapse(time.Hour) // which does not count
				s = newSite(t, Options{Store: store})
				elapse(7 * sweepEvery) // of which the first does not count
			}
		}
		restarts(3)
		s.plays(old.Path()+"index.m3u8", short(1))
		s.add("again", short(1)) // no sweep sees it published
		s.remove("again")
		restarts(2)
		s.answers(200, again.Path()+"v/0.ts")
		if n := stored(t, store, old); n != 0 {
			t.Errorf("%d objects are left", n)
		}
		restarts(3)
		if n := stored(t, store, again) + len(keysOf(t, store, idleKey)); n != 0 {
			t.Errorf("%d objects are left", n)
		}
	})
}
