package profile

import (
	"cmp"
	"slices"

	"weir/internal/protocol/viewerapi"
)

// How many items a profile keeps. Each sort has its own bound, so zapping displaces no video, and a removal no favourite.
const (
	maxVideos     = 300
	maxChannels   = 50
	maxFavourites = 200
	maxRemovals   = 100 // in each list
)

type item = viewerapi.MemoryItem

func mergeMemory(a, b viewerapi.Memory) viewerapi.Memory {
	m := viewerapi.Memory{Languages: a.Languages, Cleared: max(a.Cleared, b.Cleared)}
	x, y := a.Languages, b.Languages
	if cmp.Or(cmp.Compare(x.At, y.At), cmp.Compare(x.Audio, y.Audio), cmp.Compare(x.Subtitles, y.Subtitles)) < 0 {
		m.Languages = y
	}
	m.History = slices.DeleteFunc(mergeItems(a.History, b.History), func(i item) bool { return i.At <= m.Cleared })
	m.History = keepFirst(m.History, maxVideos, func(i item) bool { return !i.Removed && i.Kind != viewerapi.Live })
	m.History = keepFirst(m.History, maxChannels, func(i item) bool { return !i.Removed && i.Kind == viewerapi.Live })
	m.Favourites = keepFirst(mergeItems(a.Favourites, b.Favourites), maxFavourites, func(i item) bool { return !i.Removed })
	return m
}

// mergeItems returns a new list with the latest item of each title, the latest first.
func mergeItems(a, b []item) []item {
	all := slices.Concat(a, b)
	slices.SortFunc(all, func(x, y item) int { return compareItems(y, x) })
	seen := make(map[[2]string]bool, len(all))
	latest := all[:0]
	for _, i := range all {
		if title := [2]string{i.Kind, i.Name}; !seen[title] {
			seen[title] = true
			latest = append(latest, i)
		}
	}
	return keepFirst(latest, maxRemovals, func(i item) bool { return i.Removed })
}

// compareItems orders by time, and then by all other fields, so that all copies settle a tie alike.
func compareItems(a, b item) int {
	if a.At != b.At {
		return cmp.Compare(a.At, b.At)
	}
	return cmp.Or(compareBools(a.Removed, b.Removed), cmp.Compare(a.Position, b.Position), compareBools(a.Finished, b.Finished),
		cmp.Compare(a.Duration, b.Duration), cmp.Compare(a.Series, b.Series), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// keepFirst drops all but n of the items that match, in place.
func keepFirst(all []item, n int, matches func(item) bool) []item {
	kept := all[:0]
	for _, i := range all {
		if matches(i) {
			if n == 0 {
				continue
			}
			n--
		}
		kept = append(kept, i)
	}
	return kept
}
