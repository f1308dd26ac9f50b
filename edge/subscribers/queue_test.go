package subscribers

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/internal/base/synctest"
	"weir/internal/protocol/subscriber"
	"weir/internal/transport/web"
)

// withCustomers returns a copy with so many, whose password is "pw". It runs in a bubble.
func withCustomers(t *testing.T, n int) *Copy {
	var all []subscriber.Change
	for i := range n {
		all = append(all, set(customer(i), "pw"))
	}
	c, _ := start(t, Options{}, newOrigin(all...))
	return c
}

// tries returns the reason for which a customer at the shared address is refused, or "".
func tries(t *testing.T, c *Copy, i int, password string) string {
	_, err := c.LoginInTurn(t.Context(), customer(i), password, home, "tv")
	return web.ReasonOf(err)
}

// Nobody at the address has logged in yet, and nobody corrects their typo.
func TestRightPasswordsWaitOutTheTyposOfNeighbours(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := withCustomers(t, 100), time.Now()
		for i := range 70 {
			if got := tries(t, c, i, "typo"); got != ErrUnknown.Reason {
				t.Fatalf("typo %d: %q", i, got)
			}
		}
		for i := 70; i < 100; i++ {
			if got := tries(t, c, i, "pw"); got != "" {
				t.Fatalf("customer %d: %q", i, got)
			}
		}
		if took, queued := time.Since(began), testutil.ToFloat64(c.metrics.queued); took != 14*time.Second || queued != 14 {
			t.Errorf("%v logins waited for %v, want 13 typos and one right password for a second each", queued, took)
		}
	})
}

// A thousand customers arrive within ten seconds. One in eight takes seven seconds to correct a typo, so the address has
// more typos open than it has guesses.
func TestLoginsThatOverlapAtKickOffAllPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withCustomers(t, 1000)
		var refused atomic.Int32
		var all sync.WaitGroup
		for i := range 1000 {
			all.Go(func() {
				if i%8 == 0 {
					tries(t, c, i, "typo")
					time.Sleep(7 * time.Second)
				}
				if tries(t, c, i, "pw") != "" {
					refused.Add(1)
				}
			})
			time.Sleep(10 * time.Millisecond)
		}
		all.Wait()
		if refused.Load() > 0 || testutil.ToFloat64(c.metrics.queued) == 0 || len(c.queues.all) > 0 {
			t.Errorf("%d right passwords are refused, %v waited, and %d queues are left",
				refused.Load(), testutil.ToFloat64(c.metrics.queued), len(c.queues.all))
		}
	})
}

// Scripts try passwords at once, and one of them keeps logging in to its own account from new devices.
func TestWaitingGivesAGuesserNoMoreGuesses(t *testing.T) {
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			c, began := withCustomers(t, 1), time.Now()
			var attempts, checked atomic.Int64
			var all sync.WaitGroup
			for script := range uint64(20) {
				all.Go(func() {
					random := rand.New(rand.NewPCG(seed, script))
					for time.Since(began) < 2*time.Minute {
						n := int(attempts.Add(1))
						if script == 0 {
							_, _ = c.LoginInTurn(t.Context(), customer(0), "pw", home, fmt.Sprint("device", n))
						} else if tries(t, c, n, "123456") == ErrUnknown.Reason {
							checked.Add(1)
						}
						time.Sleep(time.Duration(1 + random.Int64N(int64(time.Second))))
					}
				})
			}
			all.Wait()
			if most := 60 + int64(time.Since(began).Seconds()); checked.Load() > most || checked.Load() < most/2 {
				t.Errorf("seed %d: %d guesses were checked, and the limit allows %d", seed, checked.Load(), most)
			}
		})
	}
}

func TestAnAddressThatOnlyGuessesIsRefusedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := withCustomers(t, 2), time.Now()
		tries(t, c, 0, "pw")
		checked := 0
		for i := range 500 {
			if tries(t, c, 2+i, "123456") == ErrUnknown.Reason {
				checked++
			}
			if got := tries(t, c, 0, "pw"); got != "" {
				t.Fatalf("a device that has logged in before: %q", got)
			}
		}
		if took := time.Since(began); took > 30*time.Second || checked > 60+int(took.Seconds()) {
			t.Errorf("%d guesses were checked in %v", checked, took)
		}
		if got := tries(t, c, 1, "pw"); got != ReasonGuessing {
			t.Errorf("a guess that was not to be checked gets %q", got)
		}
		if _, err := c.Link(keys.Code(keys.Hash(customer(1), "pw")).Text(), home, time.Now()); err != nil {
			t.Errorf("a neighbour's link: %v", err)
		}
	})
}

func TestAQueueIsBoundedInLengthAndTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := withCustomers(t, 0), time.Now()
		for i := range 57 {
			tries(t, c, i, "typo")
		}
		var all sync.WaitGroup
		for i := range maxInQueue + 100 {
			all.Go(func() { tries(t, c, 100+i, "typo") })
		}
		synctest.Wait()
		if n := c.queues.queued.Load(); n != maxInQueue {
			t.Errorf("%d logins wait", n)
		}
		all.Wait()
		if took := time.Since(began); took != maxQueueing || c.queues.queued.Load() != 0 {
			t.Errorf("after %v, %d logins wait", took, c.queues.queued.Load())
		}
	})
}

func TestAClientThatLeavesWaitsNoLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, began := withCustomers(t, 1), time.Now()
		for i := range 57 {
			tries(t, c, 1+i, "typo")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := c.LoginInTurn(ctx, customer(0), "pw", home, "tv")
		var refusal *web.Error
		if !errors.As(err, &refusal) || refusal.RetryAfter != time.Second-time.Millisecond || time.Since(began) != time.Millisecond {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}
