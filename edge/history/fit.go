package history

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"unicode/utf8"
)

// A detail says how much of a title a form has.
type detail struct {
	sample int // marks in its set of viewers
	values int // of each split
}

// sampleOfPart returns how many marks the part with a rank in its split has, from 1 on.
func (d detail) sampleOfPart(rank int) int { return max(d.sample/max(rank, 4), leastSample) }

const (
	maxValues   = 512
	leastSample = 8
	// mostRoom gives 1,024 titles all their detail.
	mostRoom = 1024 * maxSample
)

// detailOf returns that of the title with a rank, from 1 on. Audiences fall about as the rank rises, and so does this.
func detailOf(room, rank int) detail {
	share := room / rank
	return detail{sample: min(max(share, leastSample), maxSample), values: min(share/64, maxValues)}
}

// Form returns the tally in at most so many bytes, or else in the fewest that hold the totals. To fit, it first estimates
// distinct viewers from fewer of them and leaves out the smallest parts, the more so the less a title is watched. Then
// it counts the least watched titles as [Other].
func (t Tally) Form(most int) []byte {
	ranked := t.ranked()
	if form := write(t.within(ranked, mostRoom)); len(form) <= most {
		return form
	}
	// Each try takes long, and a keeper waits for it. So the largest power of two that fits is found by bisection.
	var best []byte
	for fits, exceeds := -1, bits.Len(mostRoom)-1; exceeds-fits > 1; {
		power := (fits + exceeds) / 2
		if form := write(t.within(ranked, 1<<power)); len(form) <= most || power == 0 {
			fits, best = power, form
		} else {
			exceeds = power
		}
	}
	return best
}

// ranked returns the names of the single titles, the most watched first.
func (t Tally) ranked() []string {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(t)), func(name string) bool { return name == AllTitles })
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(t[b].weight(), t[a].weight()), strings.Compare(a, b)) })
	return names
}

// within returns the titles that a form with some room has, and their detail. It may share them with t.
func (t Tally) within(ranked []string, room int) (Tally, map[string]detail) {
	kept, details := Tally{}, map[string]detail{Other: detailOf(room, len(ranked)+1)}
	if all := t[AllTitles]; all != nil {
		kept[AllTitles], details[AllTitles] = all, detailOf(4*room, 1)
	}
	for i, name := range ranked {
		if i < 4*room && name != Other && isName(name) {
			kept[name], details[name] = t[name], detailOf(room, i+1)
		} else {
			kept.Title(Other).addThinned(t[name], details[Other].sample)
		}
	}
	return kept, details
}

// addThinned keeps so many marks in each set that it adds to. Else each further title would copy all marks so far.
func (t *Title) addThinned(o *Title, sample int) {
	t.add(o)
	t.Viewers.thin(sample)
	for p := range o.Parts {
		t.Parts[p].Viewers.thin(sample)
	}
}

func isName(s string) bool { return len(s) <= maxName && utf8.ValidString(s) }

// weight says how much a row is worth keeping. Trouble counts far more than the time that it takes.
func (f *Figures) weight() float64 {
	const second = 1000
	return float64(f[Watched]) + 50*float64(f[Stalled]) + 10*second*float64(f[Starts]+f[Refusals]+f[Stalls])
}

// maxCDNs is more than an operator has.
const maxCDNs = 64

// largestParts returns at most so many parts of each split, with their ranks in it.
func (t *Title) largestParts(most int) map[Part]int {
	type weighed struct {
		Part
		weight float64
	}
	var all []weighed
	for p, r := range t.Parts {
		if most > 0 || p.By == CDN {
			all = append(all, weighed{p, r.weight()})
		}
	}
	slices.SortFunc(all, func(a, b weighed) int { return cmp.Or(cmp.Compare(b.weight, a.weight), compareParts(a.Part, b.Part)) })
	ranks := map[Part]int{}
	var counts [splits]int
	for _, p := range all {
		counts[p.By]++
		if isName(p.Value) && (counts[p.By] <= most || p.By == CDN && counts[CDN] <= maxCDNs) {
			ranks[p.Part] = counts[p.By]
		}
	}
	return ranks
}
