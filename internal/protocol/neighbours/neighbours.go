// Package neighbours has the table in which an origin tells edges which titles are watched together, and learns it from
// viewers' histories.
//
// It promises that no neighbour rests on fewer than [MinHouseholds] households, that each of those has one vote for it,
// and that a table has a bounded size, and names no viewer and no count.
package neighbours

import (
	"encoding/binary"
	"iter"
	"strings"

	"weir/internal/protocol/viewerapi"
)

const (
	// MinHouseholds is how many subscribers must have watched two titles close to each other.
	MinHouseholds = 5

	// With the longest names, a table of this size has 13 MB of JSON, which fits a reply about profiles.
	maxTitles     = 30_000
	maxNeighbours = 50

	entrySize = 3 // bytes
	maxWeight = 255
)

// A Table has the neighbours of movies and series. It never changes.
type Table struct {
	Version string   `json:"version"`          // stands for its content
	Titles  []string `json:"titles,omitempty"` // their IDs, such as vod/sintel
	// Lists has the neighbours of each title, the closest first. Each is two bytes with its position in Titles, and one
	// with its weight.
	Lists [][]byte `json:"lists,omitempty"`
}

// Of yields the neighbours of the title at a position, each with a weight of up to 1. It skips what is malformed.
func (t *Table) Of(title int) iter.Seq2[int, float32] {
	return func(yield func(int, float32) bool) {
		if title >= len(t.Lists) {
			return
		}
		for list := t.Lists[title]; len(list) >= entrySize; list = list[entrySize:] {
			other := int(binary.BigEndian.Uint16(list))
			if other < len(t.Titles) && !yield(other, float32(list[2])/maxWeight) {
				return
			}
		}
	}
}

// glimpse is after how many seconds, or after a tenth of a shorter video, a viewer has watched it.
// ui/src/player/memory/taste.ts has the same rule.
const glimpse = 120

// workOf returns the movie or the series of an item in a history. It reports false for a channel, a past programme,
// a removal, and a video that the viewer has only looked into.
func workOf(i *viewerapi.MemoryItem) (kind, name string, ok bool) {
	switch {
	case i.Removed, i.Kind != viewerapi.Video, strings.Contains(i.Name, "/"):
		return "", "", false
	case !i.Finished && i.Position < min(glimpse, i.Duration/10):
		return "", "", false
	case i.Series != "":
		return viewerapi.Series, i.Series, true
	}
	return viewerapi.Video, i.Name, true
}
