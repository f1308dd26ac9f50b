package encoder

import (
	"maps"
	"slices"
)

// A roster sorts the channels by whether they can rest, so that a list of thousands visits only the others.
type roster struct {
	lively  map[string]bool    // are always open, or have an event
	resting map[State][]string // the others, in order, by the state that they have without viewers
}

// place gives a name the place of a channel, or with nil none.
func (r *roster) place(name string, c *running) {
	var state State
	if c != nil {
		state = c.stateAtRest()
	}
	delete(r.lively, name)
	if c != nil && state == "" {
		r.lively[name] = true
	}
	for _, s := range []State{Idle, Stopped} {
		switch at, found := slices.BinarySearch(r.resting[s], name); {
		case found && s != state:
			r.resting[s] = slices.Delete(r.resting[s], at, at+1)
		case !found && s == state:
			r.resting[s] = slices.Insert(r.resting[s], at, name)
		}
	}
}

// Awake returns the channels that may not be resting, in no order.
func (e *Encoder) Awake() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.awake()
}

// awake is Awake for a caller that holds e.mu.
func (e *Encoder) awake() (names []string) {
	for name := range e.roster.lively {
		names = append(names, name)
	}
	for key := range e.open.Range {
		names = append(names, key.(*channel).Name)
	}
	return names
}

// Outline is [Encoder.All] for a list of thousands. Of the channels that only rest, as Idle or Stopped, it returns the
// names by that state, in order. It returns the status of the others and of the detailed ones, in no order.
func (e *Encoder) Outline(detailed map[string]bool) (others []Status, resting map[State][]string) {
	described, resting := map[string]*running{}, map[State][]string{}
	e.mu.Lock()
	for _, name := range slices.AppendSeq(e.awake(), maps.Keys(detailed)) {
		if c := e.channels[name]; c != nil {
			described[name] = c
		}
	}
	for state, names := range e.roster.resting {
		resting[state] = slices.Clone(names)
	}
	e.mu.Unlock()
	for _, c := range described {
		others = append(others, c.status())
	}
	names := slices.Sorted(maps.Keys(described))
	for state := range resting {
		resting[state] = without(resting[state], names)
	}
	return others, resting
}

// without deletes some sorted names from others.
func without(names, some []string) []string {
	kept := names[:0]
	for _, name := range some {
		at, found := slices.BinarySearch(names, name)
		if found {
			kept, names = append(kept, names[:at]...), names[at+1:]
		}
	}
	return append(kept, names...)
}

// unordered returns the channels.
func (e *Encoder) unordered() []*channel {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := make([]*channel, 0, len(e.channels))
	for _, c := range e.channels {
		all = append(all, c.channel)
	}
	return all
}

// stateAtRest returns the state that a channel without an event has while it has no viewers; "": it does not rest then.
func (c *channel) stateAtRest() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.over || !c.Start.IsZero() || !c.End.IsZero():
		return ""
	case c.Stopped:
		return Stopped
	case c.demand != nil:
		return Idle
	}
	return ""
}
