package profiles

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/neighbours"
	"weir/internal/protocol/profile"
)

// A teacher is an origin that has a table.
type teacher struct {
	version     string
	isDead      atomic.Bool
	calls, sent atomic.Int64
}

func (o *teacher) respond(_ context.Context, c *profile.Call) (profile.Reply, error) {
	o.calls.Add(1)
	switch {
	case o.isDead.Load(), c.Op != profile.Read, len(c.Owners) == 0:
		return profile.Reply{}, errors.New("it fails")
	case o.version == *c.Neighbours:
		return profile.Reply{}, nil
	}
	o.sent.Add(1)
	return profile.Reply{Neighbours: &neighbours.Table{Version: o.version}}, nil
}

// Home stays personal while origins fail, and costs them nothing for each viewer.
func TestAnEdgeFollowsTheNeighboursOfItsFirstOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := &teacher{version: "1"}, &teacher{version: "2"}
		var isOff atomic.Bool
		s := New(Options{Subscribers: subscribers.New(subscribers.Options{Secret: "a secret"}),
			Settings: func() Settings { return Settings{Serve: true, History: !isOff.Load()} },
			Origins: func() (all []request.Origin) {
				for _, o := range []*teacher{first, second} {
					all = append(all, request.Origin{Handler: profile.Handler(o.respond)})
				}
				return all
			}})
		var running sync.WaitGroup
		running.Go(func() { s.followNeighbours(t.Context()) })
		t.Cleanup(running.Wait)
		has := func(version string) {
			t.Helper()
			if got := s.Neighbours(t.Context()); got == nil || got.Version != version {
				t.Fatalf("the table is %v, want the version %s", got, version)
			}
		}
		time.Sleep(time.Hour)
		for range 1000 {
			has("1")
		}
		time.Sleep(time.Minute + time.Second)
		if first.calls.Load() != 4 || first.sent.Load() != 1 || second.calls.Load() != 0 {
			t.Errorf("the origins had %d and %d calls, and the first sent %d tables", first.calls.Load(), second.calls.Load(), first.sent.Load())
		}
		for _, o := range []*teacher{first, second} {
			o.isDead.Store(true)
			time.Sleep(learnedEvery)
			has("2")
		}
		first.isDead.Store(false)
		time.Sleep(learnedEvery)
		has("1")

		isOff.Store(true)
		calls := first.calls.Load()
		if s.Neighbours(t.Context()) != nil {
			t.Error("it has neighbours without a history")
		}
		time.Sleep(learnedEvery)
		if s.learned.table.Load() != nil || first.calls.Load() != calls {
			t.Error("without a history, it keeps the table or calls for it")
		}
	})
}
