package catalog

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"weak"

	"weir/origin/catalog/internal/guide"
)

// A table has the channels of one [Contents] and one EPG, merged with their entries. Changing a channel costs the same
// however many there are. The views that follow each other share it.
type table struct {
	entries *entries
	guide   *guide.Guide                // nil: there is no file
	given   map[string]*Channel         // before they were merged; guarded by [Catalog.mu]
	listed  atomic.Pointer[channelList] // the last that was made of it

	mu        sync.Mutex          // guards what follows
	merged    map[string]*channel // each is replaced, and never changed
	events    map[string]*channel // those that have an event, or a stored airing
	streamIDs idOwners
	revision  uint64 // rises with each change
}

func newTable(given map[string]*Channel, all *entries, g *guide.Guide) *table {
	t := &table{entries: all, guide: g, given: given, merged: make(map[string]*channel, len(given)), streamIDs: idOwners{}}
	t.events = map[string]*channel{}
	for name := range given {
		t.refresh(name)
	}
	return t
}

func channelsOf(from *Contents) map[string]*Channel {
	all := make(map[string]*Channel, len(from.Channels))
	for i := range from.Channels {
		all[from.Channels[i].Name] = &from.Channels[i]
	}
	return all
}

// set adds or replaces a channel. nil removes it.
func (t *table) set(name string, c *Channel) {
	if c == nil {
		delete(t.given, name)
	} else {
		t.given[name] = c
	}
	t.refresh(name)
}

// has reports whether set would change nothing. It is false for a channel with sources of programmes, which cannot be
// compared.
func (t *table) has(name string, c *Channel) bool { return reflect.DeepEqual(t.given[name], c) }

// refresh merges a channel anew.
func (t *table) refresh(name string) {
	c := t.merge(name)
	hasAiring := t.entries.get(airingKey(name)).Airing != nil
	t.mu.Lock()
	defer t.mu.Unlock()
	t.revision++
	if was := t.merged[name]; was != nil {
		t.streamIDs.remove(was.StreamID, name)
		delete(t.merged, name)
		delete(t.events, name)
	}
	if c != nil {
		t.streamIDs.add(c.StreamID, name)
		t.merged[name] = c
	}
	if c != nil && (hasAiring || !c.Event.Start.IsZero()) {
		t.events[name] = c
	}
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

// get returns a channel, also a hidden one, or nil.
func (t *table) get(name string) *channel {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.merged[name]
}

// all returns the channels in no order.
func (t *table) all() []*channel {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.AppendSeq(make([]*channel, 0, len(t.merged)), maps.Values(t.merged))
}

// withEvents returns the channels that have an event or a stored airing, in no order.
func (t *table) withEvents() []*channel {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.events))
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
