package film

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/storage/blob"
)

// lacks checks what the origin tells the link; failure is words of the error, or "" for none.
func (s *site) lacks(want bool, failure string) {
	s.t.Helper()
	if got, err := s.Shared().Lacks(); got != want || (err == nil) != (failure == "") || !strings.Contains(fmt.Sprint(err), failure) {
		s.t.Errorf("lacks films: %v, %v; want %v, %q", got, err, want, failure)
	}
}

// onPut returns a fault of the writes of films' files.
func onPut(f func(ctx context.Context) error) func(context.Context, string, string) error {
	return func(ctx context.Context, op, key string) error {
		if op != "put" || !strings.HasPrefix(key, filesPrefix) {
			return nil
		}
		return f(ctx)
	}
}

// slowly makes the copy of a short film take two minutes.
func slowly(ctx context.Context) error {
	backoff.Sleep(ctx, time.Minute)
	return ctx.Err()
}

func TestAnOriginLacksFilmsUntilTheLastChangeIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		c.wayB.fail(onPut(slowly))
		c.a.add("first", folderOf(1, 6, 16))
		c.a.add("film", short(2))
		c.a.add("gone", folderOf(3, 6, 1600))
		if err := c.ofB.Pull(t.Context(), c.ofA); err != nil {
			t.Fatal(err)
		}
		c.b.lacks(true, "")
		elapse(time.Minute)
		c.a.remove("gone")
		c.a.add("late", short(4))
		c.settle()
		for range 5 * 60 {
			c.b.lacks(true, "")
			elapse(time.Second)
		}
		c.b.lacks(false, "")
		c.a.stop()
		c.split.Store(true)
		c.b.plays("/vod/late/index.m3u8", short(4))
		c.b.answers(410, "/vod/gone/index.m3u8")
	})
}

func TestACopyThatKeepsFailingIsNotWaitedFor(t *testing.T) {
	f := func(spoil func(c *couple), after time.Duration, failure string) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			c := newCouple(t)
			c.a.add("film", short(1))
			spoil(c)
			c.settle()
			elapse(after - time.Millisecond)
			c.b.lacks(true, "")
			elapse(2 * time.Millisecond)
			c.b.lacks(true, failure)
		})
	}
	f(func(c *couple) { c.wayB.fail(onPut(func(context.Context) error { return blob.ErrNoSpace })) }, copyAgainAfter, "video film: no space")
	f(func(c *couple) { c.wayB.fail(onPut(func(ctx context.Context) error { return hang(ctx, "", "") })) }, stalledAfter, "nothing was stored")
	f(func(c *couple) { c.wayB.fail(refuse) }, copyAgainAfter, errOutage.Error())
}

func TestADamagedFilmDoesNotEndTheWaitForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		flip(t, c.wayA, versionID{"bad", c.a.add("bad", folderOf(2, 1, 16)).Version}.manifestKey(), 0)
		c.a.add("film", short(1))
		c.wayB.fail(onPut(slowly))
		c.settle()
		elapse(2*time.Minute - time.Second)
		c.b.lacks(true, "")
		elapse(time.Second + copyAgainAfter)
		c.b.lacks(true, "video bad")
		c.a.remove("bad")
		c.settle()
		elapse(maxCopyPause)
		c.b.lacks(false, "")
	})
}

func TestCopyingNoLongerFailsOnceThePeerIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		for i := range byte(4) {
			c.a.add(fmt.Sprint("film", i), short(i))
		}
		c.wayB.fail(onPut(slowly))
		c.settle()
		c.split.Store(true)
		elapse(5 * time.Minute)
		c.b.lacks(true, errOutage.Error())
		c.split.Store(false)
		elapse(maxCopyPause + 2*time.Minute)
		c.b.lacks(true, "")
		elapse(6 * time.Minute)
		c.b.lacks(false, "")
	})
}

func TestOriginsThatShareABucketWaitForNoCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := blob.NewMemory()
		c := &couple{wayA: via(bucket), wayB: via(bucket)}
		c.a, c.b = newSite(t, Options{Store: c.wayA}), newSite(t, Options{Store: c.wayB})
		c.ofA, c.ofB = c.a.Shared(), c.b.Shared()
		c.a.add("film", short(1))
		c.settle()
		c.b.lacks(false, "")
		if n := c.wayB.files.Load(); n != 0 {
			t.Errorf("%d files were copied", n)
		}

		c.b.stop()
		c.wayB.fail(refuse)
		c.b = newSite(t, Options{Store: c.wayB})
		c.ofB = c.b.Shared()
		c.settle()
		c.b.lacks(true, "store.s3")
		c.wayB.heal()
		elapse(lookEvery)
		c.b.lacks(false, "")
	})
}

func TestFilmsThatMoveIntoABucketAreNotLacking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, bucket := newCouple(t), via(blob.NewMemory())
		c.a.add("film", short(1))
		c.settle()
		c.b.stop()
		bucket.fail(onPut(slowly))
		c.b = newSite(t, Options{Store: bucket, Former: c.wayB})
		c.ofB = c.b.Shared()
		c.settle()
		c.b.lacks(false, "")
	})
}

// An origin answers its peer before it has read its disk.
func TestAPeerThatHasJustStartedListsItsFilms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		c.a.add("film", short(1))
		c.a.stop()
		started, err := New(Options{Store: c.wayA, Exclusive: true})
		if err != nil {
			t.Fatal(err)
		}
		c.wayB.fail(onPut(slowly))
		if err := c.ofB.Pull(t.Context(), started.Shared()); err != nil {
			t.Fatal(err)
		}
		c.b.lacks(true, "")
	})
}

// A viewer misses a file here and gets it from the other origin, and the copy ends in between. Nothing is damaged.
func TestAFileThatIsCopiedWhileItIsReadIsNoDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		c.a.add("film", short(1))
		c.wayB.fail(func(ctx context.Context, op, key string) error {
			switch {
			case !strings.HasPrefix(key, filesPrefix):
			case op == "put":
				backoff.Sleep(ctx, 100*time.Millisecond)
			case op == "get":
				backoff.Sleep(ctx, time.Second)
				return blob.ErrNotFound
			}
			return nil
		})
		if err := c.ofB.Pull(t.Context(), c.ofA); err != nil {
			t.Fatal(err)
		}
		c.b.answers(200, filmPath)
		c.b.lacks(false, "")
		c.b.warns("")
	})
}

// moveIntoABucket gives a couple eight films, and restarts B with a bucket. Meanwhile runs while B is down.
func moveIntoABucket(t *testing.T, bucket blob.Store, meanwhile func(*couple)) *couple {
	c := newCouple(t)
	for i := range byte(8) {
		c.a.add(fmt.Sprint("film", i), short(i))
	}
	c.settle()
	c.b.stop()
	meanwhile(c)
	c.b = newSite(t, Options{Store: bucket, Former: c.wayB})
	c.ofB = c.b.Shared()
	if c.b.ListsPeer() {
		t.Error("B lists films that it has not heard of")
	}
	c.settle()
	if !c.b.ListsPeer() {
		t.Error("B does not list A's films")
	}
	return c
}

// An origin restarts with a bucket, and misses a removal. It is ready long before its films have moved, also if the
// bucket is away at first.
func TestWhatOnlyThePeerHasDoesNotWaitForAMoveIntoABucket(t *testing.T) {
	for _, away := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			bucket := via(blob.NewMemory())
			bucket.fail(onPut(slowly))
			if away {
				bucket.fail(refuse)
			}
			c := moveIntoABucket(t, bucket, func(c *couple) { c.a.remove("film7") })
			elapse(5 * time.Second)
			bucket.fail(onPut(slowly))
			elapse(5 * time.Minute)
			c.b.lacks(false, "")
			c.b.answers(410, "/vod/film7/index.m3u8")
		})
	}
}

// Films that move into the bucket do not hide that one of the peer's cannot be copied.
func TestAMoveIntoABucketHidesNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := via(blob.NewMemory())
		bucket.fail(onPut(slowly))
		c := moveIntoABucket(t, bucket, func(c *couple) {
			flip(t, c.wayA, versionID{"bad", c.a.add("bad", folderOf(2, 1, 16)).Version}.manifestKey(), 0)
		})
		elapse(11 * time.Minute)
		c.b.lacks(true, "video bad")
	})
}
