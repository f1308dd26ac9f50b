package membership

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"weir/bench/fixture/testport"
	"weir/internal/protocol/api"
	"weir/internal/transport/tunnel"
	"weir/node/config"
)

// originOf returns an origin that lists other machines. It opens no port, so it works with a fake clock.
func originOf(t *testing.T, others ...machine) *Member {
	m := firstMachine(t, "")
	self := machine{Key: "self", Name: "self", Role: api.PartOrigin, State: api.MachineJoined}
	m.store.state.Store(&state{Self: self, OwnKey: tunnel.NewKey(), ServiceKey: tunnel.NewKey()})
	for _, o := range append(others, self) {
		must(t, m.registry.write(t.Context(), o.change()))
	}
	return m
}

func fixedEdge(name string) machine {
	return machine{Key: "key of " + name, Name: name, Role: api.PartEdge, State: api.MachineJoined}
}

// after reviews each second for a while, and checks whom the warning names then.
func (m *Member) after(t *testing.T, d time.Duration, want string) {
	t.Helper()
	for range d / interval {
		time.Sleep(interval)
		m.watcher.reviewAttendance()
	}
	got, _, _ := strings.Cut(strings.TrimPrefix(strings.Join(m.Warnings().Texts(), "\n"), "machines are missing: "), ":")
	if got != want {
		t.Fatalf("missing are %q, want %q", got, want)
	}
}

// The operator hears of a dead machine before the viewers call, and of no other.
func TestAFixedMachineIsMissingUntilItReturnsOrLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scaled, joining, encoder := fixedEdge("scaled"), fixedEdge("joining"), fixedEdge("encoder")
		scaled.Seen, joining.State, encoder.Node = time.Now(), api.MachineJoining, "in-fleet"
		m := originOf(t, fixedEdge("a"), fixedEdge("b"), fixedEdge("posts"), scaled, joining, encoder)
		m.watcher.reported = func() map[string]time.Time {
			return map[string]time.Time{"posts": time.Now(), "in-fleet": time.Now()}
		}
		began := time.Now()
		m.after(t, missingAfter, "")
		m.after(t, interval, "a, b")
		m.after(t, time.Hour, "a, b")
		list, err := m.Service.List(t.Context())
		must(t, err)
		for _, o := range list.Machines {
			if o.Missing.Equal(began.Add(interval)) != (len(o.Name) == 1) {
				t.Errorf("%s is missing since %v", o.Name, o.Missing)
			}
		}

		_, err = m.server.informer.inform(t.Context(), "key of a", inquiry{})
		must(t, err)
		m.after(t, interval, "b")
		b, _ := m.registry.named("b")
		b.State = api.MachineLeft
		must(t, m.registry.write(t.Context(), b.change()))
		m.after(t, 0, "")
		m.after(t, missingAfter, "a")
	})
}

func TestAnOriginThatWasSuspendedBlamesNoOtherMachine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := originOf(t, fixedEdge("a"))
		m.after(t, 5*interval, "")
		time.Sleep(time.Hour)
		m.after(t, 15*interval, "")
		m.after(t, 10*interval, "a")
	})
}

// Else the operator would be told that the problem has ended, and soon after that it has begun.
func TestARestartOfTheOriginEndsNoWarning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := originOf(t, fixedEdge("a"), fixedEdge("b"))
		m.after(t, time.Minute, "a, b")
		must(t, changing(m, m.watcher.keepMissing))
		restarted, err := New(Options{Dir: m.store.dir, Transport: m.store.transport, Log: m.faults.log, Apply: m.store.applyLayer, Origin: m.origin})
		must(t, err)
		restarted.watcher.reviewAttendance()
		must(t, restarted.registry.feed.Sync(t.Context()))
		restarted.after(t, interval, "a, b")
		restarted.watcher.attendance.hear("key of a", time.Now())
		restarted.after(t, interval, "b")
	})
}

func TestOneShortWarningNamesManyMissingMachines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []machine
		for i := range 51 {
			all = append(all, fixedEdge(fmt.Sprintf("e%02d", i)))
		}
		m := originOf(t, all...)
		var reviews atomic.Int32
		m.watcher.reported = func() map[string]time.Time {
			reviews.Add(1)
			return nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		m.watcher.watch(ctx)
		m.after(t, 0, "e00, e01, e02, e03, e04 and 46 more (weir machines)")
		if n := reviews.Load(); n > 31 {
			t.Errorf("%d reviews in 30 s", n)
		}
	})
}

func TestAFleetsPairOfOneIsAProblem(t *testing.T) {
	usual := &config.DefaultOrigin().Fleet
	a, b, c := fixedEdge("a"), fixedEdge("b"), fixedEdge("c")
	v := view{Origins: []machine{a, b, c}, Database: database{URL: "postgres://db", Pair: []string{a.Key, b.Key}}}
	must(t, v.checkPair(usual))
	v.Origins[1].State, v.Origins[1].Left = api.MachineLeft, time.Now().AddDate(-1, 0, 0)
	if err := v.checkPair(usual); !strings.Contains(fmt.Sprint(err), "channels of a: add one with weir invite origin") {
		t.Error(err)
	}
	must(t, v.checkPair(&config.Fleet{AllowLonePair: true}))
	v.Database.Pair = []string{a.Key, c.Key}
	must(t, v.checkPair(usual))
}

func TestOnlyEdgesThatAreAutoscaledOrHaveLeftAreExpendable(t *testing.T) {
	scaled, left, renamed := fixedEdge("scaled"), fixedEdge("left"), fixedEdge("renamed")
	scaled.Seen, left.State, renamed.Edge = time.Now(), api.MachineLeft, "own-name"
	r := &routes{of: &state{Self: fixedEdge("self")}, byKey: map[string]machine{}, byEdge: map[string]machine{}}
	for _, m := range rosterOf([]machine{scaled, left, renamed, fixedEdge("fixed")}, time.Now(), nil).Machines {
		r.add(m)
	}
	transport := new(Transport)
	transport.current.Store(r)
	for name, want := range map[string]bool{"scaled": true, "left": true, "own-name": false, "fixed": false, "by-hand": false} {
		if transport.IsExpendable(name) != want {
			t.Errorf("%s is expendable: %v", name, !want)
		}
	}
	r.closed = []tunnel.Service{Peers}
	if !transport.IsExpendable("forgotten") || transport.IsExpendable("self") {
		t.Error("where all edges have joined, one that the origins have forgotten is not told from this one")
	}
}

// The edge inquires at another origin, and its own file names only that one, so it posts no report here either.
func TestAnEdgeGreetsTheOriginsThatItDoesNotFollow(t *testing.T) {
	m := firstMachine(t, "")
	s := stateOf(t, withSecond(t, m, api.PartEdge))
	followed := s.View.Origins[0]
	followed.Key, followed.Ports.Join = "followed", portOf(testport.Loopback(t, 1)())
	s.View.Origins = append([]machine{followed}, s.View.Origins...)
	c, err := newClient(s)
	must(t, err)
	defer c.close()
	version, began := m.registry.rosterVersion(), time.Now()
	greetOrigins(t.Context(), s, c)
	m.watcher.attendance.mu.Lock()
	defer m.watcher.attendance.mu.Unlock()
	if heard := m.watcher.attendance.heard[s.Self.Key]; heard.Before(began) || m.registry.rosterVersion() != version {
		t.Errorf("it was heard at %v, and the records went from version %d to %d", heard, version, m.registry.rosterVersion())
	}
}
