package members

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"weir/edge/cluster"
	"weir/internal/protocol/api"
	"weir/internal/transport/web"
)

// A silent member holds nobody up for longer than a moment, fifty are not asked
// all at once, and many who look at the cluster cost no more than one.
func TestSurveyIsSharedByConcurrentRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked, now, most atomic.Int32
		how := func(ctx context.Context, p cluster.Peer) checkup {
			asked.Add(1)
			most.Store(max(most.Load(), now.Add(1)))
			defer now.Add(-1)
			time.Sleep(100 * time.Millisecond)
			return checkup{problem: "of " + p.Name()}
		}
		var peers []cluster.Peer
		for i := range 40 {
			peers = append(peers, named(fmt.Sprintf("e%d", i)))
		}
		s := newSurvey()
		look := func() {
			t.Helper()
			var wg sync.WaitGroup
			for range 10 {
				wg.Go(func() {
					if said := s.query(t.Context(), peers, how); len(said) != 40 || said["e7"].problem != "of e7" {
						t.Errorf("%+v", said)
					}
				})
			}
			wg.Wait()
		}
		look()
		if asked.Load() != 40 || most.Load() != surveyAtOnce {
			t.Errorf("%d requests, %d at once", asked.Load(), most.Load())
		}
		time.Sleep(surveyInterval)
		look()
		if asked.Load() != 80 {
			t.Errorf("%d requests", asked.Load())
		}
		for range 10 {
			time.Sleep(surveyInterval)
			gone, cancel := context.WithCancel(t.Context())
			cancel()
			s.query(gone, peers, how)
			before := asked.Load()
			s.query(t.Context(), peers, how)
			if asked.Load() != before+40 {
				t.Fatal("what was asked for somebody who has gone is shown to others")
			}
		}
	})
}

type named string

func (n named) Name() string { return string(n) }
func (n named) Serve(context.Context, *web.Request) (*web.Response, error) {
	return nil, fmt.Errorf("%s is silent", string(n))
}

// What a peer says of itself is read with care, and its clock in the middle of
// the time that it took to say so.
func TestParseVitals(t *testing.T) {
	began := time.UnixMicro(1_800_000_000_000_000)
	got := parseVitals(`{"version":"v2","ready":true,"load":0.25,"level":1,"hash":"00ff","time":1800000003200000,"later":[]}`, began, began.Add(400*time.Millisecond))
	want := checkup{vitals: &api.Vitals{Version: "v2", Ready: true, Load: 0.25, Level: 1, Hash: "00ff",
		ClockSkew: api.Seconds(3 * time.Second), RoundTrip: api.Seconds(400 * time.Millisecond)}}
	if got.problem != "" || *got.vitals != *want.vitals {
		t.Errorf("%+v", got)
	}
	got = parseVitals(`{"time":1800000000020000}`, began, began.Add(400*time.Millisecond)) // 180 ms before the middle
	if got.vitals.ClockSkew != 0 {
		t.Errorf("%+v", got.vitals)
	}
	for said, want := range map[string]string{"": "does not report", "{": "not understood", `{"load":"high"}`: "not understood", "[]": "not understood"} {
		if got := parseVitals(said, began, began); got.vitals != nil || !strings.Contains(got.problem, want) {
			t.Errorf("%q: %+v", said, got)
		}
	}
}

// Whether members agree is said for those of the zone that live, and not
// claimed of one that did not say.
func TestAgreementIsUnknownWithoutVitals(t *testing.T) {
	f := func(want string, members ...api.Member) {
		t.Helper()
		if got := agreement(&api.Cluster{Zone: "eu", Hash: "1", Members: members}, new(excuses).covers); got != want {
			t.Errorf("%+v: %s, want %s", members, got, want)
		}
	}
	m := func(zone, state, hash string) api.Member {
		m := api.Member{Zone: zone, State: state}
		if hash != "" {
			m.Vitals = &api.Vitals{Hash: hash}
		}
		return m
	}
	f("yes")
	f("yes", m("eu", "alive", "1"), m("eu", "draining", "1"), m("us", "other_zone", "2"), m("", "lost", ""))
	f("no", m("eu", "alive", "1"), m("eu", "alive", ""), m("eu", "alive", "2"), m("eu", "alive", ""))
	f("unknown", m("eu", "alive", "1"), m("eu", "failing", ""))
}

// During a rotation it is seen who has which key, who uses which, and of whom
// nothing is known: the next step is safe when nobody misses the key.
func TestKeysReportMembersThatMissThem(t *testing.T) {
	got := keysOf("b", map[string][]string{"a": {"01"}, "b": {"02", "01"}, "c": {"02", "03", "01"}, "old": {}})
	want := api.Keys{Node: "b",
		Keys: []api.Key{
			{Mark: "02", Own: true, Used: []string{"b", "c"}, Known: []string{"b", "c"}, Missing: []string{"a"}},
			{Mark: "01", Own: true, Used: []string{"a"}, Known: []string{"a", "b", "c"}, Missing: []string{}},
			{Mark: "03", Used: []string{}, Known: []string{"c"}, Missing: []string{"a", "b"}},
		},
		Members: []api.MemberKeys{{Name: "a", Marks: []string{"01"}}, {Name: "b", Marks: []string{"02", "01"}}, {Name: "c", Marks: []string{"02", "03", "01"}}},
		Silent:  []string{"old"},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}

// An edge that may own an object is told of with why it has its rank, and what
// else is the matter with it.
func TestExplainRanks(t *testing.T) {
	claims := []api.Claim{{Name: "a", Rank: 1}, {Name: "b", Rank: 2, Why: "its share grows"}, {Name: "c", Why: "it drains"}}
	explainRanks(claims)
	alone := []api.Claim{{Name: "a", Rank: 1}, {Name: "c"}}
	explainRanks(alone)
	got := []string{claims[0].Why, claims[1].Why, claims[2].Why, alone[0].Why, alone[1].Why}
	if d := cmp.Diff([]string{"highest score", "next if a fails; its share grows", "it drains", "no other edge may own it", ""}, got); d != "" {
		t.Error(d)
	}
}
