package profiles

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// linksOfChildren returns a copy with so many fans, and the code of each one's child's link. It runs in a bubble.
func linksOfChildren(t *testing.T, fans int, child subscriber.Child) (_ *subscribers.Copy, codes []string) {
	const secret = "a secret"
	keys := subscriber.NewKeys(secret)
	var batch []byte
	for i := range fans {
		parent := subscriber.Subscriber{Name: fan(i).Name, Hash: keys.Hash(fan(i).Name, "password")}
		batch = (&subscriber.Change{Op: subscriber.SetSubscriber, Subscriber: parent}).Append(batch)
		codes = append(codes, keys.ChildCode(keys.Code(parent.Hash), child))
	}
	batches := make(chan []byte, 1)
	batches <- (&subscriber.Change{Op: subscriber.Commit, Cursor: "1"}).Append(batch)
	feed := web.HandlerFunc(func(ctx context.Context, _ *web.Request) (*web.Response, error) {
		select {
		case b := <-batches:
			return web.NewResponse(http.StatusOK, web.Bytes(b), "Content-Type", subscriber.FeedType), nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	})
	c := subscribers.New(subscribers.Options{Secret: secret, Origins: func() []request.Origin { return []request.Origin{{Name: "o1", Handler: feed}} }})
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(t.Context()) })
	t.Cleanup(running.Wait)
	synctest.Wait()
	return c, codes
}

// More children begin to watch than the edge has room to check. Each still gets their lower limit within seconds.
func TestTheLimitsOfManyChildrenAreReadInFewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tom := subscriber.Child{AgeLimit: 16}
		all, codes := linksOfChildren(t, 1500, tom)
		o := newFakeOrigin(newFakeStore(), "")
		limitOf := func(i int) uint8 {
			a, err := all.Link(codes[i], netip.IPv6Loopback(), time.Now())
			if err != nil {
				t.Error(err)
				return 0
			}
			return a.Child.AgeLimit
		}
		for i := range codes {
			o.store.put(fan(i).ID(), idOf(&tom), profile.Profile{Details: profile.Details{ProfileFields: viewerapi.ProfileFields{AgeLimit: new(6)}, Changed: 1}})
			limitOf(i)
		}
		s := New(Options{Subscribers: all, Origins: func() []request.Origin { return []request.Origin{{Name: "o1", Handler: profile.Handler(o.respond)}} }})
		var running sync.WaitGroup
		running.Go(func() { _ = s.Run(t.Context()) })
		t.Cleanup(running.Wait)
		for range 6 {
			arrive(len(codes), 2*time.Second, func(i int) { limitOf(i) })
		}
		for i := range codes {
			if got := limitOf(i); got != 6 {
				t.Fatalf("child %d has the limit %d", i, got)
			}
		}
		if o.calls.Load() > 10 || o.reads.Load() != int64(len(codes)) {
			t.Error(o.calls.Load(), "calls for", o.reads.Load(), "reads")
		}
	})
}

// One origin of a split pair removes a profile, and the other takes an edit of it afterwards.
func TestARemovalOutranksALaterEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tom := subscriber.Child{AgeLimit: 16}
		all, codes := linksOfChildren(t, 1, tom)
		s := &Service{o: Options{Subscribers: all}}
		account := func() *subscribers.Account {
			a, err := all.Link(codes[0], netip.IPv6Loopback(), time.Now())
			if err != nil {
				t.Fatal(err)
			}
			return a
		}
		f := func(read profile.Details, want uint8) {
			t.Helper()
			s.limitChildren(account(), profile.Household{Profiles: map[string]profile.Profile{idOf(&tom): {Details: read}}})
			if got := account().Child.AgeLimit; got != want {
				t.Errorf("the limit is %d, want %d", got, want)
			}
		}
		edited := profile.Details{ProfileFields: viewerapi.ProfileFields{AgeLimit: new(12)}, Changed: 2}
		f(edited, 12)
		f(profile.Details{Removed: true, Changed: 1}, 0)
		f(edited, 0)
	})
}
