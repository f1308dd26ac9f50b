package history

import (
	"maps"
	"slices"
	"time"
)

// How many days with pages a shelf keeps. They do not depend on the clock: one that is wrong by years erases nothing.
const (
	daysOfMinutes = 33 // a month, and the days at both ends
	daysOfHours   = 401
)

// A slot has the latest version of a page.
type slot struct {
	file // its key counts once it is on the disk
	size int64
	form []byte // nil: it is on the disk
}

// An index says which pages a shelf has.
type index struct {
	slots map[period][]*slot
	sums  map[period]uint64       // of the versions of the minutes in each hour
	days  map[Level]map[int64]int // how many pages of a level each day has
	size  int64

	digest  uint64           // of all pages
	digests map[int64]uint64 // by the start of a day

	// from has the start of the first day of which a level's pages are still taken.
	from map[Level]int64
}

func newIndex() *index {
	return &index{slots: map[period][]*slot{}, sums: map[period]uint64{}, from: map[Level]int64{}, digests: map[int64]uint64{},
		days: map[Level]map[int64]int{Minute: {}, Hour: {}, Day: {}, Totals: {}}}
}

// find returns the slot of a page in any version, or nil.
func (x *index) find(r Ref) *slot {
	for _, s := range x.slots[r.period()] {
		if s.ID == r.ID {
			return s
		}
	}
	return nil
}

// maxWriters is how many pages a minute may have. As a rule it has one, and one more for each edge that stops in it.
const maxWriters = 1024

// lacks reports whether put would take a page.
func (x *index) lacks(r Ref) bool {
	if !r.isValid() || r.Start < x.from[r.Level] {
		return false
	}
	if own := x.find(r); own != nil {
		return own.Version < r.Version
	}
	return len(x.slots[r.period()]) < maxWriters
}

// put takes a page that it lacks, and returns the version that this replaces, or nil.
func (x *index) put(s *slot) (former *slot) {
	former = x.find(s.Ref)
	if former != nil {
		x.remove(former)
	}
	x.slots[s.period()] = append(x.slots[s.period()], s)
	x.count(s, 1)
	return former
}

func (x *index) remove(s *slot) {
	p := s.period()
	x.slots[p] = slices.DeleteFunc(x.slots[p], func(other *slot) bool { return other == s })
	if len(x.slots[p]) == 0 {
		delete(x.slots, p)
	}
	x.count(s, -1)
}

func (x *index) count(s *slot, by int) {
	x.size += int64(by) * s.size
	days, start := x.days[s.Level], s.period().within(Day).start
	days[start] += by
	if days[start] == 0 {
		delete(days, start)
	}
	x.digest ^= s.hash()
	x.digests[start] ^= s.hash()
	if x.digests[start] == 0 {
		delete(x.digests, start)
	}
	if hour := s.period().within(Hour); s.Level == Minute {
		x.sums[hour] += uint64(by) * s.Version
		if x.sums[hour] == 0 {
			delete(x.sums, hour)
		}
	}
}

// version returns that of the page of an hour or a day, or 0 if there is none.
func (x *index) version(p period) uint64 {
	if all := x.slots[p]; len(all) > 0 {
		return all[0].Version
	}
	return 0
}

// versionOfParts returns the version that the page of an hour or a day would have if it was made now.
func (x *index) versionOfParts(p period) (sum uint64) {
	if p.level == Hour {
		return x.sums[p]
	}
	for _, hour := range p.parts() {
		sum += max(x.version(hour), x.sums[hour])
	}
	return sum
}

// expired returns the pages beyond the limits, and takes none of their days any more. Where they take more than so many
// bytes, the oldest minutes go first, and then the oldest days. The newest day stays. So does the present one, though a
// wrong clock may have left later ones, until its last hour has been joined.
func (x *index) expired(most, now int64) (gone []*slot) {
	isOver := func(days []int64, limit int) bool {
		return mayGo(days, now) && (len(days) > limit || x.size > most)
	}
	for days := x.daysOf(Minute); isOver(days, daysOfMinutes); days = days[1:] {
		gone = append(gone, x.dropUpTo(days[0], Minute)...)
	}
	for days := x.daysOf(Minute, Hour, Day, Totals); isOver(days, daysOfHours); days = days[1:] {
		gone = append(gone, x.dropUpTo(days[0], Minute, Hour, Day, Totals)...)
	}
	return gone
}

// mayGo reports whether the first of some days is neither the newest nor the present one.
func mayGo(days []int64, now int64) bool {
	return len(days) > 1 && (days[0] > now || now >= (period{Day, days[0]}).end()+2*int64(settleTime/time.Second))
}

// dropUpTo returns the pages of some levels up to the end of a day, and takes no more of those.
func (x *index) dropUpTo(day int64, levels ...Level) (gone []*slot) {
	for _, l := range levels {
		x.from[l] = max(x.from[l], period{Day, day}.end())
	}
	for p, all := range x.slots {
		if p.start < x.from[p.level] {
			for _, s := range slices.Clone(all) {
				x.remove(s)
				gone = append(gone, s)
			}
		}
	}
	return gone
}

// spareMinutes returns the oldest day with minutes, and the bytes on the disk of the days from there on whose minutes may
// go, since their hours have all that is in them.
func (x *index) spareMinutes(now int64) (oldest, bytes int64) {
	all := x.daysOf(Minute)
	for days := all; mayGo(days, now); days = days[1:] {
		hours := period{Day, days[0]}.parts()
		if slices.ContainsFunc(hours, func(hour period) bool { return x.version(hour) < x.sums[hour] }) {
			break
		}
		oldest = all[0]
		for _, hour := range hours {
			bytes += x.savedMinutes(hour)
		}
	}
	return oldest, bytes
}

// savedMinutes returns the bytes that the minutes of an hour have on the disk.
func (x *index) savedMinutes(hour period) (bytes int64) {
	for _, minute := range hour.parts() {
		for _, s := range x.slots[minute] {
			if s.form == nil {
				bytes += s.size - slotSize
			}
		}
	}
	return bytes
}

// daysOf returns the starts of the days that have pages of some levels, in order.
func (x *index) daysOf(levels ...Level) (all []int64) {
	for _, l := range levels {
		all = slices.AppendSeq(all, maps.Keys(x.days[l]))
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// since returns the start of the first page that a time of some seconds could have. ok is false if there is none.
func (x *index) since(length int64) (start int64, ok bool) {
	days := x.daysOf(Minute, Hour, Day)
	if totals := x.daysOf(Totals); takesTotals(length) && len(totals) > 0 && (len(days) == 0 || totals[0] <= days[0]) {
		return totals[0], true
	}
	if len(days) == 0 {
		return 0, false
	}
	var first plan
	p := period{Day, days[0]}
	x.cover(&first, p, p.start, p.end(), Minute)
	if len(first.slots) == 0 { // versions that no edge makes have wrapped their sum around
		return p.start, true
	}
	return first.slots[0].Start, true
}

// takesTotals reports whether a time of some seconds is long enough to get the [Totals] of a whole day.
func takesTotals(length int64) bool { return length >= int64((day - time.Hour).Seconds()) }

// A plan has the pages that cover a time.
type plan struct {
	slots   []slot
	rounded bool // some of them begin before it or end after it, or were left out for that
}

// cover adds the fewest pages that have what is known of p between two times, and none above a level while there are
// smaller ones. A page whose parts are gone counts if its middle is in that time, so neighbouring times share nothing.
func (x *index) cover(to *plan, p period, from, until int64, largest Level) {
	if p.end() <= from || p.start >= until {
		return
	}
	own, parts := x.version(p), uint64(0)
	if p.level == Hour || p.level == Day {
		parts = x.versionOfParts(p)
	}
	isInside := p.start >= from && p.end() <= until
	if own < parts || own == parts && own > 0 && (!isInside || p.level.Length() > largest.Length()) {
		for _, part := range p.parts() {
			x.cover(to, part, from, until, largest)
		}
		return
	}
	to.rounded = to.rounded || own > 0 && !isInside
	if middle := (p.start + p.end()) / 2; middle >= from && middle < until {
		for _, s := range x.slots[p] {
			to.slots = append(to.slots, *s)
		}
	}
}

// planOf returns the pages for the time between two starts of minutes.
func (x *index) planOf(from, until int64, largest Level) (p plan) {
	for _, start := range x.daysOf(Minute, Hour, Day, Totals) {
		x.cover(&p, period{Day, start}, from, until, largest)
		if takesTotals(until - from) {
			x.cover(&p, period{Totals, start}, from, until, Totals)
		}
	}
	return p
}
