package catalog

import (
	"slices"
	"strconv"
	"strings"

	"weir/internal/base/cowmap"
	"weir/internal/protocol/lineup"
)

// firstSpare is the first number for channels that have none of their own. Operators mostly use lower ones.
const firstSpare = 1001

// numberPrefix stands before a channel's name in the record of such a number.
const numberPrefix = "number "

// A numbering has the last result of [view.tunerNumbers], and what that was made of. [ids.mu] guards it.
type numbering struct {
	numbers  cowmap.Map[string]
	channels cowmap.Map[*channel]
	inOrder  []*channel
	learned  int // how much of [ids.learned]
}

// tunerNumbers returns a different number for each listed channel, by its name. Media servers know a channel by it, so
// one that the origin chooses is stored among the IDs, and stays when other channels come and go. It chooses none for a
// channel that has an ID already, since that was its number in earlier releases.
func (v *view) tunerNumbers() cowmap.Map[string] {
	s, last := v.entries.ids, &v.memo.numbering
	if err := s.sync(); err != nil {
		v.entries.log.Warn("the stored IDs of the lineup could not be read", "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n := numberer{view: v, ids: s, next: firstSpare}
	changes := map[string]*string{}
	var stale []*channel
	for _, name := range n.concerned(last) {
		if _, isDone := changes[name]; isDone {
			continue
		}
		changes[name] = nil
		if c := v.channels.Get(name); c != nil && !c.Hidden {
			stale = append(stale, c)
		}
	}
	slices.SortFunc(stale, compareChannels)
	for _, c := range stale {
		changes[c.Name] = new(n.numberOf(c))
		if *changes[c.Name] == last.numbers.Get(c.Name) {
			delete(changes, c.Name)
		}
	}
	*last = numbering{last.numbers.With(changes), v.channels, v.inOrder, len(s.learned)}
	return last.numbers
}

// A numberer works out numbers for a view. Its caller holds ids.mu.
type numberer struct {
	view *view
	ids  *ids
	next int // no lower number is free
}

// concerned returns the names of the channels that may have other numbers than they had last, and some that are none.
func (n *numberer) concerned(last *numbering) []string {
	changed := n.view.channels.Differences(last.channels)
	if last.channels == (cowmap.Map[*channel]{}) {
		return changed
	}
	names := slices.Clone(changed)
	usersOf := func(number int, stored string) []string {
		return []string{channelOfID(stored), n.view.table.ownerOf(number)}
	}
	for _, l := range n.ids.learned[last.learned:] {
		names = append(names, usersOf(l.id, l.name)...)
	}
	for _, name := range changed {
		for _, c := range []*channel{last.channels.Get(name), n.view.channels.Get(name)} {
			if c == nil || c.Number == 0 {
				continue
			}
			names = append(names, usersOf(c.Number, n.ids.names[c.Number])...)
			names = append(names, holderOf(c, last.inOrder), holderOf(c, n.view.inOrder))
		}
	}
	return names
}

// channelOfID returns the channel that a name among the IDs stands for, or "".
func channelOfID(name string) string {
	if dir, ok := strings.CutPrefix(name, "/live/"); ok {
		return strings.TrimSuffix(dir, "/")
	}
	if channel, ok := strings.CutPrefix(name, numberPrefix); ok {
		return channel
	}
	return ""
}

// holderOf returns the first of the listed channels that have a channel's own number, or "".
func holderOf(like *channel, inOrder []*channel) string {
	if i, found := slices.BinarySearchFunc(inOrder, like, compareNumbers); found {
		return inOrder[i].Name
	}
	return ""
}

func (n *numberer) isTaken(number int) bool {
	return holderOf(&channel{Channel: Channel{Listing: Listing{Number: number}}}, n.view.inOrder) != ""
}

func (n *numberer) numberOf(c *channel) string {
	if c.Number != 0 && holderOf(c, n.view.inOrder) == c.Name {
		return lineup.NumberText(c.Number, c.SubNumber)
	}
	known := n.ids.byName[numberPrefix+c.Name] // two origins may each have chosen one
	switch {
	case len(known) > 0:
	case c.ownsStreamID && n.ids.names[c.StreamID] == "":
		known = []int{c.StreamID}
	default:
		known = n.ids.byName["/live/"+c.Name+"/"]
	}
	if free := slices.DeleteFunc(slices.Clone(known), n.isTaken); len(free) > 0 {
		return strconv.Itoa(slices.Min(free))
	}
	for n.ids.names[n.next] != "" || n.view.table.ownerOf(n.next) != "" || n.isTaken(n.next) {
		n.next++
	}
	n.ids.assign(n.next, numberPrefix+c.Name)
	return strconv.Itoa(n.next)
}
