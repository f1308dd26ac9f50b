package catalog

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"weir/internal/protocol/lineup"
)

// firstSpare is the first number for channels that have none of their own. Operators mostly use lower ones.
const firstSpare = 1001

// numberPrefix stands before a channel's name in the record of such a number.
const numberPrefix = "number "

// tunerNumbers returns a different number for each listed channel, in their order. Media servers know a channel by it, so
// one that the origin chooses is stored among the IDs, and stays when other channels come and go. It chooses none for a
// channel that has an ID already, since that was its number in earlier releases.
func (v *view) tunerNumbers() []string {
	s, streamIDs := v.entries.ids, v.streamIDs()
	if err := s.feed.Sync(context.Background()); err != nil {
		v.entries.log.Warn("the stored IDs of the lineup could not be read", "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if v.numbers == nil || v.numbersAt != s.revision {
		v.numbers = s.number(v.inOrder, streamIDs)
		v.numbersAt = s.revision
	}
	return v.numbers
}

// number works out the result of [view.tunerNumbers]. The caller holds s.mu.
func (s *ids) number(channels []*channel, streamIDs map[int]string) []string {
	numbers, taken := make([]string, len(channels)), map[string]bool{}
	for i, c := range channels {
		if own := lineup.NumberText(c.Number, c.SubNumber); !taken[own] {
			numbers[i], taken[own] = own, true
		}
	}
	stored := make(map[string][]int, 2*len(channels)) // two origins may each have chosen one
	for n, name := range s.names {
		if strings.HasPrefix(name, numberPrefix) || strings.HasPrefix(name, "/live/") {
			stored[name] = append(stored[name], n)
		}
	}
	isTaken := func(n int) bool { return taken[strconv.Itoa(n)] }
	next := firstSpare
	for i, c := range channels {
		if numbers[i] != "" {
			continue
		}
		known := stored[numberPrefix+c.Name]
		switch {
		case known != nil:
		case streamIDs[c.StreamID] == c.Name && s.names[c.StreamID] == "":
			known = []int{c.StreamID}
		default:
			known = stored["/live/"+c.Name+"/"]
		}
		known = slices.DeleteFunc(known, isTaken)
		if len(known) > 0 {
			numbers[i] = strconv.Itoa(slices.Min(known))
			continue
		}
		for s.names[next] != "" || streamIDs[next] != "" || isTaken(next) {
			next++
		}
		s.assign(next, numberPrefix+c.Name)
		numbers[i] = strconv.Itoa(next)
	}
	return numbers
}
