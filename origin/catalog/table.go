package catalog

import (
	"cmp"
	"iter"
	"maps"
	"reflect"
	"slices"
	"sync"
	"weak"

	"weir/internal/base/cowmap"
	"weir/origin/catalog/internal/guide"
)

// A table has the channels of one [Contents] and one EPG, merged with their entries. Changing a channel costs the same
// however many there are. The views that follow each other share it.
type table struct {
	entries *entries
	guide   *guide.Guide        // nil: there is no file
	given   map[string]*Channel // before they were merged; guarded by [Catalog.mu]

	mu        sync.Mutex // guards what follows
	merged    cowmap.Map[*channel]
	events    map[string]bool // the channels that have a start, an end or a stored airing
	streamIDs idOwners
	revision  uint64 // rises with each change
}

func newTable(given map[string]*Channel, all *entries, g *guide.Guide) *table {
	t := &table{entries: all, guide: g, given: given, events: map[string]bool{}, streamIDs: idOwners{}}
	t.refresh(maps.Keys(given), nil)
	return t
}

func channelsOf(from *Contents) map[string]*Channel {
	all := make(map[string]*Channel, len(from.Channels))
	for i := range from.Channels {
		all[from.Channels[i].Name] = &from.Channels[i]
	}
	return all
}

// set adds or replaces a channel, for the next refresh. nil removes it.
func (t *table) set(name string, c *Channel) {
	if c == nil {
		delete(t.given, name)
	} else {
		t.given[name] = c
	}
}

// has reports whether set would change nothing. It is false for a channel with sources of programmes, which cannot be
// compared.
func (t *table) has(name string, c *Channel) bool { return reflect.DeepEqual(t.given[name], c) }

// refresh merges some channels anew, and decides again who has their stream IDs and some others.
func (t *table) refresh(names iter.Seq[string], streamIDs []int) {
	changes := map[string]**channel{}
	for name := range names {
		was, c := t.get(name), t.merge(name)
		changes[name] = nil
		if c != nil {
			changes[name] = &c
		}
		streamIDs = append(streamIDs, t.index(name, was, c)...)
	}
	slices.Sort(streamIDs)
	streamIDs = slices.Compact(streamIDs)
	t.entries.ids.log.note(streamIDs...)
	for _, id := range streamIDs {
		owner := t.ownerOf(id)
		for _, name := range t.streamIDs[id] { // only refresh changes those
			if changes[name] == nil {
				changes[name] = new(new(*t.get(name)))
			}
			(*changes[name]).ownsStreamID = name == owner
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if next := t.merged.With(changes); next != t.merged {
		t.merged = next
		t.revision++
	}
}

// index notes that a channel is replaced, and returns the stream IDs of both versions. Either may be nil.
func (t *table) index(name string, was, c *channel) (streamIDs []int) {
	hasAiring := t.entries.get(airingKey(name)).Airing != nil
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.events, name)
	if was != nil && was.StreamID != 0 {
		t.streamIDs.remove(was.StreamID, name)
		streamIDs = append(streamIDs, was.StreamID)
	}
	if c != nil && c.StreamID != 0 {
		t.streamIDs.add(c.StreamID, name)
		streamIDs = append(streamIDs, c.StreamID)
	}
	if c != nil && (hasAiring || !c.Event.Start.IsZero() || !c.Event.End.IsZero()) {
		t.events[name] = true
	}
	return streamIDs
}

// merge returns a channel with what all sources say of it, or nil if there is none.
func (t *table) merge(name string) *channel {
	if t.given[name] == nil {
		return nil
	}
	c := &channel{Channel: *t.given[name], told: t.entries.programmes(name)}
	e := t.entries.get(KindChannel.key(name))
	if e.Edit != nil {
		c.Listing = e.Edit.apply(c.Listing)
	}
	c.logo = e.logoRef(c.Image)
	c.findStation(t.guide, e.value)
	if c.filed != nil {
		c.Title, c.Image = cmp.Or(c.Title, c.filed.Title), cmp.Or(c.Image, c.filed.Logo)
	}
	c.Radio = c.Radio || t.entries.get(radioKey(name)).Radio
	c.airing = t.entries.get(airingKey(name)).Airing.of(c.Event)
	c.Title = cmp.Or(oneLine(c.Title), name)
	if c.Number == 0 {
		c.SubNumber = 0
	}
	c.order = orderOf(c.Title)
	return c
}

// snapshot returns the channels by name. One that stays is the same pointer in the next snapshot.
func (t *table) snapshot() cowmap.Map[*channel] {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.merged
}

// get returns a channel, also a hidden one, or nil.
func (t *table) get(name string) *channel { return t.snapshot().Get(name) }

// withEvents returns the channels that have a start, an end or a stored airing, in no order.
func (t *table) withEvents() (all []*channel) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name := range t.events {
		if c := t.merged.Get(name); c != nil { // else it is being added
			all = append(all, c)
		}
	}
	return all
}

// A tableState is equal to another if no channel has changed in between.
type tableState struct {
	table    weak.Pointer[table] // a reader that does not come back must not keep a former EPG in memory
	revision uint64
}

func (t *table) state() tableState {
	t.mu.Lock()
	defer t.mu.Unlock()
	return tableState{weak.Make(t), t.revision}
}
