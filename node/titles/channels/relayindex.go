package channels

import (
	"maps"
	"slices"

	"weir/origin/catalog"
)

// A RelayIndex finds the channels that have titles of this service as inputs. It reads only the channels that have changed.
// The zero RelayIndex is ready, and is for one goroutine at a time.
type RelayIndex struct {
	cursor Cursor
	own    AddressCursor // by which it has recognised this service
	ids    catalog.IDChanges
	inputs map[string][]catalog.Relayed // by channel
	titles map[string][]string          // likewise
}

// Update brings the index up to date, and reports whether [Lineup.RelayedTitles] has another result for any channel.
func (x *RelayIndex) Update(l *Lineup) (changed bool) {
	if x.inputs == nil {
		x.inputs, x.titles = map[string][]catalog.Relayed{}, map[string][]string{}
	}
	names, all := l.AdvanceInputs(&x.cursor)
	names = append(names, l.AdvanceAddresses(&x.own)...)
	if all {
		names = slices.AppendSeq(l.known(), maps.Keys(x.inputs))
	}
	for _, name := range names {
		setList(x.inputs, name, l.Relays(name))
	}
	if l.Catalog != nil {
		x.ids = l.Catalog.IDChanges(x.ids)
	}
	if !x.ids.IsEmpty() {
		for name, inputs := range x.inputs {
			if x.ids.Concern(inputs) {
				names = append(names, name)
			}
		}
	}
	for _, name := range names {
		changed = setList(x.titles, name, l.titlesOf(name, x.inputs[name])) || changed
	}
	return changed
}

// Names returns the channels for which [Lineup.RelayedTitles] had any at the last Update, in no order.
func (x *RelayIndex) Names() []string { return slices.Collect(maps.Keys(x.titles)) }

// setList replaces the list of a name, and reports whether it was another. An empty one removes the name.
func setList[T comparable](all map[string][]T, name string, list []T) (changed bool) {
	changed = !slices.Equal(all[name], list)
	all[name] = list
	if len(list) == 0 {
		delete(all, name)
	}
	return changed
}
