package profiles

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/internal/protocol/api"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/origin/sharing"
)

// share has a subscriber play in two countries for the last hour.
func (s *Server) share(owner subscriber.ID) {
	now := time.Now().UnixMilli()
	a := profile.Activity{
		{Topic: profile.Topic{Device: "tv"}, At: now - 3_600_000, Until: now, Place: profile.Place{Country: "BR", Family: 4, Range: 1}},
		{Topic: profile.Topic{Device: "box"}, At: now - 3_600_000, Until: now, Place: profile.Place{Country: "NZ", Family: 4, Range: 2}}}
	must(s.call(profile.Call{Op: profile.Store, Notes: []profile.Note{{Owner: owner, Activity: a.Pack()}}}))
}

// shared returns the names in the list, and a mark unless that is complete.
func (s *Server) shared() (names string) {
	list := must(sharing.List(context.Background(), s, func(_ context.Context, ids []subscriber.ID) (map[subscriber.ID]api.SharedAccount, error) {
		all := map[subscriber.ID]api.SharedAccount{}
		for _, id := range ids {
			all[id] = api.SharedAccount{Name: string(id)}
		}
		return all, nil
	}))
	for _, a := range list.Accounts {
		names += a.Name + " "
	}
	if list.Kept && !list.Complete {
		names += "…"
	}
	return names
}

// running runs servers until the function that it returns is called.
func running(t *testing.T, all ...*Server) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var runs sync.WaitGroup
	for _, s := range all {
		runs.Go(func() { check(s.Run(ctx)) })
	}
	return func() {
		cancel()
		runs.Wait()
	}
}

// A scannedTable counts the scans of values that begin.
type scannedTable struct {
	records.Table
	scans int
}

func (c *scannedTable) Scan(ctx context.Context, cursor string, keysOnly bool) ([]records.Row, string, error) {
	if cursor == "" && !keysOnly {
		c.scans++
	}
	return c.Table.Scan(ctx, cursor, keysOnly)
}

func TestSharedAccountsAreListedAfterARestartAndAtBothOriginsOfAPair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, b := withActivity(t, onFile(t)), withActivity(t, onFile(t))
		before.share("eve")
		before.played("bob", "news", time.Now())
		a := New(before.o)
		table := &scannedTable{Table: a.activity.table}
		a.activity.table, a.o.Peer, b.o.Peer = table, b.PeerHandler, a.PeerHandler
		if got := a.shared(); got != "…" {
			t.Errorf("before it has read its rows: %q", got)
		}
		defer running(t, a, b)()
		if got := a.shared(); got != "eve " {
			t.Errorf("after the restart: %q", got)
		}
		b.share("mal")
		time.Sleep(2 * surveyPause)
		if a.shared() != "eve mal " || b.shared() != "eve mal " || table.scans != 1 {
			t.Errorf("%q and %q after %d scans", a.shared(), b.shared(), table.scans)
		}
	})
}

// Examining a row costs several times as much as reading it, and an origin that stands by merges or sweeps them all.
func TestAnOriginRanksNobodyUntilItIsAskedForTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withActivity(t, onFile(t))
		s.share("eve")
		check(newActivitySweeper(s.activity, time.Time{}).sweep(t.Context()))
		if got := s.shared(); got != "…" { // no survey runs yet
			t.Errorf("after a merge and a sweep: %q", got)
		}
		defer running(t, s)()
		if got := s.shared(); got != "eve " {
			t.Errorf("after the survey: %q", got)
		}
	})
}

// A slowTable has ten pages, each of which takes a second.
type slowTable struct{ records.Table }

func (slowTable) Scan(_ context.Context, cursor string, _ bool) ([]records.Row, string, error) {
	if len(cursor) == 10 {
		return nil, "", nil
	}
	time.Sleep(time.Second)
	return []records.Row{{Key: activityPrefix + "eve"}}, cursor + "+", nil
}

func TestALongSurveyIsIdleHalfOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := withActivity(t, onFile(t)), time.Now()
		s.activity.table = slowTable{}
		check(s.activity.rankAll(t.Context()))
		if took := time.Since(began); took != 20*time.Second-awaitSurvey {
			t.Error(took)
		}
	})
}

func TestAnOriginOfAFleetListsWhatOthersHaveStoredWithoutAScanForEachRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := withActivity(t, onFile(t)).o
		o.Activity.File, o.Activity.Database = nil, o.Activity.File
		a, b := New(o), New(o)
		table := &scannedTable{Table: a.activity.table}
		a.activity.table = table
		defer running(t, a)()
		b.share("eve")
		first := a.shared()
		b.share("mal")
		for range 10 {
			a.shared()
		}
		time.Sleep(surveyPause)
		if second := a.shared(); first != "eve " || second != "eve mal " || table.scans != 2 {
			t.Errorf("%q, then %q, after %d scans", first, second, table.scans)
		}
	})
}

func TestAnAccountLeavesTheListWithItsSubscriberItsEvidenceOrTheSetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := withActivity(t, onFile(t))
		keeps := true
		s.activity.survey.asked.Store(true)
		s.activity.survey.noteComplete(time.Now())
		s.share("old")
		time.Sleep(time.Hour)
		s.share("eve")
		s.share("bob")
		s.activity.keeps = func() bool { return keeps }
		sweeper := newActivitySweeper(s.activity, time.Time{})
		all := s.shared()
		s.o.Subscribers.(*allBut).gone = "bob"
		sweeper.noteRemoved([]subscriber.ID{"bob"}, true)
		check(sweeper.sweep(t.Context()))
		time.Sleep(profile.ActivityLife - time.Minute)
		left := s.shared()
		keeps = false
		if off := s.shared(); all != "bob eve old " || left != "eve " || off != "" {
			t.Errorf("%q, then %q, then %q", all, left, off)
		}
	})
}
