package catalog

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"sync"

	"weir/internal/base/cowmap"
	"weir/internal/base/ordered"
	"weir/internal/protocol/lineup"
	"weir/origin/catalog/internal/guide"
)

// A channelList has copies of a table's channels, with their IDs and logos for apps. It never changes. The next one has
// the same copies of the channels that stay.
type channelList struct {
	of cowmap.Map[*channel] // the table's

	channels cowmap.Map[*channel]
	inOrder  []*channel // those that are not hidden
	hidden   []*channel // by name
	bySum    []*channel // those that are not hidden
	claims   []claim    // in order

	items func() []Item // made at the first call
}

// A claim says that a channel would like its EPG ID to be its ID for apps. An HD and an SD channel may have one EPG, so
// only the first gets it. Partners may use one ID for different stations, so a later list takes none from an earlier one.
type claim struct {
	key, channel string
	rank         int // of its list
}

func compareClaims(a, b claim) int {
	return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.rank, b.rank), strings.Compare(a.channel, b.channel))
}

// claim returns that of a channel, which may be nil. Its key is "" if there is none.
func (c *channel) claim() claim {
	if c == nil || c.wantsNoGuide() || c.GuideShift != 0 || c.Hidden {
		return claim{}
	}
	return claim{guide.Key(c.GuideID), c.Name, c.List.Rank}
}

// winnerOf returns the channel that gets an EPG ID as its own, or "".
func (l *channelList) winnerOf(key string) string {
	i, _ := slices.BinarySearchFunc(l.claims, claim{key: key}, compareClaims)
	name, isOwn := strings.CutSuffix(key, idSuffix)
	if i == len(l.claims) || l.claims[i].key != key || isOwn && l.of.Has(name) {
		return ""
	}
	return l.claims[i].channel
}

// listChannels returns the list of the view's table.
func (v *view) listChannels() *channelList {
	m := v.memo
	m.listing.Lock()
	defer m.listing.Unlock()
	if now := v.table.snapshot(); m.channels.items == nil || m.channels.of != now {
		m.channels = m.channels.next(v, now)
	}
	return m.channels
}

// next returns the list of a later state of the table.
func (l *channelList) next(v *view, table cowmap.Map[*channel]) *channelList {
	changed := table.Differences(l.of)
	next := &channelList{of: table}
	changed = append(changed, next.settleClaims(l, changed)...)
	copies := make(map[string]**channel, len(changed))
	var gone, added []*channel
	for _, name := range changed {
		if _, isDone := copies[name]; isDone {
			continue
		}
		copies[name] = nil
		if c := l.channels.Get(name); c != nil {
			gone = append(gone, c)
		}
		if c := table.Get(name); c != nil {
			c = next.copyOf(v, c)
			copies[name], added = &c, append(added, c)
		}
	}
	next.channels = l.channels.With(copies)
	next.inOrder = patchSome(l.inOrder, gone, added, isShown, compareChannels)
	next.bySum = patchSome(l.bySum, gone, added, isShown, compareSums)
	next.hidden = patchSome(l.hidden, gone, added, func(c *channel) bool { return c.Hidden }, compareNames)
	next.items = sync.OnceValue(next.listItems)
	return next
}

// settleClaims gives a new list its claims. It returns the channels that have won or lost one.
func (l *channelList) settleClaims(last *channelList, changed []string) (names []string) {
	var gone, added []claim
	var keys []string
	for _, name := range changed {
		was, is := last.of.Get(name).claim(), l.of.Get(name).claim()
		gone, added = append(gone, was), append(added, is)
		keys = append(keys, was.key, is.key, name+idSuffix)
	}
	l.claims = patchSome(last.claims, gone, added, func(c claim) bool { return c.key != "" }, compareClaims)
	for _, key := range keys {
		if was, is := last.winnerOf(key), l.winnerOf(key); was != is {
			names = append(names, was, is)
		}
	}
	return names
}

func (l *channelList) copyOf(v *view, from *channel) *channel {
	c := new(*from)
	c.id, c.Image, c.sum = c.Name+idSuffix, v.logoOf(c), lineup.ChannelSum(c.Name)
	if l.winnerOf(c.claim().key) == c.Name {
		c.id = c.GuideID
	}
	c.item = itemOf(c.Name, &c.Listing)
	return c
}

func (l *channelList) listItems() []Item {
	all := make([]Item, 0, len(l.inOrder)+len(l.hidden))
	for _, c := range slices.Concat(l.inOrder, l.hidden) {
		all = append(all, c.item)
	}
	return all
}

// withSum returns the listed channels that have a [lineup.ChannelSum].
func (l *channelList) withSum(sum uint32) []*channel {
	from, _ := slices.BinarySearchFunc(l.bySum, sum, func(c *channel, sum uint32) int { return cmp.Compare(c.sum, sum) })
	to := from
	for to < len(l.bySum) && l.bySum[to].sum == sum {
		to++
	}
	return l.bySum[from:to]
}

// patchSome is [ordered.Patch] for a list that has only the items which belong in it.
func patchSome[T any](sorted, gone, added []T, belongs func(T) bool, compare func(a, b T) int) []T {
	isForeign := func(item T) bool { return !belongs(item) }
	return ordered.Patch(sorted, slices.DeleteFunc(slices.Clone(gone), isForeign), slices.DeleteFunc(slices.Clone(added), isForeign), compare)
}

func isShown(c *channel) bool { return !c.Hidden }

func compareNames(a, b *channel) int { return strings.Compare(a.Name, b.Name) }

func compareSums(a, b *channel) int { return cmp.Or(cmp.Compare(a.sum, b.sum), compareNames(a, b)) }

// compareNumbers puts the channels without a number last.
func compareNumbers(a, b *channel) int {
	return cmp.Or(cmp.Compare(cmp.Or(a.Number, math.MaxInt), cmp.Or(b.Number, math.MaxInt)), cmp.Compare(a.SubNumber, b.SubNumber))
}

// compareChannels gives the order in which apps get channels.
func compareChannels(a, b *channel) int {
	by := cmp.Or(compareNumbers(a, b), cmp.Compare(cmp.Or(a.Order, math.MaxInt), cmp.Or(b.Order, math.MaxInt)))
	if by != 0 { // comparing the texts would take most of the time
		return by
	}
	return cmp.Or(cmp.Compare(a.order, b.order), compareNames(a, b))
}
