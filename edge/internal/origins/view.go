package origins

import (
	"context"
	"slices"
	"sync"
	"time"

	"weir/edge/internal/request"
	"weir/internal/base/cowmap"
	"weir/internal/protocol/directory"
)

// A view says where the channels of a fleet are. It never changes, and is empty unless all origins that respond belong
// to one fleet.
type view struct {
	fleet       string
	members     map[string]*member     // by the name of the origin in the config
	assignments cowmap.Map[assignment] // by channel
}

// A member is an origin of the fleet.
type member struct {
	*directory.Directory // as it has sent it last
	responds             bool
}

// An assignment is the placement of a channel with the highest generation.
type assignment struct {
	directory.Placement
	moved   time.Time       // when the edge learned of it; zero: it knew no earlier one
	current context.Context // ends when another assignment replaces it
	end     context.CancelFunc
	outage  *outage
}

// An outage is the time in which all requests for a place have failed.
type outage struct {
	mu          sync.Mutex // guards the rest
	first, last time.Time  // failure
}

// fail records a failure, and returns how long the outage has lasted. After a long pause it is a new one.
func (o *outage) fail(now time.Time) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now.Sub(o.last) > directory.MoveTime {
		o.first = now
	}
	o.last = now
	return now.Sub(o.first)
}

func (o *outage) end() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.last = time.Time{}
}

// merge returns the view after old, and how many channels have moved since. While the edge starts, old may be the
// word of one origin that lags.
func merge(reports map[string]*report, old *view, now time.Time, starting bool) (v *view, moved int) {
	v = &view{fleet: fleetOf(reports, old.fleet), members: map[string]*member{}}
	for origin, r := range reports {
		if v.fleet != "" && r.Directory != nil && r.Fleet == v.fleet {
			v.members[origin] = &member{r.Directory, r.current()}
		}
	}
	changes := map[string]*assignment{}
	for channel := range v.differences(old) {
		p, placed := v.latest(channel)
		was, known := old.assignments.Lookup(channel)
		switch {
		case !placed:
			changes[channel] = nil
		case known && v.fleet == old.fleet && was.Generation == p.Generation && slices.Equal(was.Origins, p.Origins):
			changes[channel] = &assignment{p, was.moved, was.current, was.end, was.outage}
		default:
			next := &assignment{Placement: p, outage: new(outage)}
			next.current, next.end = context.WithCancel(context.Background())
			if known && !starting {
				next.moved = now
				moved++
			}
			changes[channel] = next
		}
	}
	v.assignments = old.assignments.With(changes)
	return v, moved
}

// differences returns the channels of which some member may say something else than in old.
func (v *view) differences(old *view) map[string]bool {
	changed := map[string]bool{}
	note := func(channels []string) {
		for _, channel := range channels {
			changed[channel] = true
		}
	}
	for origin, m := range v.members {
		if was := old.members[origin]; was != nil && v.fleet == old.fleet {
			note(m.Channels.Differences(was.Channels))
		} else {
			note(m.Channels.Keys())
		}
	}
	for origin, was := range old.members {
		if v.members[origin] == nil || v.fleet != old.fleet {
			note(was.Channels.Keys())
		}
	}
	return changed
}

// latest returns the latest placement that a member has for a channel.
func (v *view) latest(channel string) (latest directory.Placement, placed bool) {
	for _, m := range v.members {
		if p, ok := m.Channels.Lookup(channel); ok && (!placed || later(p, latest)) {
			latest, placed = p, true
		}
	}
	return latest, placed
}

// later reports whether p replaces q. Within one generation the order of the reports must not decide.
func later(p, q directory.Placement) bool {
	return p.Generation > q.Generation || p.Generation == q.Generation && slices.Compare(p.Origins, q.Origins) > 0
}

// fleetOf returns the fleet that all responding origins belong to; "": there is none. If none responds, it remains was.
func fleetOf(reports map[string]*report, was string) string {
	fleet, found := was, false
	for _, r := range reports {
		switch {
		case r.none, r.current() && found && r.Fleet != fleet:
			return ""
		case r.current():
			fleet, found = r.Fleet, true
		}
	}
	return fleet
}

// assignmentOf returns the assignment of the channel that path belongs to, if the fleet has that.
func (v *view) assignmentOf(path string) (assignment, bool) {
	return v.assignments.Lookup(directory.Channel(path))
}

// named returns the origins of the list that have one of these names in the fleet, in their order.
func (v *view) named(all []request.Origin, names []string) (some []request.Origin) {
	for _, one := range all {
		if m := v.members[one.Name]; m != nil && slices.Contains(names, m.Self) {
			some = append(some, one)
		}
	}
	return some
}

// relays reports whether an origin passes the requests for path on to the origin of their channel. Their failures then
// say nothing about its own health.
func (v *view) relays(origin, path string) bool {
	p, placed := v.assignmentOf(path)
	m := v.members[origin]
	return placed && m != nil && !slices.Contains(p.Origins, m.Self)
}

// mayRelay is relays, but also true for the paths of which the directory says nothing, such as those of videos.
func (v *view) mayRelay(origin, path string) bool {
	_, placed := v.assignmentOf(path)
	return v.relays(origin, path) || !placed && v.members[origin] != nil
}

// Position returns what the directories say of the channel that path belongs to; zero: it is in no fleet.
func (o *Stage) Position(path string) directory.Position {
	v := o.directories.view.Load()
	p, _ := v.assignmentOf(path)
	return directory.Position{Fleet: v.fleet, Generation: p.Generation, Moved: p.moved}
}
