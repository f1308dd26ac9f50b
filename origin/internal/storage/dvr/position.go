package dvr

import "sort"

// pages are those of an [Index], by number. Their methods find segments, and need Index.mu held.
type pages []*page

// A position is where a segment is in an index: in which page, and where in it. It is one only while
// Index.mu is held.
type position struct{ page, at int }

func (p position) before(o position) bool { return p.page < o.page || p.page == o.page && p.at < o.at }

func (x pages) at(p position) *entry { return &x[p.page].all[p.at] }

// end is the position behind the last segment.
func (x pages) end() position { return position{len(x), 0} }

// fromNumber returns the position of the first segment with that number or a higher one, or the end.
func (x pages) fromNumber(number uint64) position {
	n := sort.Search(len(x), func(i int) bool { all := x[i].all; return all[len(all)-1].number >= number })
	if n == len(x) {
		return x.end()
	}
	all := x[n].all
	return position{n, sort.Search(len(all), func(i int) bool { return all[i].number >= number })}
}

// listedBefore returns the last position before p of a segment that is not superseded.
func (x pages) listedBefore(p position) (position, bool) {
	for {
		for p.at == 0 {
			if p.page == 0 {
				return p, false
			}
			p.page--
			p.at = len(x[p.page].all)
		}
		p.at--
		if !x.at(p).superseded {
			return p, true
		}
	}
}

// listedFrom returns the first position from p on of a segment that is not superseded, or the end.
func (x pages) listedFrom(p position) position {
	for ; p.page < len(x); p = (position{p.page + 1, 0}) {
		for ; p.at < len(x[p.page].all); p.at++ {
			if !x.at(p).superseded {
				return p
			}
		}
	}
	return x.end()
}

// search returns the position of the first segment that is listed and has what all behind it have, too,
// or the end.
func (x pages) search(has func(s *entry) bool) position {
	lastHas := func(before position) bool {
		p, ok := x.listedBefore(before)
		return ok && has(x.at(p))
	}
	n := sort.Search(len(x), func(i int) bool { return lastHas(position{i + 1, 0}) })
	if n == len(x) {
		return x.end()
	}
	return position{n, sort.Search(len(x[n].all)-1, func(i int) bool { return lastHas(position{n, i + 1}) })}
}

// An extent is a part of an Index that a playlist lists: the segments from one position to before
// another, less those that are superseded.
type extent struct{ from, to position }

func (s extent) empty() bool { return !s.from.before(s.to) }

// extent returns the segments of which some part lies after from, that begin before to, and that are
// not for m to list.
func (x pages) extent(from, to int64, m *tail) extent {
	return extent{
		x.search(func(s *entry) bool { return s.date+int64(s.dur) > from }),
		x.search(func(s *entry) bool {
			return s.date >= to || s.number >= m.first || supersedes(m.claimed, s.date, s.dur)
		}),
	}
}

// within returns the part of an extent that is in the n-th page, from the first segment on that is listed.
func (x pages) within(s extent, n int) extent {
	one := extent{position{n, 0}, position{n, len(x[n].all)}}
	if n == s.from.page {
		one.from = s.from
	}
	if n == s.to.page {
		one.to = s.to
	}
	one.from = x.listedFrom(one.from)
	return one
}

// trim takes gaps off its ends, where they are the playlist's.
func (x pages) trim(s extent, front, back bool) extent {
	for front && !s.empty() && x.at(s.from).gap() {
		s.from = x.listedFrom(position{s.from.page, s.from.at + 1})
	}
	for back && !s.empty() {
		last, ok := x.listedBefore(s.to)
		if !ok || last.before(s.from) || !x.at(last).gap() {
			break
		}
		s.to = last
	}
	return s
}

// summaryOf is what playlists say of an extent. It looks at the segments of its first and last page alone:
// where segments went from the front, the page may have the target duration of one that is gone.
func (x pages) summaryOf(e extent) (c summary) {
	for n := e.from.page; n <= e.to.page && n < len(x); n++ {
		p := x[n]
		if n > e.from.page && n < e.to.page {
			c.addAll(p.listed)
			continue
		}
		from, to := 0, len(p.all)
		if n == e.from.page {
			from = e.from.at
		}
		if n == e.to.page {
			to = e.to.at
		}
		for i := from; i < to; i++ {
			if !p.all[i].superseded {
				c.add(p.all[i].dur)
			}
		}
	}
	return c
}
