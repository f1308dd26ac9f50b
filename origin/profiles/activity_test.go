package profiles

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/internal/storage/records/postgres"
)

func (s *Server) played(owner subscriber.ID, title string, at time.Time) profile.Receipt {
	a := profile.Activity{{Topic: profile.Topic{Title: title}, At: at.UnixMilli(), Until: at.UnixMilli()}}
	return must(s.call(profile.Call{Op: profile.Store, Notes: []profile.Note{{Owner: owner, Activity: a.Pack()}, {Owner: "cat", Activity: []byte("damaged")}}})).Receipt
}

func (s *Server) titles(owner subscriber.ID) (all string) {
	a, _, err := s.Activity(context.Background(), owner)
	for _, e := range must(a, err) {
		all += e.Title + " "
	}
	return all
}

// withActivity returns a server like another, which keeps activity in the same kind of store.
func withActivity(t testing.TB, like *Server) *Server {
	o := like.o
	o.Activity.Keeps = func() bool { return true }
	if table, ok := o.Database.(*postgres.Profiles); ok {
		o.Activity.Database = table.Activity()
	} else {
		o.Activity.File, _ = newFile(t)
	}
	return New(o)
}

func (s *Server) dumpActivity() (text string) {
	for rows, err := range records.Pages(context.Background(), s.activity.table, false) {
		text += fmt.Sprintf("%q", must(rows, err))
	}
	return text
}

// Snapshots and backups copy the table of profiles whole.
func TestActivityIsApartFromProfilesAndGoesWithTheSubscriberOrTheSetting(t *testing.T) {
	for name, open := range stores {
		t.Run(name, func(t *testing.T) {
			s := withActivity(t, open(t))
			keeps := true
			s.activity.keeps = func() bool { return keeps }
			s.send(watched("ann", "sintel", 1))
			s.played("bob", "sport", time.Now())
			s.played("ann", "future", time.Now().Add(2*maxAhead))
			receipt := s.played("ann", "news", time.Now())
			if receipt != profile.Kept || s.titles("ann") != "news " || strings.Contains(s.dump(), "news") {
				t.Fatal(receipt, s.titles("ann"), s.dump())
			}

			s.o.Subscribers.(*allBut).gone = "bob"
			sweeper := newActivitySweeper(s.activity, time.Now().Add(time.Hour))
			sweeper.noteRemoved([]subscriber.ID{"bob"}, true)
			check(sweeper.sweep(t.Context()))
			s.played("bob", "late", time.Now())
			if all := s.dumpActivity(); strings.Contains(all, "bob") || strings.Contains(all, "cat") || !strings.Contains(all, "news") {
				t.Errorf("after the subscriber was deleted: %s", all)
			}

			keeps = false
			check(sweeper.sweep(t.Context()))
			receipt = s.played("ann", "news", time.Now())
			if all := s.dumpActivity(); receipt != profile.NotKept || all != "" || len(s.history("ann")) != 1 {
				t.Errorf("after it was turned off: %s, %s", receipt, all)
			}
		})
	}
}

func TestActivityIsErasedAfterTwoWeeksThoughTheSubscriberNeverReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withActivity(t, onFile(t))
		sweeper := newActivitySweeper(s.activity, time.Now().Add(sweepEvery))
		s.played("ann", "old", time.Now())
		s.played("bob", "old", time.Now())
		time.Sleep(time.Hour)
		s.played("ann", "new", time.Now())
		time.Sleep(profile.ActivityLife - time.Minute)
		shown := s.titles("ann")
		check(sweeper.sweep(t.Context()))
		if all := s.dumpActivity(); shown != "new " || strings.Contains(all, "old") || strings.Contains(all, "bob") || !strings.Contains(all, "new") {
			t.Errorf("%q, %s", shown, all)
		}
	})
}

func TestARunningPairSharesActivityAndErasesThatOfARemovedSubscriber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := withActivity(t, onFile(t)), withActivity(t, onFile(t))
		a.o.Peer, b.o.Peer = b.PeerHandler, a.PeerHandler
		a.played("ann", "news", time.Now())
		b.played("ann", "sport", time.Now().Add(time.Second))
		a.played("bob", "film", time.Now())
		a.o.Subscribers.(*allBut).gone, b.o.Subscribers.(*allBut).gone = "bob", "bob"
		ctx, stop := context.WithTimeout(t.Context(), 5*time.Second)
		defer stop()
		var both sync.WaitGroup
		for _, s := range []*Server{a, b} {
			both.Go(func() { check(s.Run(ctx)) })
		}
		both.Wait()
		for _, s := range []*Server{a, b} {
			if more := must(s.pullActivityPage(t.Context(), s.o.Peer())); more || s.titles("ann") != "sport news " || s.titles("bob") != "" {
				t.Errorf("%t, %s", more, s.dumpActivity())
			}
		}
	})
}

func TestActivityMovesIntoTheDatabase(t *testing.T) {
	before := withActivity(t, onFile(t))
	before.played("ann", "news", time.Now())
	o := before.o
	o.Activity.Database, _ = newFile(t)
	s := New(o)
	check(s.activity.moveFile(t.Context()))
	if got := s.titles("ann"); got != "news " {
		t.Error(got)
	}
}

// At a kick-off all edges have batches at once. A parent's PIN works meanwhile, and the operator is not alarmed.
func TestAQueueOfActivityDelaysNoProfileAndIsNoWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withActivity(t, onFile(t))
		s.activity.turn <- struct{}{}
		began := time.Now()
		must(s.call(profile.Call{Op: profile.SetPIN, Owner: "ann", PIN: "right"}))
		s.send(watched("ann", "sintel", 1))
		waited := time.Since(began)
		_, err := s.call(profile.Call{Op: profile.Store, Notes: []profile.Note{{Owner: "ann"}}})
		if waited > 0 || err == nil || len(s.Warnings()) > 0 {
			t.Error(waited, err, s.Warnings())
		}
	})
}

func TestADamagedFileOfActivityIsAWarningAndHarmsNoProfile(t *testing.T) {
	o := withActivity(t, onFile(t)).o
	file, name := newFile(t)
	check(os.WriteFile(name, []byte(strings.Repeat("damaged ", 4096)), 0o600))
	o.Activity.File = file
	s := New(o)
	_, err := s.call(profile.Call{Op: profile.Store, Notes: []profile.Note{{Owner: "ann"}}})
	s.send(watched("ann", "sintel", 1))
	if all := s.Warnings().Texts(); err == nil || len(all) != 1 || !strings.Contains(all[0], "playbacks") || !strings.Contains(all[0], name) {
		t.Error(err, all)
	}
}

// BenchmarkKickOff sends the batches of one edge, each with the playbacks of 170 random viewers whose rows are full.
// 500,000 running playbacks need 1,700 a second.
func BenchmarkKickOff(b *testing.B) {
	var a profile.Activity
	for i := range int64(profile.Played.Limit()) {
		at := time.Now().UnixMilli() - i*3_600_000
		a = append(a, profile.Event{Topic: profile.Topic{Title: fmt.Sprint("/live/channel", i%20), Device: strings.Repeat("x", 120+int(i%3))},
			Edge: fmt.Sprint("edge", i%5), At: at - 1_800_000, Until: at, Start: 900})
	}
	row := a.Pack()
	owners := make([]subscriber.ID, *households)
	for i := range owners {
		owners[i] = subscriber.NewID(fmt.Sprintf("customer%07d", i), 1_700_000_000)
	}
	for name, open := range stores {
		b.Run(name, func(b *testing.B) {
			s := withActivity(b, open(b))
			for some := range slices.Chunk(owners, 2000) {
				check(s.activity.table.Update(b.Context(), activityKeys(some...), func(values [][]byte) {
					for i := range values {
						values[i] = row
					}
				}))
			}
			random, batch, event := rand.New(rand.NewPCG(1, 1)), make([]profile.Note, 170), slices.Clone(a[:1])
			for b.Loop() {
				event[0].Until++
				for i := range batch {
					batch[i] = profile.Note{Owner: owners[random.IntN(len(owners))], Activity: event.Pack()}
				}
				must(s.call(profile.Call{Op: profile.Store, Notes: batch}))
			}
			b.ReportMetric(float64(b.N*len(batch))/b.Elapsed().Seconds(), "playbacks/s")
			b.ReportMetric(float64(len(row)), "B/row")
		})
	}
}
