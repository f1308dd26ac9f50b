package film

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/storage/blob"
)

// R2 and Google refuse a second change of an object within a second.
func TestFilmsInARowChangeNoLeaseTwiceWithinASecondAndDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		way := via(store)
		var changed sync.Map
		way.fail(func(_ context.Context, op, key string) error {
			if (op == "put" || op == "delete") && strings.HasPrefix(key, leasePrefix) {
				last, ok := changed.Swap(key, time.Now())
				if ok && time.Since(last.(time.Time)) < time.Second {
					t.Errorf("%s %s after %v", op, key, time.Since(last.(time.Time)))
				}
			}
			return nil
		})
		s := newSite(t, Options{Store: way})
		elapse(renewEvery - time.Second/2) // a renewal follows at once
		began := time.Now()
		for i := range 10 {
			s.add(fmt.Sprint("film", i), short(1))
		}
		if time.Since(began) > 0 {
			t.Errorf("ten films take %v", time.Since(began))
		}
		elapse(writeGap)
		if left := keysOf(t, store, leasePrefix); left != nil {
			t.Errorf("leases are left: %v", left)
		}
	})
}

// Otherwise other origins would keep the version for as long as this one runs.
func TestALeaseThatCannotBeDeletedGoesAtTheNextRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := blob.NewMemory()
		way := via(store)
		newSite(t, Options{Store: way}).add("film", short(1))
		way.fail(refuse)
		elapse(time.Minute)
		if len(keysOf(t, store, leasePrefix)) != 1 {
			t.Fatal("there is no lease")
		}
		way.heal()
		elapse(renewEvery)
		if keysOf(t, store, leasePrefix) != nil {
			t.Error("the lease is left")
		}
	})
}
