package profiles

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"weir/internal/base/synctest"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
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

func TestActivityIsApartFromProfilesAndGoesWithTheSubscriberOrTheSetting(t *testing.T) {
	for name, open := range stores {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			keeps := true
			s.store.keepsActivity = func() bool { return keeps }
			s.send(watched("ann", "sintel", 1))
			s.played("bob", "sport", time.Now())
			s.played("ann", "future", time.Now().Add(2*maxAhead))
			receipt := s.played("ann", "news", time.Now())
			read := must(s.call(profile.Call{Op: profile.Read, Owner: "ann", Profile: profile.Main}))
			if receipt != profile.Kept || s.titles("ann") != "news " || strings.Contains(fmt.Sprint(read), "news") {
				t.Fatal(receipt, s.titles("ann"), read)
			}

			s.o.Subscribers.(*allBut).gone = "bob"
			sweeper := &sweeper{store: s.store, subscribers: s.o.Subscribers}
			check(sweeper.removeGone(t.Context(), []subscriber.ID{"bob"}))
			s.played("bob", "late", time.Now())
			if all := s.dump(); strings.Contains(all, "bob") || strings.Contains(all, "cat") || !strings.Contains(all, "news") {
				t.Errorf("after the subscriber was deleted: %q", all)
			}

			keeps = false
			check(sweeper.sweep(t.Context()))
			receipt = s.played("ann", "news", time.Now())
			if all := s.dump(); receipt != profile.NotKept || strings.Contains(all, "news") || !strings.Contains(all, "sintel") {
				t.Errorf("after it was turned off: %s, %q", receipt, all)
			}
		})
	}
}

func TestActivityIsErasedAfterTwoWeeksThoughTheSubscriberNeverReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := onFile(t)
		s.played("ann", "old", time.Now())
		s.played("bob", "old", time.Now())
		time.Sleep(time.Hour)
		s.played("ann", "new", time.Now())
		time.Sleep(profile.ActivityLife - time.Minute)
		shown := s.titles("ann")
		check((&sweeper{store: s.store, subscribers: s.o.Subscribers}).sweep(t.Context()))
		if all := s.dump(); shown != "new " || strings.Contains(all, "old") || strings.Contains(all, "bob") || !strings.Contains(all, "new") {
			t.Errorf("%q, %q", shown, all)
		}
	})
}

func TestAPairSharesActivityAndComesToRest(t *testing.T) {
	a, b := onFile(t), onFile(t)
	a.o.Peer, b.o.Peer = b.PeerHandler, a.PeerHandler
	a.played("ann", "news", time.Now())
	b.played("ann", "sport", time.Now().Add(time.Second))
	for range 2 {
		check(a.pull(t.Context()))
		check(b.pull(t.Context()))
	}
	for _, s := range []*Server{a, b} {
		if more := must(s.pullPage(t.Context(), s.o.Peer())); more || s.titles("ann") != "sport news " || strings.Contains(s.dump(), "rann") {
			t.Errorf("%t, %q", more, s.dump())
		}
	}
}

func TestActivityMovesIntoTheDatabase(t *testing.T) {
	before := onFile(t)
	before.played("ann", "news", time.Now())
	database, _ := newFile(t)
	s := New(Options{File: before.o.File, Database: database, Subscribers: &allBut{}})
	check(s.moveFile(t.Context()))
	if got := s.titles("ann"); got != "news " {
		t.Error(got)
	}
}

func BenchmarkNoteIntoAFullRow(b *testing.B) {
	var a profile.Activity
	for i := range int64(profile.Played.Limit()) {
		at := time.Now().UnixMilli() - i*3_600_000
		a = append(a, profile.Event{Topic: profile.Topic{Title: fmt.Sprint("/live/channel", i%20), Device: strings.Repeat("x", 120+int(i%3))},
			Edge: fmt.Sprint("edge", i%5), At: at - 1_800_000, Until: at, Start: 900})
	}
	row := a.Pack()
	for b.Loop() {
		must(profile.Unpack(row)).Merge(a[:1]).Recent(time.Now()).Pack()
	}
	b.ReportMetric(float64(len(row)), "B/row")
}
