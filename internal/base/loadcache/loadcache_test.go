package loadcache

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

var errAway = errors.New("the store is away")

// A store numbers its loads from 1. Each takes a second.
type store struct {
	loads atomic.Int64
	away  atomic.Bool
	bytes int64
}

func (s *store) load(ctx context.Context) (int64, int64, error) {
	n := s.loads.Add(1)
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
		return 0, 0, ctx.Err()
	}
	if s.away.Load() {
		return 0, 0, errAway
	}
	return n, s.bytes, nil
}

// expect checks the number of the load that a request gets, or its error.
func (s *store) expect(t *testing.T, c *Cache, key string, maxAge time.Duration, want int64, wantErr error) {
	t.Helper()
	if got, err := Load(t.Context(), c, key, maxAge, s.load); got != want || !errors.Is(err, wantErr) {
		t.Errorf("%s: load %d, %v; want %d, %v", key, got, err, want, wantErr)
	}
}

// A crowd costs the store one read, also if the viewer who started it leaves.
func TestConcurrentRequestsShareOneLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := New(Options{Bytes: 1 << 20}), new(store)
		ctx, leave := context.WithTimeout(t.Context(), time.Millisecond)
		defer leave()
		if _, err := Load(ctx, c, "a", Forever, s.load); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the viewer who left got %v", err)
		}
		var crowd sync.WaitGroup
		for range 10 {
			crowd.Go(func() { s.expect(t, c, "a", Forever, 1, nil) })
		}
		crowd.Wait()
		s.expect(t, c, "a", Forever, 1, nil)
	})
}

func TestTheLeastRecentlyUsedValueGoesFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := New(Options{Bytes: 10_000}), &store{bytes: 4000}
		f := func(key string, want int64) { t.Helper(); s.expect(t, c, key, Forever, want, nil) }
		f("a", 1)
		f("b", 2)
		f("a", 1)
		f("c", 3)
		f("a", 1)
		f("b", 4)
		if u := c.Usage(); u != (Usage{Values: 2, Bytes: 2 * (4001 + itemCost)}) {
			t.Errorf("%+v", u)
		}
		s.bytes = 20_000 // or each request for it would load it
		f("large", 5)
		f("large", 5)
		f("b", 6)
	})
}

// Viewers get the last listing while the bucket is away, but a decision that needs the present one gets the error.
func TestAnOldValueIsLoadedAnewAndOutlastsAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := New(Options{Bytes: 1 << 20}), new(store)
		s.expect(t, c, "a", time.Minute, 1, nil)
		s.expect(t, c, "a", time.Minute, 1, nil)
		time.Sleep(time.Minute)
		s.expect(t, c, "a", time.Minute, 2, nil)
		s.away.Store(true)
		time.Sleep(time.Minute)
		s.expect(t, c, "a", time.Minute, 2, nil)
		s.expect(t, c, "a", Fresh, 0, errAway)
		s.expect(t, c, "b", time.Minute, 0, errAway)
		s.away.Store(false)
		s.expect(t, c, "b", time.Minute, 6, nil)
	})
}

// What was read before a change must not be kept after it.
func TestAnOvertakenLoadIsNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := New(Options{Bytes: 1 << 20}), new(store)
		go s.expect(t, c, "a", Forever, 1, nil)
		synctest.Wait()
		c.Forget("a")
		time.Sleep(2 * time.Second)
		s.expect(t, c, "a", Forever, 2, nil)
		c.Forget("a")

		go func() {
			_, _ = Load(t.Context(), c, "a", Forever, func(context.Context) (int64, int64, error) {
				time.Sleep(time.Minute)
				return -1, 0, nil
			})
		}()
		synctest.Wait()
		s.expect(t, c, "a", Fresh, 3, nil)
		time.Sleep(time.Minute)
		s.expect(t, c, "a", Forever, 3, nil)
	})
}

func TestLoadsAreBoundedInNumberAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := New(Options{Bytes: 1 << 20, MaxLoads: 3, AtOnce: 2}), new(store)
		for i := range 3 {
			go func() { _, _ = Load(t.Context(), c, fmt.Sprint(i), Forever, s.load) }()
		}
		synctest.Wait()
		if s.loads.Load() != 2 || c.Usage().Loads != 3 {
			t.Errorf("%d loads run, of %d", s.loads.Load(), c.Usage().Loads)
		}
		s.expect(t, c, "more", Forever, 0, ErrBusy)
		if _, err := Load(t.Context(), c, "more", Fresh, s.load); err != nil {
			t.Error("a fresh load is refused:", err)
		}
		s.expect(t, New(Options{Timeout: time.Millisecond}), "slow", Forever, 0, context.DeadlineExceeded)
	})
}

func TestCloseWaitsForLoadsAndRefusesMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, s := New(Options{Bytes: 1 << 20}), new(store)
		go s.expect(t, c, "a", Forever, 1, nil)
		synctest.Wait()
		c.Close()
		if u := c.Usage(); u.Loads != 0 {
			t.Errorf("%+v", u)
		}
		s.expect(t, c, "b", Forever, 0, ErrClosed)
	})
}

// The failure of one request, even a panic, is not that of the requests which waited for it. They compute the value once.
func TestAFailedComputationIsTriedByTheNextCaller(t *testing.T) {
	for _, fail := range []func() error{func() error { return errAway }, func() error { panic(errAway) }} {
		synctest.Test(t, func(t *testing.T) {
			c, s := New(Options{Bytes: 1 << 20}), new(store)
			var callers sync.WaitGroup
			callers.Go(func() {
				var err error
				defer func() {
					if recover() == nil && !errors.Is(err, errAway) {
						t.Errorf("the first caller got %v", err)
					}
				}()
				_, err = Compute(t.Context(), c, "a", func() (int64, int64, error) {
					time.Sleep(time.Second)
					return 0, 0, fail()
				})
			})
			synctest.Wait()
			for range 5 {
				callers.Go(func() {
					got, err := Compute(t.Context(), c, "a", func() (int64, int64, error) { return s.load(t.Context()) })
					if got != 1 || err != nil {
						t.Errorf("load %d, %v", got, err)
					}
				})
			}
			callers.Wait()
			if u := c.Usage(); u.Values != 1 || u.Loads != 0 {
				t.Errorf("%+v", u)
			}
		})
	}
}
