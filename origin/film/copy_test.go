package film

import (
	"context"
	"net/http"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/base/backoff"
	"weir/internal/storage/blob"
	"weir/internal/transport/web"
)

func TestFilmsMoveIntoANewBucketAndPlayMeanwhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, bucket := blob.NewMemory(), blob.NewMemory()
		s := newSite(t, Options{Store: disk, Exclusive: true})
		old := s.add("film", short(1))
		s.add("film", short(2))
		s.add("gone", short(3))
		s.add("removed", short(4))
		s.remove("gone")
		s.stop()

		way := via(bucket)
		way.fail(refuse)
		s = newSite(t, Options{Store: way, Former: disk})
		elapse(erasedAfter)
		s.plays(filmPath, short(2))
		s.plays(old.Path()+"index.m3u8", short(1))

		way.fail(func(_ context.Context, op, key string) error {
			if op == "put" && strings.HasSuffix(key, "/3.ts") {
				return errOutage
			}
			return nil
		})
		elapse(erasedAfter)
		s.plays(filmPath, short(2))
		s.warns("from store.dir: video")
		s.remove("removed")
		way.heal()
		elapse(maxCopyPause)
		s.warns("")
		other := newSite(t, Options{Store: bucket})
		other.plays(filmPath, short(2))
		if len(s.List()) != 1 || !reflect.DeepEqual(other.List(), s.List()) || len(s.listing.pending) != 0 {
			t.Errorf("%+v\n%+v", s.List(), other.List())
		}
		elapse(erasedAfter)
		s.plays(filmPath, short(2))
		if left := keysOf(t, disk, ""); left != nil {
			t.Errorf("the disk has %v", left)
		}
	})
}

func TestABusyDiskIsWaitedForWhileTheBucketIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, bucket := via(blob.NewMemory()), via(blob.NewMemory())
		s := newSite(t, Options{Store: disk, Exclusive: true})
		s.add("film", short(1))
		s.stop()
		bucket.fail(refuse)
		s = newSite(t, Options{Store: bucket, Former: disk})
		disk.fail(func(ctx context.Context, _, _ string) error {
			backoff.Sleep(ctx, 2*shortReadTimeout)
			return ctx.Err()
		})
		s.plays(filmPath, short(1))
	})
}

// Two origins that never knew of each other have used the same names.
func TestAnOriginThatJoinsABucketRemovesNoFilmOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, bucket := blob.NewMemory(), blob.NewMemory()
		joiner, other := newSite(t, Options{Store: disk, Exclusive: true}), newSite(t, Options{Store: bucket})
		other.add("film", short(1))
		joiner.add("both", short(2))
		elapse(time.Second)
		other.add("both", short(3))
		joiner.add("film", short(4))
		joiner.remove("film")
		joiner.stop()

		joiner = newSite(t, Options{Store: bucket, Former: disk})
		elapse(erasedAfter)
		other.plays(filmPath, short(1))
		joiner.plays(filmPath, short(1))
		joiner.plays("/vod/both/index.m3u8", short(3))
		if left := keysOf(t, disk, manifestPrefix); len(left) != 1 {
			t.Errorf("the disk has %v", left)
		}
		joiner.settleConflict("both", false)
		elapse(erasedAfter)
		if left := keysOf(t, disk, ""); left != nil {
			t.Errorf("the disk has %v", left)
		}
	})
}

// A couple is the two origins of a pair, without a bucket.
type couple struct {
	a, b       *site
	wayA, wayB *faultyStore
	ofA, ofB   *Shared
	split      atomic.Bool
}

func newCouple(t *testing.T) *couple {
	c := &couple{wayA: via(blob.NewMemory()), wayB: via(blob.NewMemory())}
	c.a, c.b = newSite(t, Options{Store: c.wayA, Exclusive: true}), newSite(t, Options{Store: c.wayB, Exclusive: true})
	c.ofA, c.ofB = c.a.Shared(), c.b.Shared()
	return c
}

// settle has each origin pull until no digest changes, as the link does.
func (c *couple) settle() {
	c.a.t.Helper()
	for before := ""; before != c.ofA.Digest()+c.ofB.Digest(); synctest.Wait() {
		before = c.ofA.Digest() + c.ofB.Digest()
		for to, from := range map[*Shared]*Shared{c.ofA: c.ofB, c.ofB: c.ofA} {
			err := to.Pull(c.a.t.Context(), web.HandlerFunc(func(ctx context.Context, req *web.Request) (*web.Response, error) {
				if c.split.Load() {
					return nil, errOutage
				}
				return from.Serve(ctx, req)
			}))
			if err != nil {
				c.a.t.Fatal(err)
			}
		}
	}
}

func TestAPairCopiesFilmsAndRemovals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, large := newCouple(t), folderOf(1, 2, 2*pieceBytes+16)
		c.a.add("film", large)
		c.a.add("gone", short(2))
		c.a.add("both", short(3))
		elapse(time.Second)
		c.b.add("both", short(4))
		c.settle()
		c.split.Store(true)
		c.b.plays(filmPath, large)
		c.a.plays("/vod/both/index.m3u8", short(4))
		c.b.remove("gone")
		c.a.add("film", short(5))
		c.split.Store(false)
		c.settle()
		elapse(erasedAfter)
		c.b.settleConflict("both", true) // A has kept its files
		c.settle()
		c.split.Store(true)
		elapse(erasedAfter)
		c.b.plays("/vod/both/index.m3u8", short(3))
		c.b.plays(filmPath, short(5))
		c.a.answers(410, "/vod/gone/index.m3u8")
		if len(c.a.List()) != 2 || !reflect.DeepEqual(c.a.List(), c.b.List()) || !reflect.DeepEqual(keysOf(t, c.wayA, filesPrefix), keysOf(t, c.wayB, filesPrefix)) {
			t.Errorf("%+v\n%+v", c.a.List(), c.b.List())
		}
	})
}

// Edges ask either origin, so the one that is still copying must not answer 404. If the other dies meanwhile, the film
// that it has whole is the one that plays.
func TestAFilmPlaysFromThePeerUntilItIsCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		c.a.add("film", short(1))
		c.settle()
		c.wayB.fail(func(_ context.Context, op, key string) error {
			if op == "put" && strings.HasSuffix(key, "/3.ts") {
				return blob.ErrNoSpace
			}
			return nil
		})
		c.a.add("film", short(2))
		c.settle()
		elapse(erasedAfter)
		c.b.plays(filmPath, short(2))
		c.b.warns("video film: no space")

		c.split.Store(true)
		elapse(maxCopyPause)
		c.b.plays(filmPath, short(1))
		if newest, _ := c.b.Newest("film"); newest.Version != c.a.List()[0].Version {
			t.Errorf("a job would take %+v for the film that it replaces", newest)
		}
		c.wayB.heal()
		c.split.Store(false)
		elapse(maxCopyPause)
		c.split.Store(true)
		c.b.plays(filmPath, short(2))
		c.b.warns("")
	})
}

// The other origin comes back with an empty disk before its new version was copied.
func TestAFilmThatThePeerHasLostHidesNoWholeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		c.a.add("film", short(1))
		c.settle()
		c.wayB.fail(func(_ context.Context, op, _ string) error {
			if op == "put" {
				return blob.ErrNoSpace
			}
			return nil
		})
		c.a.add("film", short(2))
		c.settle()
		c.a.stop()
		c.a = newSite(t, Options{Store: blob.NewMemory(), Exclusive: true})
		c.ofA = c.a.Shared()
		c.settle()
		c.wayB.heal()
		elapse(maxCopyPause)
		c.a.plays(filmPath, short(1))
		c.b.plays(filmPath, short(1))
		c.b.warns("the newest version is missing of the videos film,")
		c.a.add("film", short(2))
		c.settle()
		elapse(maxCopyPause)
		c.b.plays(filmPath, short(2))
		c.b.warns("")
	})
}

func TestDamageIsCoveredByThePeerAndNeverCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		flip(t, c.wayA, versionID{"bad", c.a.add("bad", folderOf(2, 1, 16)).Version}.key("v/0.ts"), 0)
		id := versionID{"film", c.a.add("film", short(1)).Version}
		c.settle()
		c.b.warns("video bad: v/0.ts: it is damaged")
		if c.b.main.index.get("bad") != nil {
			t.Error("the damaged film was copied")
		}
		flip(t, c.wayA, id.key("v/1.ts"), 0)
		c.a.plays(filmPath, short(1))
		c.a.warns("in the videos film")
	})
}

func TestThePeerReadsOnlyFilms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCouple(t)
		for _, query := range []string{"key=archive/x&off=0&n=1", "key=films/../x&off=0&n=1", "key=films/x&off=-1&n=1", "key=films/x&off=0&n=9999999", "key=films/x"} {
			if _, err := c.ofA.Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: "/piece", Query: query}); web.StatusOf(err) != http.StatusBadRequest {
				t.Errorf("%s: %v", query, err)
			}
		}
	})
}
