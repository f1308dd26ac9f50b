package catalog

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"weir/origin/catalog/internal/guide"
)

// A channelList has copies of a table's channels, with their IDs and logos for apps. Views share it until a channel or
// the contents change.
type channelList struct {
	of    tableState
	under *Contents

	channels map[string]*channel
	inOrder  []*channel // those that are not hidden

	// The last result of [view.tunerNumbers], and the revision of the IDs that it holds for. [ids.mu] guards them.
	numbers   []string
	numbersAt uint64
}

// listChannels returns the list of the view's table.
func (v *view) listChannels() *channelList {
	state := v.table.state() // first, so that a change in between is noticed later
	if last := v.table.listed.Load(); last != nil && last.of == state && last.under == v.contents {
		return last
	}
	all := v.table.all()
	l := &channelList{of: state, under: v.contents, channels: make(map[string]*channel, len(all))}
	taken := make(map[string]bool, 2*len(all))
	for _, c := range all {
		l.channels[c.Name] = new(*c)
		taken[c.Name+idSuffix] = true
	}
	for _, name := range slices.Sorted(maps.Keys(l.channels)) {
		c := l.channels[name]
		c.id, c.Image = name+idSuffix, v.logoOf(c)
		if key := guide.Key(c.GuideID); key != "" && !c.wantsNoGuide() && c.GuideShift == 0 && !c.Hidden && !taken[key] { // an HD and an SD channel may have one EPG
			c.id, taken[key] = c.GuideID, true
		}
		if !c.Hidden {
			l.inOrder = append(l.inOrder, c)
		}
	}
	slices.SortFunc(l.inOrder, compareChannels)
	v.table.listed.Store(l)
	return l
}

// compareChannels gives the order in which apps get channels.
func compareChannels(a, b *channel) int {
	by := cmp.Or(cmp.Compare(cmp.Or(a.Number, math.MaxInt), cmp.Or(b.Number, math.MaxInt)), cmp.Compare(a.SubNumber, b.SubNumber),
		cmp.Compare(cmp.Or(a.Order, math.MaxInt), cmp.Or(b.Order, math.MaxInt)))
	if by != 0 { // comparing the texts would take most of the time
		return by
	}
	return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(a.Name, b.Name))
}
