package added

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"weir/internal/storage/records"
)

// A channel is the two records of a name. Those of a removed channel still have versions.
type channel struct {
	definition, onAir records.Record
	entry             json.RawMessage // the two joined; nil: it is neither added nor stopped
}

func nameOf(key string) string { return strings.TrimSuffix(key, onAirSuffix) }

// record returns the one of the two that has a key.
func (c *channel) record(key string) *records.Record {
	if strings.HasSuffix(key, onAirSuffix) {
		return &c.onAir
	}
	return &c.definition
}

func (c channel) version() string { return fmt.Sprint(c.definition.Version, c.onAir.Version) }

func (c channel) isAdded() bool { return c.entry != nil && !isStopAlone(c.entry) }

// channels are some channels by name.
type channels map[string]channel

// put replaces a record.
func (all channels) put(r records.Record) {
	c := all[nameOf(r.Key)]
	*c.record(r.Key) = r
	c.entry = join(c.definition.Value, c.onAir.Value)
	all[nameOf(r.Key)] = c
}

// maxRecent is how many changes an index remembers.
const maxRecent = 4096

// An index has the records in memory, and knows which channels have changed.
type index struct {
	byName sync.Map // of channel; viewers' requests read it

	mu       sync.Mutex // guards what follows
	names    []string   // of those that are added, in order
	recent   []string   // the channels of the last changes, the newest last
	revision uint64     // counts all changes
}

func (x *index) get(name string) channel {
	found, _ := x.byName.Load(name)
	c, _ := found.(channel)
	return c
}

// each yields all channels that have records.
func (x *index) each(yield func(string, channel) bool) {
	x.byName.Range(func(name, c any) bool { return yield(name.(string), c.(channel)) })
}

// apply puts a page of records in force. Calls must not overlap.
func (x *index) apply(page []records.Record) {
	changed := channels{}
	for _, r := range page {
		changed[nameOf(r.Key)] = x.get(nameOf(r.Key))
	}
	for _, r := range page {
		changed.put(r)
	}
	for _, name := range slices.Sorted(maps.Keys(changed)) { // so that those of an import are appended
		x.set(name, changed[name])
	}
}

func (x *index) set(name string, c channel) {
	added := c.isAdded()
	x.mu.Lock()
	defer x.mu.Unlock()
	x.byName.Store(name, c)
	at, listed := slices.BinarySearch(x.names, name)
	if added && !listed {
		x.names = slices.Insert(x.names, at, name)
	} else if listed && !added {
		x.names = slices.Delete(x.names, at, at+1)
	}
	x.noteChange(name)
}

// touch notes that something else than its two records has changed of a channel.
func (x *index) touch(name string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.byName.LoadOrStore(name, channel{}) // for a caller of ChangedSince that is far behind
	x.noteChange(name)
}

// noteChange starts a new revision. The caller holds x.mu.
func (x *index) noteChange(name string) {
	if len(x.recent) == maxRecent {
		x.recent = x.recent[1:]
	}
	x.recent = append(x.recent, name)
	x.revision++
}

// Names returns the channels that were added, in order.
func (x *index) Names() []string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return slices.Clone(x.names)
}

// Len returns how many channels were added.
func (x *index) Len() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.names)
}

// Revision returns a number that rises with each change of a channel. It is 0 while there are no records.
func (x *index) Revision() uint64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.revision
}

// ChangedSince returns the channels that were added, changed or removed after a revision, and the present revision. A
// name may come twice, and a caller that is far behind receives all names.
func (x *index) ChangedSince(revision uint64) (names []string, now uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if behind := x.revision - revision; behind <= uint64(len(x.recent)) {
		return slices.Clone(x.recent[len(x.recent)-int(behind):]), x.revision
	}
	for name := range x.each {
		names = append(names, name)
	}
	return names, x.revision
}
