package subscribers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/bench/tier"
	"weir/internal/protocol/api"
	"weir/internal/protocol/subscriber"
	"weir/internal/storage/records"
	"weir/internal/transport/web"
)

// An edge keeps each subscriber's number of streams.
type edge struct {
	secret   string
	cursor   string
	streams  map[string]int
	packages map[string]bool
	resets   int
}

var notFound = web.HandlerFunc(func(context.Context, *web.Request) (*web.Response, error) {
	return web.NewResponse(http.StatusNotFound, nil), nil
})

func (e *edge) fetch(r running) error {
	return subscriber.Fetch(r.t.Context(), r.Feed.Before(notFound), subscriber.NewKeys(cmp.Or(e.secret, secret)), e.cursor, func(c *subscriber.Change) error {
		switch c.Op {
		case subscriber.Reset:
			e.streams, e.packages, e.resets = map[string]int{}, map[string]bool{}, e.resets+1
		case subscriber.SetSubscriber:
			e.streams[subscriber.Fold(c.Subscriber.Name)] = c.Subscriber.Streams
		case subscriber.RemoveSubscriber:
			delete(e.streams, subscriber.Fold(c.Name))
		case subscriber.SetPackage:
			e.packages[c.Package.Name] = true
		case subscriber.RemovePackage:
			delete(e.packages, c.Name)
		case subscriber.Commit:
			e.cursor = c.Cursor
		}
		return nil
	})
}

func (e *edge) String() (text string) {
	for _, name := range slices.Sorted(maps.Keys(e.streams)) {
		text += fmt.Sprint(name, ":", e.streams[name], " ")
	}
	return text + "| " + strings.Join(slices.Sorted(maps.Keys(e.packages)), " ")
}

// has fetches one batch, and compares the copy and how often it was loaded whole.
func (e *edge) has(r running, want string, resets int) {
	r.t.Helper()
	if err := e.fetch(r); err != nil || e.String() != want || e.resets != resets {
		r.t.Fatalf("%s after %d resets, %v; want %s after %d", e, e.resets, err, want, resets)
	}
}

func (r running) counted(result string) float64 {
	return testutil.ToFloat64(r.Feed.requests.WithLabelValues(result))
}

// mirror gives a store the records of another, in the opposite order.
func mirror(t *testing.T, from, to running) {
	for _, kind := range []string{subscriberKind, packageKind} {
		page, err := from.o.Records.Changes(t.Context(), kind, 0)
		slices.Reverse(page)
		check(t, cmp.Or(err, to.o.Records.Merge(t.Context(), false, page...)))
	}
	synctest.Wait()
}

func TestChangesReachHundredsOfWaitingEdgesInOneResponseEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t)
		r.put("Ann", `{}`)
		r.put("bob", `{}`)
		r.addPackages("old")
		edges := make([]edge, 500)
		var waiting sync.WaitGroup
		for i := range edges {
			edges[i].has(r, "ann:0 bob:0 | all old", 1)
			waiting.Go(func() { edges[i].has(r, "bob:2 | all basic", 1) })
		}
		time.Sleep(5500 * time.Millisecond)
		r.put("bob", `{"note": "edges do not get this"}`)
		time.Sleep(time.Second)
		began := time.Now()
		r.put("bob", `{"streams": 2}`)
		r.addPackages("basic")
		_, err := r.Accounts.Remove(t.Context(), "ann", "")
		_, err2 := r.Packages.Remove(t.Context(), "old", "")
		check(t, errors.Join(err, err2))
		waiting.Wait()
		if took := time.Since(began); took != gather || r.counted(resultAll) != 500 || r.counted(resultChanges) != 500 {
			t.Errorf("after %v: %v whole, %v changes", took, r.counted(resultAll), r.counted(resultChanges))
		}
		(&edge{}).has(r, "bob:2 | all basic", 1) // from the first snapshot and the changes since
		began = time.Now()
		edges[0].has(r, "bob:2 | all basic", 1)
		if time.Since(began) != subscriber.MaxWait {
			t.Error("without a change it waits", time.Since(began))
		}
	})
}

// When an origin fails or restarts, hundreds of edges must not all load every subscriber again.
func TestAnEdgeContinuesAtAnotherOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := start(t), start(t)
		a.addPackages("basic")
		a.put("ann", `{}`)
		a.put("bob", `{}`)
		var e edge
		e.has(a, "ann:0 bob:0 | all basic", 1)
		mirror(t, a, b)
		b.put("bob", `{"streams": 1}`)
		e.has(b, "ann:0 bob:1 | all basic", 1)

		time.Sleep(time.Second)
		b.put("bob", `{"streams": 2}`)
		e.has(b, "ann:0 bob:2 | all basic", 1)
		late := time.AfterFunc(time.Second, func() { mirror(t, b, a) }) // a is behind the edge at first
		defer late.Stop()
		e.has(a, "ann:0 bob:2 | all basic", 1)

		restarted := start(t, on(a.o.Records))
		restarted.put("cy", `{}`)
		e.has(restarted, "ann:0 bob:2 cy:0 | all basic", 1)
	})
}

func TestAnEdgeGoesBackOnlyToAStoreThatIsKnownToBeRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stale error
		a, restored := start(t), start(t, func(o *Options) { o.Stale = func() error { return stale } })
		a.put("ann", `{}`)
		mirror(t, a, restored)
		time.Sleep(time.Second)
		a.put("bob", `{}`)
		var e edge
		e.has(a, "ann:0 bob:0 | all", 1)
		if err := e.fetch(start(t)); err == nil || !strings.Contains(err.Error(), "never had a subscriber") {
			t.Error("of a blank store:", err)
		}
		for _, stale = range []error{records.ErrNotAdopted, errors.New("its peer is away")} {
			if err := e.fetch(restored); err == nil || !strings.Contains(err.Error(), stale.Error()) {
				t.Error(err)
			}
		}
		(&edge{}).has(restored, "ann:0 | all", 1) // a new edge has nothing better
		stale = nil
		e.has(restored, "ann:0 | all", 2)
		stale = api.Errorf(http.StatusServiceUnavailable, "database", "it is away")
		if err := e.fetch(restored); err == nil || restored.counted(resultUnavailable) != 3 {
			t.Error("an edge stays with an origin that has no database:", err)
		}
	})
}

// The edge of a machine that joins as an origin must not tell subscribers that their password is wrong.
func TestANewEdgeWaitsForTheSubscribersOfANewOrigin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, joined := start(t), start(t, func(o *Options) { o.Stale = func() error { return errors.New("it has not heard its peer") } })
		a.put("ann", `{}`)
		var mirroring sync.WaitGroup
		defer mirroring.Wait()
		mirroring.Go(func() {
			time.Sleep(time.Second)
			mirror(t, a, joined)
		})
		(&edge{}).has(joined, "ann:0 | all", 1)
	})
}

func TestAnEdgeThatIsFarBehindLoadsAllAgain(t *testing.T) {
	tier.Long(t)
	r := start(t)
	var far, near edge
	far.has(r, "| all", 1)
	near = far
	near.streams, near.packages = map[string]int{}, map[string]bool{"all": true}
	for i := range 12 {
		_, _, err := r.Packages.Set(t.Context(), "large", api.PackageRequest{Groups: groups(i)})
		check(t, err)
		near.has(r, "| all large", 1)
	}
	far.has(r, "| all large", 2)
	if len(r.Feed.log) > maxLog {
		t.Error("the log has", len(r.Feed.log))
	}
}

func groups(round int) (all []string) {
	for i := range 3000 {
		all = append(all, fmt.Sprintf("%d %500d", round, i))
	}
	return all
}

func TestOnlyAnEdgeWithTheSecretGetsTheFeed(t *testing.T) {
	r := start(t)
	r.put("ann", `{}`)
	if err := (&edge{secret: "another"}).fetch(r); !errors.Is(err, subscriber.ErrSecret) || r.counted(resultWrongSecret) != 1 || len(r.Warnings()) != 1 {
		t.Error(err, r.Warnings())
	}
	if err := (&edge{}).fetch(start(t, func(o *Options) { o.Secret = "" })); !errors.Is(err, subscriber.ErrNoFeed) {
		t.Error(err)
	}
	for _, header := range [][]string{{}, {subscriber.CredentialField, r.replica.keys.Credential(), "CDN-Loop", "weir"}} {
		resp, err := r.Feed.Before(notFound).Serve(t.Context(), &web.Request{Method: http.MethodGet, Path: subscriber.FeedPath, Header: web.NewHeader(header...)})
		if err != nil || resp.Status != http.StatusNotFound {
			t.Errorf("%q: %v, %v", header, resp, err)
		}
	}
}
