package lineup

import (
	"cmp"
	"slices"
	"time"
)

// ShortWindow is up to which length the window of a channel with an EPG does not count: its times are no more exact.
const ShortWindow = time.Minute

// A Period is a time in which a channel shows what is for older viewers than the channel itself.
type Period struct {
	Start int64 `json:"start"` // in Unix seconds
	End   int64 `json:"end"`
	Age   int   `json:"age"` // as package agerating counts, up to its Adult
}

// Periods are those of one channel, in any order. They may overlap.
type Periods []Period

// During returns the highest age of those that overlap [from, to), or 0.
func (all Periods) During(from, to int64) (age int) {
	for _, p := range all {
		if p.Start < to && p.End > from {
			age = max(age, p.Age)
		}
	}
	return age
}

// Shortened returns at most so many periods, which ask for no lower age at any time. If joining neighbours of one age is
// not enough, the earliest become one. It reuses the memory of all.
func (all Periods) Shortened(most int) Periods {
	slices.SortFunc(all, func(a, b Period) int { return cmp.Or(cmp.Compare(a.Start, b.Start), cmp.Compare(a.Age, b.Age)) })
	kept := all[:0]
	for _, p := range all {
		if n := len(kept); n > 0 && kept[n-1].Age == p.Age && p.Start <= kept[n-1].End {
			kept[n-1] = kept[n-1].with(p)
		} else {
			kept = append(kept, p)
		}
	}
	for len(kept) > max(most, 1) {
		kept[1] = kept[0].with(kept[1])
		kept = kept[1:]
	}
	return kept
}

// with returns the period that also covers a later one.
func (p Period) with(later Period) Period {
	return Period{Start: p.Start, End: max(p.End, later.End), Age: max(p.Age, later.Age)}
}

// keepAges gives the channels whose ages are loading the periods that they had in the former lineup. So an origin that
// starts opens no programme to children.
func (p *Piece) keepAges(former *Lineup) {
	keep := func(e, was *Entry) {
		if e == nil || !e.AgesLoading || was == nil || len(was.Stricter) == 0 {
			return
		}
		both := slices.Concat(was.Stricter, e.Stricter)
		e.Stricter = both.Shortened(len(both))
		e.Window = max(e.Window, was.Window)
	}
	for _, e := range p.Channels {
		keep(e, former.Find(e.Dir))
	}
	for digest, e := range p.Hidden {
		keep(e, former.hidden.Get(digest))
	}
}
