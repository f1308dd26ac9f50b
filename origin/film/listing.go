package film

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// A listing is what the records say of each name, and what viewers get for it. A change costs the same however many
// videos there are.
type listing struct {
	mu          sync.RWMutex          // guards what follows
	wanted      map[string]*record    // by name: the records, removals too
	shown       map[string]*record    // the wanted one, or an older version while that cannot be read
	pending     map[string]task       // by name: what the store's index has to catch up with
	tasks       [taskKinds]int        // how many of each are pending
	substitutes map[versionID]*record // older versions, for those of the index that the store lacks
	failures    map[versionID]failure // of pending versions
	films       int
	bytes       int64
	revision    uint64
	recent      [1024]string // the name that led to each of the last revisions

	sorting sync.Mutex // guards what follows
	sorted  []Info
	of      uint64 // the revision of sorted
}

// A task is what is left to do for a record.
type task uint8

const (
	done     task = iota
	toRemove      // write the removal into the index
	toCopy        // get the version, usually from the peer
	toMove        // move it from the former store
	taskKinds
)

// A failure says how copying a version has gone.
type failure struct {
	times int
	lost  bool // all sources responded, and none had it
}

func (r *record) isFilm() bool { return r != nil && !r.Removed }

// show decides anew what viewers get for some names, and what is left to do for them.
func (l *inventory) show(names ...string) {
	v := &l.listing
	for _, name := range names {
		v.mu.Lock()
		shown, next := l.decide(name)
		if was := v.pending[name]; was != next {
			v.tasks[was]--
			v.tasks[next]++
			v.pending[name] = next
			if next == done {
				delete(v.pending, name)
			}
		}
		if was := v.shown[name]; was != shown {
			v.count(was, -1)
			v.count(shown, 1)
			v.shown[name] = shown
			if shown == nil {
				delete(v.shown, name)
			}
			if !was.equals(shown) {
				v.revision++
				v.recent[v.revision%uint64(len(v.recent))] = name
			}
		}
		v.mu.Unlock()
	}
}

func (v *listing) count(r *record, by int) {
	if r.isFilm() {
		v.films, v.bytes = v.films+by, v.bytes+int64(by)*r.Bytes
	}
}

// decide returns what viewers get for a name, which may be nil. The caller holds l.listing.mu.
func (l *inventory) decide(name string) (shown *record, next task) {
	v := &l.listing
	want, have := v.wanted[name], l.main.index.get(name)
	var former *record
	if l.former != nil {
		former = l.former.index.get(name)
	}
	if want.equals(have) && want != nil || have.completes(want) {
		want, v.wanted[name] = have, have // one copy in memory
	}
	if want == nil || have != nil && (have.Order >= want.Order && !want.completes(have) || l.foreign.Load()) {
		want = have
		if !have.isFilm() || v.substitutes[have.id()] == nil {
			return have, done
		}
	}
	if want.Removed {
		return want, toRemove
	}
	if have.isFilm() && v.substitutes[have.id()] != nil {
		have = v.substitutes[have.id()]
	}
	switch {
	case have.names(want.edition()):
		return want, toCopy
	case former.names(want.id()):
		return want, toMove
	case !have.isFilm() && (have == nil || former != nil && former.Order > have.Order):
		have = former
	}
	if l.peer.reachable.Load() && !(have.isFilm() && v.failures[want.id()].lost) {
		return want, toCopy
	}
	if !have.isFilm() {
		return nil, toCopy
	}
	return have, toCopy
}

// showPending decides anew about all videos that the store lacks.
func (l *inventory) showPending() {
	for _, r := range l.listing.waitingFor(toCopy) {
		l.show(r.Name)
	}
}

// get returns what viewers get for a name, and its record. Either may be nil.
func (v *listing) get(name string) (shown, wanted *record) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.shown[name], v.wanted[name]
}

// isLost reports whether no source has all files of a pending version.
func (v *listing) isLost(id versionID) bool {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.failures[id].lost
}

// waitingFor returns the records for which a task is pending.
func (v *listing) waitingFor(t task) (all []*record) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	for name, pending := range v.pending {
		if r := v.wanted[name]; pending == t && r != nil {
			all = append(all, r)
		}
	}
	return all
}

// inOrder is waitingFor with the records first that have failed least often, and among them the smallest.
func (v *listing) inOrder(t task) (all []*record) {
	waiting, byFailures := v.waitingFor(t), map[int][]*record{}
	v.mu.RLock()
	for _, r := range waiting {
		times := v.failures[r.id()].times
		byFailures[times] = append(byFailures[times], r)
	}
	v.mu.RUnlock()
	for _, times := range slices.Sorted(maps.Keys(byFailures)) {
		slices.SortFunc(byFailures[times], func(a, b *record) int { return cmp.Compare(a.Bytes, b.Bytes) })
		all = append(all, byFailures[times]...)
	}
	return all
}

func (v *listing) totals() (films int, bytes int64, tasks [taskKinds]int) {
	v.mu.RLock()
	defer v.mu.RUnlock()
	return v.films, v.bytes, v.tasks
}

// List returns all videos, sorted by name. The caller must not change the list.
func (l *inventory) List() []Info {
	l.catchUp(context.Background(), stableLife)
	v := &l.listing
	v.sorting.Lock()
	defer v.sorting.Unlock()
	if l.Revision() == v.of {
		return v.sorted
	}
	v.mu.RLock()
	films := make([]*record, 0, v.films)
	for _, r := range v.shown {
		if r.isFilm() {
			films = append(films, r)
		}
	}
	v.of = v.revision
	v.mu.RUnlock()
	slices.SortFunc(films, func(a, b *record) int { return strings.Compare(a.Name, b.Name) })
	v.sorted = make([]Info, len(films))
	for i, r := range films {
		v.sorted[i] = r.Info
	}
	return v.sorted
}

// Get returns the video of that name.
func (l *inventory) Get(name string) (Info, bool) {
	if r, _ := l.listing.get(name); r.isFilm() {
		return r.Info, true
	}
	return Info{}, false
}

// Newest is [Library.Get], but also returns a version whose files this origin cannot read yet.
func (l *inventory) Newest(name string) (Info, bool) {
	if _, r := l.listing.get(name); r.isFilm() {
		return r.Info, true
	}
	return l.Get(name)
}

// Generation returns what changes whenever the video of a name is added, replaced or removed. It is the same after a
// restart and on the other origin, and 0 for a name that no video ever had.
func (l *inventory) Generation(name string) int64 {
	if _, r := l.listing.get(name); r != nil {
		return cmp.Or(r.Since, r.Order)
	}
	return 0
}

// Revision rises whenever List changes. It means nothing to another process.
func (l *inventory) Revision() uint64 {
	l.listing.mu.RLock()
	defer l.listing.mu.RUnlock()
	return l.listing.revision
}

// ChangedSince returns the videos that were added, changed or removed since a [Library.Revision], and the present one.
// known is false if they are too many.
func (l *inventory) ChangedSince(since uint64) (names []string, revision uint64, known bool) {
	l.catchUp(context.Background(), stableLife)
	v := &l.listing
	v.mu.RLock()
	defer v.mu.RUnlock()
	kept := uint64(len(v.recent))
	if v.revision-since > kept {
		return nil, v.revision, false
	}
	for r := since + 1; r <= v.revision; r++ {
		names = append(names, v.recent[r%kept])
	}
	return names, v.revision, true
}

// Removed returns the names of the videos that were removed so recently that caches may have their media.
func (l *Library) Removed() (names []string) {
	l.listing.mu.RLock()
	defer l.listing.mu.RUnlock()
	for name, r := range l.listing.shown {
		if r.Removed && time.Since(r.Made) <= goneFor {
			names = append(names, name)
		}
	}
	return names
}
