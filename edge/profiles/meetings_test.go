package profiles

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/tier"
	"weir/edge/audience"
	"weir/internal/protocol/profile"
	"weir/internal/transport/web"
)

func television(i int) profile.Login {
	return profile.Login{Code: fmt.Sprintf("%08d", i), Device: fmt.Sprintf("%032d", i)}
}

// confirms has subscriber i confirm the code of television i.
func (s *Service) confirms(t *testing.T, i int) error {
	return s.meetings.confirm(t.Context(), profile.Login{Code: television(i).Code, Owner: fan(i).ID(), Link: []byte(fan(i).Name)})
}

// awaitsLink polls as television i does, until that has its link.
func (s *Service) awaitsLink(t *testing.T, i int, within time.Duration) {
	t.Helper()
	began := time.Now()
	link := s.meetings.poll(t.Context(), television(i))
	for link == nil && time.Since(began) < within {
		time.Sleep(pollSeconds * time.Second)
		link = s.meetings.poll(t.Context(), television(i))
	}
	if string(link) != fan(i).Name {
		t.Errorf("television %d has the link %q after %v", i, link, time.Since(began))
	}
}

// logsIn has a phone confirm a code as soon as a television at another edge shows it.
func logsIn(t *testing.T, i int, tv, phone *Service) {
	t.Helper()
	tv.meetings.start(t.Context(), television(i))
	if err := phone.confirms(t, i); err != nil {
		t.Errorf("television %d: %v", i, err)
		return
	}
	// When the last read has emptied a lane's bucket, polls wait for two tokens.
	tv.awaitsLink(t, i, originBurst*tv.meetings.originEvery()+pollSeconds*time.Second)
}

func TestACrowdLogsInByCodeWithFewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "")
		edges := []*Service{runEdge(t, nil, o), runEdge(t, nil, o), runEdge(t, nil, o)}
		arrive(1000, 10*time.Second, func(i int) {
			edges[i%3].as(t, fan(i), memoryPath, "") // other viewers read meanwhile
			logsIn(t, i, edges[i%3], edges[(i+1)%3])
		})
		if o.calls.Load() > 75 {
			t.Error(o.calls.Load(), "calls")
		}
	})
}

// Each origin of a pair holds all codes, which makes this the dearest way for a thousand viewers to arrive.
func TestACrowdThatLogsInByCodeAtAPairCausesFewCalls(t *testing.T) {
	for _, isCluster := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			store := newFakeStore()
			a, b := newFakeOrigin(store, "pair"), newFakeOrigin(store, "pair")
			edges := []*Service{runEdge(t, nil, a, b)}
			var keeper *Service
			if isCluster {
				keeper = edges[0]
			}
			edges = append(edges, runEdge(t, keeper, a, b), runEdge(t, keeper, a, b))
			arrive(1000, 10*time.Second, func(i int) {
				s := edges[i%3]
				logsIn(t, i, s, edges[(i+1)%3])
				s.as(t, fan(i), memoryPath, "")
				s.as(t, fan(i), "profiles", "")
				s.as(t, fan(i), memoryPath, watchedSintel)
				s.activity.journals[profile.Played].play(&audience.Playback{Subscriber: fan(i).ID(), Title: "/live/match", Began: time.Now(), Last: time.Now()})
			})
			time.Sleep(time.Minute)
			// The order of goroutines decides between 27 and 35 for each edge.
			if calls := a.calls.Load() + b.calls.Load(); calls > 40*int64(len(edges)) {
				t.Errorf("%d calls; in a cluster: %t", calls, isCluster)
			}
		})
	}
}

func TestAScriptLogsInByCodeWithoutWaitingForEachToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "")
		tv, phone := runEdge(t, nil, o), runEdge(t, nil, o)
		took := inTurns(16, 320, func(i int) { tv.meetings.start(t.Context(), television(i)) })
		took += inTurns(16, 320, func(i int) {
			if err := phone.confirms(t, i); err != nil {
				t.Error(i, err)
			}
		})
		took += inTurns(16, 320, func(i int) { tv.awaitsLink(t, i, 4*time.Second) })
		if took > 12*time.Second || o.calls.Load() > 40 {
			t.Error(o.calls.Load(), "calls in", took)
		}
	})
}

// Phones have used up the edge's tokens, and the origin expects no lag of it.
func TestACodeCanBeConfirmedAsSoonAsItIsShown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "")
		tv, phone := runEdge(t, nil, o), runEdge(t, nil, o)
		for range originBurst {
			_ = tv.confirms(t, 1) // no device shows that
		}
		logsIn(t, 2, tv, phone)
	})
}

func TestPollsOfWaitingTelevisionsCostTheOriginNothing(t *testing.T) {
	tier.Long(t)
	tier.Unraced(t)
	synctest.Test(t, func(t *testing.T) {
		const waiting = 120_000
		o := newFakeOrigin(newFakeStore(), "")
		tv, phone := runEdge(t, nil, o), runEdge(t, nil, o)
		for i := range waiting {
			tv.meetings.start(t.Context(), television(i))
			if i%1000 == 0 {
				time.Sleep(10 * time.Millisecond)
			}
		}
		time.Sleep(10 * time.Second)
		before := o.calls.Load()
		for range 3 {
			for i := range waiting {
				tv.meetings.poll(t.Context(), television(i))
			}
			time.Sleep(pollSeconds * time.Second)
		}
		if held, calls := o.logins.Load().Len(), o.calls.Load()-before; held != waiting || before > waiting/500 || calls > 4 {
			t.Error("the origin has", held, "codes from", before, "calls, and", calls, "calls for polls")
		}
		if err := phone.confirms(t, 0); err != nil {
			t.Fatal(err)
		}
		tv.awaitsLink(t, 0, 4*time.Second)
	})
}

func TestACodeWorksWhateverHasFailed(t *testing.T) {
	for name, fault := range map[string]func(*fakeOrigin){
		"a dead database":    func(o *fakeOrigin) { o.storeIsDead.Store(true) },
		"a hanging database": func(o *fakeOrigin) { o.delay = time.Minute },
		"a dead origin":      func(o *fakeOrigin) { o.isDead.Store(true) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newFakeOrigin(newFakeStore(), "")
				fault(o)
				var keeper *Service
				if o.isDead.Load() {
					keeper = runEdge(t, nil, o)
				}
				tv, phone := runEdge(t, keeper, o), runEdge(t, keeper, o)
				arrive(20, 2*time.Minute, func(i int) {
					tv.as(t, fan(i), memoryPath, "")
					logsIn(t, i, tv, phone)
				})
			})
		})
	}
}

func TestARestartedOriginLearnsTheCodesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "")
		tv, phone := runEdge(t, nil, o), runEdge(t, nil, o)
		arrive(100, time.Second, func(i int) { tv.meetings.start(t.Context(), television(i)) })
		time.Sleep(10 * time.Second)
		o.logins.Store(profile.NewLogins())
		for range 3 {
			arrive(100, pollSeconds*time.Second, func(i int) { tv.meetings.poll(t.Context(), television(i)) })
		}
		if err := phone.confirms(t, 50); err != nil {
			t.Fatal(err)
		}
		runEdge(t, nil, o).awaitsLink(t, 50, 0) // at an edge that has never seen it
	})
}

// The second try at a busy time is no further attempt, and a further edge gives none.
func TestASubscriberHasTenAttemptsAtAllEdges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newFakeOrigin(newFakeStore(), "")
		edges := []*Service{runEdge(t, nil, o), runEdge(t, nil, o)}
		o.logins.Load().Meet(&profile.Meeting{Lag: time.Second})
		for i := range 11 {
			want := "no_such_code"
			if i == 10 {
				want = "rate_login"
			}
			if got := web.ReasonOf(edges[i%2].confirms(t, 1)); got != want {
				t.Error(i, got)
			}
		}
	})
}
