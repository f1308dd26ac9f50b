package membership

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"weir/internal/base/abridge"
	"weir/internal/base/loop"
	"weir/internal/base/problem"
	"weir/internal/protocol/api"
	"weir/node/config"
)

// An origin compares the machines that should be there with those that send it requests. A machine polls one origin each
// second, and sends the others greetings and reports.

const (
	// missingAfter is how long a machine may be silent. A restart takes less.
	missingAfter = 25 * time.Second
	// deafAfter is the pause between two reviews which shows that this origin itself has not run.
	deafAfter = 3 * interval
	// mostNamed is how many missing machines a warning names.
	mostNamed = 5
)

// attendance is what an origin knows of who is there. Its maps go by the machines' keys.
type attendance struct {
	mu       sync.Mutex           // guards the rest
	heard    map[string]time.Time // or when the origin began to expect the machine
	missing  map[string]time.Time // since when; it is replaced, and never changed
	reviewed time.Time
}

// newAttendance goes on with the machines that were missing when the origin stopped. The state may be nil.
func newAttendance(s *state) *attendance {
	a := &attendance{heard: map[string]time.Time{}, reviewed: time.Now()}
	if s != nil {
		a.missing = s.Missing
	}
	return a
}

func (a *attendance) hear(key string, at time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if at.After(a.heard[key]) {
		a.heard[key] = at
	}
}

// review finds which of the expected machines are missing, and returns those that were before.
func (a *attendance) review(expected []machine) (before map[string]time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	var deaf time.Duration
	if pause := now.Sub(a.reviewed); pause > deafAfter {
		deaf = pause - interval
	}
	heard, missing := map[string]time.Time{}, map[string]time.Time{}
	for _, m := range expected {
		last, known := a.heard[m.Key]
		since, was := a.missing[m.Key]
		if was && !known {
			missing[m.Key] = since
			continue
		}
		last = last.Add(deaf)
		if !known || last.After(now) {
			last = now
		}
		if now.Sub(last) >= missingAfter {
			missing[m.Key] = last.UTC().Truncate(time.Second)
		} else {
			heard[m.Key] = last
		}
	}
	before = a.missing
	a.heard, a.missing, a.reviewed = heard, missing, now
	return before
}

// absent returns since when the missing machines are silent.
func (a *attendance) absent() map[string]time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.missing
}

// isAutoscaled reports whether a machine's record says that it came by a reusable invitation.
func (m machine) isAutoscaled() bool { return !m.Seen.IsZero() }

// A watcher finds the machines that are missing. Only an origin runs it.
type watcher struct {
	store      *store
	registry   *registry // nil: the machine is no origin
	attendance *attendance
	reported   func() map[string]time.Time
	log        *slog.Logger
}

// expected returns the other machines that should be there, by name.
func (w *watcher) expected() []machine {
	s := w.store.state.Load()
	if s == nil || s.hasLeft() {
		return nil
	}
	all := slices.DeleteFunc(joined(w.registry.machines()), func(o machine) bool { return o.isAutoscaled() || o.Key == s.Self.Key })
	slices.SortFunc(all, byName)
	return all
}

// watch reviews who is there, until ctx is done. It waits neither for the disk nor for other machines.
func (w *watcher) watch(ctx context.Context) {
	for range loop.OnBeat(ctx, interval) {
		w.reviewAttendance()
	}
}

func (w *watcher) reviewAttendance() {
	if w.store.state.Load() == nil || w.registry.rosterVersion() == 0 { // without the records it would forget who was missing
		return
	}
	expected := w.expected()
	if len(expected) > 0 && w.reported != nil {
		reported := w.reported()
		for _, o := range expected {
			w.attendance.hear(o.Key, reported[o.Name])
			w.attendance.hear(o.Key, reported[o.node()])
		}
	}
	before := w.attendance.review(expected)
	now := w.attendance.absent()
	for _, o := range expected {
		switch was, is := !before[o.Key].IsZero(), !now[o.Key].IsZero(); {
		case is && !was:
			w.log.Warn("a machine is missing", "node", o.Name, "address", o.Address)
		case was && !is:
			w.log.Info("a missing machine has returned", "node", o.Name, "address", o.Address)
		}
	}
}

// keepMissing stores who is missing, so that a restart of this origin ends no warning. The caller holds w.store.changing.
func (w *watcher) keepMissing() error {
	missing := w.attendance.absent()
	if maps.EqualFunc(missing, w.store.state.Load().Missing, time.Time.Equal) {
		return nil
	}
	return w.store.change(func(s *state) { s.Missing = missing })
}

// missingNames returns the names of the machines that are missing, in order.
func (w *watcher) missingNames() (names []string) {
	missing := w.attendance.absent()
	if len(missing) == 0 {
		return nil
	}
	for _, o := range w.expected() {
		if !missing[o.Key].IsZero() {
			names = append(names, o.Name)
		}
	}
	return names
}

// missingWarning has no time in it, so that all origins say the same.
func missingWarning(names []string) problem.List {
	if len(names) == 0 {
		return nil
	}
	list := abridge.List(names, mostNamed)
	if len(names) > mostNamed {
		list += " (weir machines)"
	}
	remedy := "start weir there and check the network, or remove those that are gone for good with weir leave NAME"
	if len(names) == 1 {
		remedy = "start weir there and check the network, or remove it with weir leave " + names[0] + " if it is gone for good"
	}
	return problem.List{problem.New(problem.MachinesMissing, "", "machines are missing: "+list+": "+remedy)}
}

// checkPair returns an error if one origin of a fleet's pair has left, and no other has taken its place.
func (v view) checkPair(fleet *config.Fleet) error {
	survivor, broken := v.survivorOfPair()
	if !broken || fleet.AllowLonePair {
		return nil
	}
	return fmt.Errorf("the other one has left, so no origin stands by for the channels of %s: add one with weir invite origin, "+
		"or do without by weir settings set fleet.allow_lone_pair=true", survivor.Name)
}

// IsAutoscaled reports whether this machine has come by a reusable invitation. The Transport may be nil.
func (t *Transport) IsAutoscaled() bool {
	if t == nil {
		return false
	}
	r := t.current.Load()
	return r.of != nil && r.of.isAutoscaled()
}

func (s *state) isAutoscaled() bool {
	return slices.ContainsFunc(s.Roster.Machines, func(m machine) bool { return m.Key == s.Self.Key && m.Autoscaled })
}

// IsExpendable reports whether the service does without the edge of a name: it is an autoscaler's, or its machine has left.
// The Transport may be nil.
func (t *Transport) IsExpendable(edge string) bool {
	if t == nil {
		return false
	}
	r := t.current.Load()
	m, listed := r.byEdge[edge]
	if !listed { // origins forget an autoscaler's edge before gossip does
		return r.of != nil && edge != r.of.Self.edge() && !r.needsPlain(Peers)
	}
	return m.Autoscaled || m.State == api.MachineLeft
}
