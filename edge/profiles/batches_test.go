package profiles

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"weir/edge/audience"
	"weir/edge/cluster"
	"weir/edge/internal/request"
	"weir/edge/subscribers"
	"weir/internal/base/backoff"
	"weir/internal/protocol/profile"
	"weir/internal/protocol/subscriber"
	"weir/internal/protocol/viewerapi"
	"weir/internal/transport/web"
)

// A fakeStore has the households of one or more origins.
type fakeStore struct {
	mu   sync.Mutex
	rows map[subscriber.ID]profile.Stored
}

func newFakeStore() *fakeStore { return &fakeStore{rows: map[subscriber.ID]profile.Stored{}} }

func (s *fakeStore) serve(c *profile.Call) (reply profile.Reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, change := range c.Changes {
		s.rows[change.Owner] = append(s.rows[change.Owner], change.Household)
	}
	for _, owner := range c.Owners {
		reply.Stored = append(reply.Stored, s.rows[owner])
	}
	return reply
}

func (s *fakeStore) put(owner subscriber.ID, id string, p profile.Profile) {
	h := profile.Household{Profiles: map[string]profile.Profile{id: p}}
	s.serve(&profile.Call{Changes: []profile.Change{{Owner: owner, Household: h.Encode()}}})
}

func (s *fakeStore) len() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.rows)
}

// A fakeOrigin counts the calls of edges.
type fakeOrigin struct {
	store     *fakeStore
	storeName string
	delay     time.Duration // of the store

	logins       atomic.Pointer[profile.Logins]
	storeIsDead  atomic.Bool
	isDead       atomic.Bool
	calls, reads atomic.Int64 // reads counts subscribers
}

func newFakeOrigin(store *fakeStore, storeName string) *fakeOrigin {
	o := &fakeOrigin{store: store, storeName: storeName}
	o.logins.Store(profile.NewLogins())
	return o
}

func (o *fakeOrigin) respond(ctx context.Context, c *profile.Call) (profile.Reply, error) {
	o.calls.Add(1)
	switch {
	case o.isDead.Load():
		return profile.Reply{}, errors.New("connection refused")
	case c.Op == profile.Poll:
		return o.logins.Load().Respond(ctx, c)
	case o.storeIsDead.Load():
		return profile.Reply{}, errors.New("the database is away")
	}
	if !backoff.Sleep(ctx, o.delay) {
		return profile.Reply{}, ctx.Err()
	}
	o.reads.Add(int64(len(c.Owners)))
	reply := o.store.serve(c)
	reply.Store, reply.Receipt = o.storeName, profile.Kept
	if c.Meeting != nil {
		reply.Met = o.logins.Load().Meet(c.Meeting)
	}
	return reply, nil
}

// runEdge runs the service of an edge in a bubble. Its keeper of codes may be nil.
func runEdge(t *testing.T, keeper *Service, origins ...*fakeOrigin) *Service {
	var all []request.Origin
	for i, o := range origins {
		all = append(all, request.Origin{Name: fmt.Sprint("o", i), Handler: profile.Handler(o.respond)})
	}
	s := New(Options{Subscribers: subscribers.New(subscribers.Options{Secret: "a secret"}), Origins: func() []request.Origin { return all },
		Settings: func() Settings { return Settings{Serve: true, History: true} },
		Keeper: func(string) (cluster.Peer, bool) {
			if keeper == nil {
				return nil, true
			}
			return fakePeer{keeper.PeerHandler()}, false
		}})
	var running sync.WaitGroup
	running.Go(func() { _ = s.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return s
}

type fakePeer struct{ web.Handler }

func (fakePeer) Name() string { return "keeper" }

func fan(i int) *subscribers.Account {
	return &subscribers.Account{Subscriber: subscriber.Subscriber{Name: fmt.Sprintf("fan%07d@mail.example", i)}}
}

// as GETs a path for a subscriber, or POSTs a body. It returns the body of the response, or the reason of the refusal.
func (s *Service) as(t *testing.T, a *subscribers.Account, path, body string) string {
	req := Request{Method: "GET", Path: viewerapi.Root + path, Account: func() (*subscribers.Account, error) { return a, nil }}
	if body != "" {
		req.Method, req.Body = "POST", strings.NewReader(body)
	}
	resp, err := s.Respond(t.Context(), req)
	if err != nil {
		return web.ReasonOf(err)
	}
	text, err := web.ReadAll(t.Context(), resp.Body, 1<<20)
	if err != nil {
		t.Error(err)
	}
	return string(text)
}

// arrive runs so many viewers, evenly over a time, and returns when all are done.
func arrive(viewers int, within time.Duration, viewer func(i int)) {
	var all sync.WaitGroup
	for i := range viewers {
		all.Go(func() {
			time.Sleep(within * time.Duration(i) / time.Duration(viewers))
			viewer(i)
		})
	}
	all.Wait()
}

func historyOf(name string) profile.Profile {
	return profile.Profile{Memory: viewerapi.Memory{History: []viewerapi.MemoryItem{{Kind: "vod", Name: name, At: 1}}}}
}

const watchedSintel = `{"history":[` + sintel + `]}`

// Each viewer gets their own history within a second. The origins share the work, and have room for their idle requests.
func TestAThousandArrivalsAtThreeEdgesCauseFewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newFakeStore()
		a, b := newFakeOrigin(store, "fleet"), newFakeOrigin(store, "fleet")
		edges := []*Service{runEdge(t, nil, a, b), runEdge(t, nil, a, b), runEdge(t, nil, a, b)}
		arrive(1000, 10*time.Second, func(i int) {
			s, own, began := edges[i%3], fmt.Sprintf("title-%d-", i), time.Now()
			store.put(fan(i).ID(), profile.Main, historyOf(own))
			var list string
			var listing sync.WaitGroup
			listing.Go(func() { list = s.as(t, fan(i), "profiles", "") })
			memory := s.as(t, fan(i), memoryPath, "")
			listing.Wait()
			if !strings.Contains(memory, own) || !strings.Contains(list, fan(i).Name) || time.Since(began) > readEvery {
				t.Error(i, memory, list, time.Since(began))
			}
			s.as(t, fan(i), memoryPath, watchedSintel)
			s.activity.journals[profile.Played].play(&audience.Playback{Subscriber: fan(i).ID(), Title: "/live/match", Began: began, Last: began})
		})
		time.Sleep(time.Minute)
		if calls := a.calls.Load() + b.calls.Load(); calls > 80 || min(a.reads.Load(), b.reads.Load()) < 300 {
			t.Error(calls, "calls, and reads", a.reads.Load(), b.reads.Load())
		}
		if got := runEdge(t, nil, b).as(t, fan(999), memoryPath, ""); !strings.Contains(got, "sintel") {
			t.Error("the last change is lost:", got)
		}
	})
}

// Real viewers come at random. The gaps between them are no lulls, however many they are.
func TestRandomArrivalsCauseAboutOneCallASecond(t *testing.T) {
	for _, perSecond := range []int{3, 10, 30} {
		synctest.Test(t, func(t *testing.T) {
			const seconds = 60
			o := newFakeOrigin(newFakeStore(), "")
			s, random := runEdge(t, nil, o), rand.New(rand.NewPCG(1, 2))
			var all sync.WaitGroup
			for i := range perSecond * seconds {
				at := time.Duration(random.Int64N(int64(seconds * time.Second)))
				all.Go(func() {
					time.Sleep(at)
					s.as(t, fan(i), memoryPath, "")
				})
			}
			all.Wait()
			if o.calls.Load() > seconds*11/10 {
				t.Error(o.calls.Load(), "calls for", perSecond, "arrivals a second")
			}
		})
	}
}

// inTurns has so many clients play the viewers, each one after the other. It returns how long that took.
func inTurns(clients, viewers int, viewer func(i int)) time.Duration {
	began := time.Now()
	arrive(clients, 10*time.Millisecond, func(first int) {
		for i := first; i < viewers; i += clients {
			viewer(i)
			time.Sleep(time.Duration(1+first%5) * time.Millisecond)
		}
	})
	return time.Since(began)
}

// A script, or a proxy with few connections, sends its next request only after a response.
func TestClientsThatTakeTurnsDoNotWaitForEachToken(t *testing.T) {
	f := func(clients, viewers int, calls int64) {
		t.Helper()
		synctest.Test(t, func(t *testing.T) {
			o := newFakeOrigin(newFakeStore(), "")
			s := runEdge(t, nil, o)
			took := inTurns(clients, viewers, func(i int) {
				s.as(t, fan(i), "profiles", "")
				s.as(t, fan(i), memoryPath, "")
			})
			if took > 6*time.Second || o.calls.Load() > calls {
				t.Error(clients, "clients cause", o.calls.Load(), "calls in", took)
			}
		})
	}
	f(1, 40, 80)
	f(16, 1000, 75)
	f(40, 1000, 35)
}

func TestTheLastBatchOfACrowdServesForASecondAndHidesNoOwnChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "")
		s := runEdge(t, nil, o)
		arrive(100, 100*time.Millisecond, func(i int) { s.as(t, fan(i), "profiles", "") })
		s.as(t, fan(99), memoryPath, watchedSintel)
		synctest.Wait()
		if got := s.as(t, fan(99), memoryPath, ""); !strings.Contains(got, "sintel") || o.reads.Load() != 100 {
			t.Error(got, o.reads.Load())
		}
		o.store.put(fan(99).ID(), profile.Main, historyOf("bunny"))
		time.Sleep(readEvery)
		if got := s.as(t, fan(99), memoryPath, ""); !strings.Contains(got, "bunny") {
			t.Error("another edge's change is missing:", got)
		}
	})
}

func TestAQuietEdgeDelaysNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "")
		tv, phone := runEdge(t, nil, o), runEdge(t, nil, o)
		for i := range 10 {
			began := time.Now()
			tv.as(t, fan(i), "profiles", "")
			tv.as(t, fan(i), memoryPath, "")
			tv.as(t, fan(i), memoryPath, watchedSintel)
			synctest.Wait()
			if got := phone.as(t, fan(i), memoryPath, ""); !strings.Contains(got, "sintel") || time.Since(began) > 0 {
				t.Error(i, got, time.Since(began))
			}
			time.Sleep(2 * time.Second)
		}
	})
}

func TestAnUnrelatedOriginServesNoViewer(t *testing.T) {
	for _, name := range []string{"", "another fleet"} {
		synctest.Test(t, func(t *testing.T) {
			own, other := newFakeOrigin(newFakeStore(), "fleet"), newFakeOrigin(newFakeStore(), name)
			s := runEdge(t, nil, own, other)
			arrive(1000, 10*time.Second, func(i int) {
				s.as(t, fan(i), memoryPath, watchedSintel)
				s.as(t, fan(i), memoryPath, "")
			})
			time.Sleep(time.Minute)
			if own.store.len() != 1000 || other.calls.Load() != 1 {
				t.Errorf("%q: %d are stored, and the other origin has %d calls", name, own.store.len(), other.calls.Load())
			}
		})
	}
}

// The origins of a pair differ for a moment. A viewer still finds their change, and a child gets no former link back.
func TestAReadAtTheOtherOriginOfAPairUndoesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newFakeOrigin(newFakeStore(), "pair"), newFakeOrigin(newFakeStore(), "pair")
		limit := func(age int, changed int64) profile.Profile {
			return profile.Profile{Details: profile.Details{ProfileFields: viewerapi.ProfileFields{Name: "Tom", AgeLimit: &age}, Changed: changed}}
		}
		a.store.put(ann.ID(), "00000001", limit(6, 2))
		b.store.put(ann.ID(), "00000001", limit(16, 1))
		s := runEdge(t, nil, a, b)
		s.as(t, ann, memoryPath, watchedSintel)
		synctest.Wait()
		for i := range 3 { // a pair that differs for longer says so
			list, memory := s.as(t, ann, "profiles", ""), s.as(t, ann, memoryPath, "")
			if !strings.Contains(list, `"age_limit":6`) || !strings.Contains(memory, "sintel") {
				t.Error(i, list, memory)
			}
			s.as(t, fan(i), "profiles", "") // so that each kind of read reaches each origin
		}
		if b.reads.Load() < 3 {
			t.Error("the other origin has served", b.reads.Load())
		}
	})
}

func TestAllViewersReturnInOneSecondWhileTheDatabaseIsFar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "fleet")
		o.delay = 20 * time.Millisecond
		s, began := runEdge(t, nil, o), time.Now()
		arrive(6000, time.Second, func(i int) { s.as(t, fan(i), memoryPath, "") })
		failed := testutil.ToFloat64(s.reader.trouble.failures)
		if failed > 0 || o.reads.Load() != 6000 || o.calls.Load() > 6000/maxReads+readBurst+1 || time.Since(began) > 2100*time.Millisecond {
			t.Error(failed, "have failed; reads", o.reads.Load(), "calls", o.calls.Load(), time.Since(began))
		}
	})
}

func TestADeadDatabaseIsAWarningAndLosesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "fleet")
		o.storeIsDead.Store(true)
		s := runEdge(t, nil, o)
		arrive(1000, 10*time.Second, func(i int) {
			read, change := s.as(t, fan(i), memoryPath, ""), s.as(t, fan(i), memoryPath, watchedSintel)
			if read != ErrUnavailable.Reason || !strings.Contains(change, "now") {
				t.Error(i, read, change)
			}
		})
		if !strings.Contains(fmt.Sprint(s.Warnings()), "the database is away") || o.calls.Load() > 30 {
			t.Error(s.Warnings(), o.calls.Load())
		}
		o.storeIsDead.Store(false)
		arrive(1000, time.Second, func(i int) {
			if got := s.as(t, fan(i), memoryPath, ""); !strings.Contains(got, "sintel") {
				t.Error(i, got)
			}
		})
		justAfter := s.Warnings()
		time.Sleep(troubleFor)
		if len(justAfter) != 1 || len(s.Warnings()) > 0 || o.store.len() != 1000 {
			t.Error(justAfter, s.Warnings(), o.store.len())
		}
	})
}

func TestTheReadsThatWaitAreBounded(t *testing.T) {
	s := alone(&Settings{Serve: true})
	for i := range maxWaitingReads {
		s.reader.order(fan(i).ID())
	}
	if got := s.as(t, ann, memoryPath, ""); got != ErrUnavailable.Reason || len(s.reader.waiting) != maxWaitingReads || len(s.Warnings()) != 1 {
		t.Error(got, len(s.reader.waiting), s.Warnings())
	}
}
