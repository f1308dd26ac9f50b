package catalog

import (
	"context"
	"slices"
	"strconv"

	"weir/internal/lineup"
)

// firstSpare is the first number for channels that have none of their own. Operators mostly use lower ones.
const firstSpare = 1001

// tunerNumbers returns a different number for each listed channel, in their order. Media servers know a channel by it, so
// one that the origin chooses is stored among the IDs, and stays when other channels come and go.
func (v *view) tunerNumbers() []string {
	numbers, taken := make([]string, len(v.all.channels)), map[string]bool{}
	for i, c := range v.all.channels {
		if own := lineup.NumberText(c.Number, c.SubNumber); !taken[own] {
			numbers[i], taken[own] = own, true
		}
	}
	s := v.entries.ids
	if err := s.feed.Sync(context.Background()); err != nil {
		v.entries.log.Warn("the stored IDs of the lineup could not be read", "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	stored := map[string][]int{} // two origins may each have chosen one
	for n, name := range s.names {
		if n < lineup.FirstID && !taken[strconv.Itoa(n)] {
			stored[name] = append(stored[name], n)
		}
	}
	next := firstSpare
	for i, c := range v.all.channels {
		name := "number " + c.Name
		switch {
		case numbers[i] != "":
		case stored[name] != nil:
			numbers[i] = strconv.Itoa(slices.Min(stored[name]))
		default:
			for s.names[next] != "" || taken[strconv.Itoa(next)] {
				next++
			}
			s.claim(next, name)
			numbers[i] = strconv.Itoa(next)
		}
	}
	return numbers
}
