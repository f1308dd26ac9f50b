package admin

import (
	"slices"
	"strings"
	"sync"

	"weir/internal/protocol/lineup"
	"weir/origin/catalog"
)

// Listings are what the catalogue says of the channels.
type Listings struct {
	Of       func(name string) catalog.Listing
	Revision any // stays equal while no listing changes; nil: that is not known
}

// A restingIndex keeps what searches have read of the resting channels' listings. Pages ask every few seconds, and getting
// thousands of listings would be most of their cost.
type restingIndex struct {
	mu       sync.Mutex // guards the rest, and is held during a search of the entries
	revision any
	byStatus map[string][]searchEntry
}

// A searchEntry is what a channel is found and ordered by. A part is zero until a search needs it.
type searchEntry struct {
	name   string
	number int64 // by placeOf
	text   searchText
}

// entries returns those of the channels that have a status now. It keeps the former ones if the names are in order.
func (x *restingIndex) entries(status string, names []string, revision any) []searchEntry {
	if revision == nil || revision != x.revision {
		x.revision, x.byStatus = revision, map[string][]searchEntry{}
	}
	former := x.byStatus[status]
	if slices.EqualFunc(former, names, func(e searchEntry, name string) bool { return e.name == name }) {
		return former
	}
	all := make([]searchEntry, len(names))
	for i, name := range names {
		for len(former) > 0 && former[0].name < name {
			former = former[1:]
		}
		all[i].name = name
		if len(former) > 0 && former[0].name == name {
			all[i] = former[0]
		}
	}
	x.byStatus[status] = all
	return all
}

// A searchText is the text of a channel that q is looked for in, in lower case.
type searchText struct {
	all                 string
	name, title, number string // parts of all; the title has a space on each side
}

func searchTextOf(name string, l *catalog.Listing) searchText {
	name, title, number := strings.ToLower(name), strings.ToLower(l.Title), lineup.NumberText(l.Number, l.SubNumber)
	all := name + " " + title + " " + number + " " + strings.ToLower(strings.Join(l.Tags, " "))
	end := len(name) + len(title) + 2
	return searchText{all, all[:len(name)], all[len(name):end], all[end : end+len(number)]}
}

// distance is 0 for a channel whose name or number is the text, 1 if its title has the text as whole words, and else 2.
func (t *searchText) distance(text string) int {
	switch {
	case t.name == text || t.number == text:
		return 0
	case strings.Contains(t.title, " "+text+" "):
		return 1
	}
	return 2
}
