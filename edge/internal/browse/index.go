package browse

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"weir/internal/protocol/lineup"
	"weir/internal/protocol/viewerapi"
)

// An index is a lineup as all viewers browse it. It never changes.
type index struct {
	of     *lineup.Lineup
	serial int // tells it from an earlier index of the same version, whose slots differ

	items    []*item // in the catalogue's order; a series follows its first episode
	channels []*item // by number
	episodes []*item

	// These are by slot.
	slots     []*item // nil: it is free
	positions []int32 // in items
	numbers   []int32 // of channels

	byID           []*item
	events         []*item // the channels that are, by start
	featuredVideos []*item // the movies, episodes and series that the operator has chosen, the newest first

	// Works are the movies and the series.
	worksByTitle, worksByDate, worksByRating []*item
	worksWith                                map[traitID][]*item // in any order
}

// newIndex returns the index that follows an earlier one, which may be nil. It keeps the items whose entries are the same
// pointers, and sorts only the others.
func newIndex(l *lineup.Lineup, earlier *index) *index {
	earlier = cmp.Or(earlier, &index{})
	x := &index{of: l, serial: earlier.serial + 1}
	x.list(l, earlier)
	x.place(len(earlier.slots))
	gone, added := x.changesSince(earlier)
	patch := func(sorted []*item, has func(*item) bool, compare func(a, b *item) int) []*item {
		return x.with(earlier.without(sorted, only(gone, has), compare), only(added, has), compare)
	}
	x.byID = patch(earlier.byID, func(*item) bool { return true }, func(a, b *item) int { return a.compare(b.id) })
	x.events = patch(earlier.events, isEvent, func(a, b *item) int { return cmp.Compare(a.entry.Event.Start, b.entry.Event.Start) })
	x.featuredVideos = patch(earlier.featuredVideos, isFeaturedVideo, newestFirst)
	x.worksByTitle = patch(earlier.worksByTitle, isWork, func(a, b *item) int { return strings.Compare(a.foldedTitle, b.foldedTitle) })
	x.worksByDate = patch(earlier.worksByDate, isWork, newestFirst)
	x.worksByRating = patch(earlier.worksByRating, isWork, func(a, b *item) int { return cmp.Compare(b.entry.Rating, a.entry.Rating) })
	x.worksWith = x.patchTraits(earlier.worksWith, only(gone, isWork), only(added, isWork))
	return x
}

func newestFirst(a, b *item) int { return cmp.Compare(b.entry.Added, a.entry.Added) }

// list gives a new index its items.
func (x *index) list(l *lineup.Lineup, earlier *index) {
	x.items = make([]*item, 0, len(l.Channels)+len(l.Videos)+len(l.Series))
	x.episodes = make([]*item, 0, len(earlier.episodes))
	known := cursor{index: earlier}
	for i, e := range l.Channels {
		c := known.take(viewerapi.Live, l.Channels[i:])
		if c == nil {
			c = newChannel(e)
		}
		x.items = append(x.items, c)
	}
	x.channels = slices.Clip(x.items)
	for rest := l.Videos; len(rest) > 0; {
		video, set, n := known.take(viewerapi.Video, rest), l.SeriesOf(rest[0]), 1
		if set == nil {
			if video == nil {
				video = newMovie(rest[0])
			}
			x.items, rest = append(x.items, video), rest[1:]
			continue
		}
		for n < len(rest) && rest[n].Series == set.Name {
			n++
		}
		if video == nil || !video.series.isMadeOf(set, rest[:n]) {
			video = newSeries(set, rest[:n]).episodes[0]
		} else {
			known.next += n // the series, and its other episodes
		}
		x.items = append(append(x.items, video, video.series), video.series.episodes[1:]...)
		x.episodes, rest = append(x.episodes, video.series.episodes...), rest[n:]
	}
}

// A cursor finds the items that stay. It only goes forward, so they keep their order among each other.
type cursor struct {
	*index
	next int
}

// take returns the item of the first entry, or nil.
func (c *cursor) take(kind string, entries []*lineup.Entry) *item {
	if c.next == len(c.items) {
		return nil
	}
	if e, expected := entries[0], c.items[c.next].entry; e != expected {
		if len(entries) > 1 && entries[1] == expected { // following an entry that has moved up would pass all between
			return nil
		}
		it := c.item(id{kind, e.Name()})
		if it == nil || it.entry != e || int(c.positions[it.slot]) < c.next {
			return nil
		}
		c.next = int(c.positions[it.slot])
	}
	c.next++
	return c.items[c.next-1]
}

// place gives the new items slots, and each channel a number for the digits of a remote control. A lineup has those
// without one last.
func (x *index) place(earlierSlots int) {
	n := max(earlierSlots, len(x.items))
	x.slots, x.positions, x.numbers = make([]*item, n), make([]int32, n), make([]int32, n)
	var waiting []int
	for i, it := range x.items {
		if it.slot == noSlot {
			waiting = append(waiting, i)
			continue
		}
		x.slots[it.slot], x.positions[it.slot] = it, int32(i)
	}
	free := 0
	for _, i := range waiting {
		free += slices.Index(x.slots[free:], nil)
		x.items[i].slot = free
		x.slots[free], x.positions[free] = x.items[i], int32(i)
	}
	highest := 0
	for _, c := range x.channels {
		number := cmp.Or(c.entry.Number, highest+1)
		x.numbers[c.slot], highest = int32(number), max(highest, number)
	}
}

// changesSince returns the items that only another index has, and those that only x has.
func (x *index) changesSince(other *index) (gone, added []*item) {
	return other.lackedBy(x), x.lackedBy(other)
}

func (x *index) lackedBy(other *index) (all []*item) {
	for slot, it := range x.slots {
		if it != nil && (slot >= len(other.slots) || other.slots[slot] != it) {
			all = append(all, it)
		}
	}
	return all
}

// patchTraits returns the works of each trait after a change.
func (x *index) patchTraits(earlier map[traitID][]*item, gone, added []*item) map[traitID][]*item {
	if len(gone)+len(added) == 0 {
		return earlier
	}
	changed := map[traitID][]*item{}
	for _, w := range slices.Concat(gone, added) {
		for _, t := range w.traits {
			if _, isKnown := changed[t.traitID]; !isKnown {
				changed[t.traitID] = only(earlier[t.traitID], func(w *item) bool { return x.slots[w.slot] == w })
			}
			if x.slots[w.slot] == w {
				changed[t.traitID] = append(changed[t.traitID], w)
			}
		}
	}
	if earlier == nil {
		return changed
	}
	next := maps.Clone(earlier)
	for t, works := range changed {
		next[t] = works
		if works == nil {
			delete(next, t)
		}
	}
	return next
}

// item returns that of an ID, or nil.
func (x *index) item(of id) *item {
	if i, found := slices.BinarySearchFunc(x.byID, of, (*item).compare); found {
		return x.byID[i]
	}
	return nil
}

// numberOf returns 0 for all that is no channel.
func (x *index) numberOf(it *item) int { return int(x.numbers[it.slot]) }
