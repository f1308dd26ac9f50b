package profiles

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
)

// A timedTable takes a fixed time for each write, and keeps nothing. The store's turn guards it.
type timedTable struct {
	records.Table
	perWrite time.Duration

	rows int
	busy time.Duration
}

func (t *timedTable) Update(_ context.Context, keys []string, _ func([][]byte)) error {
	time.Sleep(t.perWrite)
	t.rows += len(keys)
	t.busy += t.perWrite
	return nil
}

// All edges of a match have more playbacks than the store takes, and send full batches as soon as they may.
func TestActivityKeepsToItsBudgetHoweverManyEdgesSend(t *testing.T) {
	const minutes = 5
	f := func(edges int, perWrite time.Duration, rate int) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			table := &timedTable{perWrite: perWrite}
			s := New(Options{Database: table, Subscribers: &allBut{}, Activity: ActivityOptions{Database: table, Keeps: func() bool { return true }}})
			batch := make([]profile.Note, 100)
			for i := range batch {
				batch[i].Owner = subscriber.ID(fmt.Sprint("customer", i))
			}
			end := time.Now().Add(minutes * time.Minute)
			var all sync.WaitGroup
			for edge := range edges {
				all.Go(func() {
					time.Sleep(3 * time.Duration(edge) * perWrite)
					for time.Now().Before(end) {
						reply := must(s.respond(t.Context(), &profile.Call{Op: profile.Store, Notes: batch}))
						time.Sleep(reply.Pause)
					}
				})
			}
			time.Sleep(time.Minute)
			backlog := s.activity.pacer.backlog()
			all.Wait()

			burst := edges * len(batch) // each edge may be one batch ahead of the budget
			if want := rate * minutes * 60; table.rows > want+burst+len(batch) || table.rows < want*9/10 {
				t.Errorf("%d edges have stored %d rows, want %d", edges, table.rows, want)
			}
			if most := minutes*time.Minute/2 + time.Duration(edges+1)*perWrite; table.busy > most {
				t.Errorf("%d edges have kept the store busy for %v", edges, table.busy)
			}
			if round := float64(burst) / float64(rate); backlog < round*0.9 || backlog > round*1.1 {
				t.Errorf("%d edges wait for %.1f s, want %.1f", edges, backlog, round)
			}
		})
	}
	f(156, 10*time.Millisecond, rowsPerSecond)
	f(311, 10*time.Millisecond, rowsPerSecond)
	f(156, 100*time.Millisecond, 500)
}

func TestASmallServiceHardlyWaitsForTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withActivity(t, onFile(t))
		for range 3 {
			reply := must(s.call(profile.Call{Op: profile.Store, Notes: []profile.Note{{Owner: "ann"}}}))
			if reply.Receipt != profile.Kept || reply.Pause != time.Millisecond {
				t.Errorf("%+v", reply)
			}
			time.Sleep(time.Second)
		}
	})
}
