package alerts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"weir/internal/base/problem"
	"weir/node/operations/status"
)

const (
	// dueAfter is how long a problem has to be seen: by four looks.
	dueAfter = 3*lookEvery - 2*tick
	// A problem has ended once it has been absent for firstHold. Each time that it comes back within recursWithin, that
	// takes four times as long.
	firstHold, longestHold = time.Minute, time.Hour
	recursWithin           = 2 * time.Hour
	// gatherEnds is how long an end waits for others, such as those that have had the same cause.
	gatherEnds = time.Minute
	// keepEnded is how long an origin that was away can still learn of an end.
	keepEnded = 24 * time.Hour

	// After a burst of messages, one is sent in each period. A missing machine may take a second burst.
	burst  = 10
	period = 5 * time.Minute

	maxOpen    = 500 // problems; one more stands for the rest. As many missing machines are tracked beside them.
	maxEntries = 3 * maxOpen
	overflow   = "overflow" // the key of that one
)

// A history is what has been announced. Origins merge theirs, and keep it in a file.
type history struct {
	Entries map[string]entry `json:"entries,omitempty"` // by their keys
	Spent   int64            `json:"spent,omitempty"`   // until when messages have used up their periods, in Unix milliseconds
}

// An entry is a problem that has been announced.
type entry struct {
	status.Finding
	Changed int64 `json:"changed"` // when it began or ended, in Unix milliseconds; the later one of two entries wins
	Ended   bool  `json:"ended,omitempty"`
	Repeats int   `json:"repeats,omitempty"` // how often it has come back
}

func (e entry) hold() time.Duration {
	return min(firstHold<<(2*min(max(e.Repeats, 0), 3)), longestHold)
}

// A sighting is a problem that has not been announced yet.
type sighting struct {
	status.Finding
	first, last time.Time
}

// A tracker decides when problems begin and end.
type tracker struct {
	history
	pending map[string]sighting
	absent  map[string]time.Time // since when each open entry has not been seen
}

func newTracker() *tracker {
	return &tracker{history{Entries: map[string]entry{}}, map[string]sighting{}, map[string]time.Time{}}
}

// forget drops what the node has seen itself, when it stops looking.
func (t *tracker) forget() {
	clear(t.pending)
	clear(t.absent)
}

// isOpen reports whether a problem has been announced. That a machine is missing is news, even if its edge was in trouble.
func (t *tracker) isOpen(f status.Finding) bool {
	e, known := t.Entries[f.Key]
	return known && !e.Ended && (f.Kind != status.Machine || e.Kind == status.Machine)
}

func (t *tracker) open() (n int) {
	for _, e := range t.Entries {
		if !e.Ended {
			n++
		}
	}
	return n
}

// see takes the result of a look.
func (t *tracker) see(now time.Time, found []status.Finding, complete bool) {
	// One that comes and goes stays pending, or it would never be due.
	maps.DeleteFunc(t.pending, func(_ string, s sighting) bool { return t.isOpen(s.Finding) || now.Sub(s.last) > firstHold })
	present := map[string]bool{}
	tracked := t.open() + len(t.pending)
	for _, f := range t.continued(found) {
		s, isPending := t.pending[f.Key]
		if !isPending && !t.isOpen(f) {
			tracked++
			if tracked > 2*maxOpen || tracked > maxOpen && f.Kind != status.Machine {
				f = status.Finding{Key: overflow, Cause: string(problem.TooManyProblems),
					Text: "there are more problems than alerts keep track of (weir status)"}
				s = t.pending[overflow]
			}
		}
		present[f.Key] = true
		if !t.isOpen(f) {
			t.pending[f.Key] = sighting{f, cmp.Or(s.first, now), now}
		}
	}
	isMissing := func(name string) bool { return present[status.MachineKey(name)] }
	absent := map[string]time.Time{}
	for key, e := range t.Entries {
		unheard := e.Kind == status.Node && slices.ContainsFunc(e.Names, isMissing) // a dead machine's disk is still full
		if complete && !e.Ended && !present[key] && !unheard {
			absent[key] = cmp.Or(t.absent[key], now)
		}
	}
	t.absent = absent
}

// announce returns what a message has to say after the look at now, and takes it as said.
func (t *tracker) announce(now time.Time, mayBegin bool) (began, ended []status.Finding) {
	var due, urgent bool
	for _, s := range t.pending {
		if mayBegin && s.last.Equal(now) {
			began = append(began, s.Finding)
			urgent = urgent || s.Kind == status.Machine
			due = due || urgent || now.Sub(s.first) >= dueAfter
		}
	}
	if !due {
		began = nil
	} else if !urgent { // what only this look has seen may be gone by the next
		began = slices.DeleteFunc(began, func(f status.Finding) bool { return t.pending[f.Key].first.Equal(now) })
	}
	ended = t.ended(now, due)
	if len(began)+len(ended) == 0 || !t.spend(now, urgent) {
		return nil, nil
	}
	for _, f := range began {
		t.begin(now, f)
	}
	for _, f := range ended {
		was := t.Entries[f.Key]
		t.Entries[f.Key] = entry{Changed: max(now.UnixMilli(), was.Changed+1), Ended: true, Repeats: was.Repeats}
		delete(t.absent, f.Key)
	}
	t.prune(now)
	return began, ended
}

func (t *tracker) begin(now time.Time, f status.Finding) {
	was, known := t.Entries[f.Key]
	e := entry{Finding: f, Changed: max(now.UnixMilli(), was.Changed+1)}
	if known && was.Ended && now.Sub(time.UnixMilli(was.Changed)) < recursWithin {
		e.Repeats = was.Repeats + 1
	}
	t.Entries[f.Key] = e
	delete(t.pending, f.Key)
}

// ended returns the problems that have been absent for long enough. Unless a message is sent anyway, they wait for those
// that are about to follow.
func (t *tracker) ended(now time.Time, sendsAnyway bool) (all []status.Finding) {
	var longest time.Duration // that one has waited
	soonest := gatherEnds + 1 // that another will follow
	for key, since := range t.absent {
		e := t.Entries[key]
		e.Key = key
		switch over := now.Sub(since) + tick - e.hold(); { // looks are a little early or late
		case e.Ended:
		case over >= 0:
			all, longest = append(all, e.Finding), max(longest, over)
		default:
			soonest = min(soonest, -over)
		}
	}
	if !sendsAnyway && longest+soonest <= gatherEnds {
		return nil
	}
	return all
}

// spend reports whether the rate allows a message, and counts it.
func (t *tracker) spend(now time.Time, urgent bool) bool {
	allowed := burst * period
	if urgent {
		allowed *= 2
	}
	ahead := min(max(time.UnixMilli(t.Spent).Sub(now), 0), 2*burst*period) // a clock may have been set back
	if ahead+period > allowed {
		t.Spent = now.Add(ahead).UnixMilli()
		return false
	}
	t.Spent = now.Add(ahead + period).UnixMilli()
	return true
}

// merge takes what another origin has announced, and reports whether there was news. It goes key by key, so that after a
// partition the problems of both sides get their ends.
func (t *tracker) merge(other history) (changed bool) {
	now := time.Now()
	for key, e := range other.Entries {
		if e.Changed > t.Entries[key].Changed && !e.isExpired(now) {
			t.Entries[key], changed = e, true
		}
	}
	if changed {
		t.Spent = max(t.Spent, other.Spent)
		t.prune(now)
	}
	return changed
}

func (e entry) isExpired(now time.Time) bool {
	return e.Ended && now.Sub(time.UnixMilli(e.Changed)) > keepEnded
}

// prune drops the ends that are old, and then the oldest entries beyond the limit, ended ones first.
func (t *tracker) prune(now time.Time) {
	maps.DeleteFunc(t.Entries, func(_ string, e entry) bool { return e.isExpired(now) })
	if len(t.Entries) <= maxEntries {
		return
	}
	rank := map[bool]int{false: 1}
	keys := slices.SortedFunc(maps.Keys(t.Entries), func(a, b string) int {
		x, y := t.Entries[a], t.Entries[b]
		return cmp.Or(rank[x.Ended]-rank[y.Ended], cmp.Compare(x.Changed, y.Changed), cmp.Compare(a, b))
	})
	for _, key := range keys[:len(keys)-maxEntries] {
		delete(t.Entries, key)
		delete(t.absent, key)
	}
}
