package profiles

import (
	"context"
	"net/http"
	"net/netip"
	"sync"
	"testing"
	"time"

	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/base/synctest"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// linkOfChild returns a copy with one subscriber, and the code of their child's link. It runs in a bubble.
func linkOfChild(t *testing.T, child subscriber.Child) (*subscribers.Copy, string) {
	const secret = "a secret"
	keys := subscriber.NewKeys(secret)
	parent := subscriber.Subscriber{Name: "ann", Hash: keys.Hash("ann", "password")}
	batch := (&subscriber.Change{Op: subscriber.SetSubscriber, Subscriber: parent}).Append(nil)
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
	return c, keys.ChildCode(keys.Code(parent.Hash), child)
}

// One origin of a split pair removes a profile, and the other takes an edit of it afterwards.
func TestARemovalOutranksALaterEdit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tom := subscriber.Child{AgeLimit: 16}
		all, code := linkOfChild(t, tom)
		s := &Service{o: Options{Subscribers: all}}
		account := func() *subscribers.Account {
			a, err := all.Link(code, netip.IPv6Loopback(), time.Now())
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
