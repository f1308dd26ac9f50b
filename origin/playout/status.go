package playout

import (
	"slices"
	"time"

	"weir/internal/base/problem"
)

// An Airing is one showing of a programme.
type Airing struct {
	Programme  string
	Start, End time.Time
}

// A Status says how a channel is.
type Status struct {
	Since          time.Time // when this origin, or the other of its pair, first had it on the air; zero: never
	Changes        time.Time // when another plan takes effect; zero: none waits
	Published      time.Time // when the newest segment was listed; zero: it is off the air
	TargetDuration time.Duration
	DVR            time.Duration
	Window         time.Duration // how much a live playlist lists
	First, Last    uint64        // the numbers of the listed segments
	Renditions     []Rendition   // none: it is off the air
	Warnings       problem.List
}

// A Rendition is a playlist of a channel. Audio and subtitles have only a name.
type Rendition struct {
	Name, Codecs string
	Bandwidth    int64
}

// Status returns how a channel is, and false if there is no such channel.
func (p *Playout) Status(channel string) (Status, bool) {
	c := p.channel(channel)
	if c == nil {
		return Status{}, false
	}
	s := Status{TargetDuration: c.segmentDuration.target(), DVR: c.dvr, Warnings: *c.warnings.Load()}
	s.Window = c.segmentDuration.at(c.window).duration()
	h, last := c.history.Load(), c.last()
	if h == nil {
		return s, true
	}
	s.Since = c.segmentDuration.at(h.firstListed + c.window).time()
	on := h.editions[h.editionAt(last)]
	if next := h.newestEdition(); next.Plan != on.Plan {
		s.Changes = c.segmentDuration.at(next.From).time()
	}
	if on.plan == nil {
		return s, true
	}
	s.First, s.Last = uint64(last-c.window+1), uint64(last)
	s.Published = c.segmentDuration.at(last + 1).time()
	for _, v := range on.plan.presentation.Variants {
		if !slices.ContainsFunc(s.Renditions, func(r Rendition) bool { return r.Name == v.Track }) { // else it is with surround audio
			s.Renditions = append(s.Renditions, Rendition{v.Track, v.Codecs, v.Bandwidth})
		}
	}
	for _, r := range on.plan.presentation.Alternatives {
		if r.Track != "" {
			s.Renditions = append(s.Renditions, Rendition{Name: r.Track})
		}
	}
	return s, true
}

// Airings returns, in order, at most so many of the airings of a channel that overlap from and to. It knows those that
// viewers can go back to and those of the next eight days, and waits for nothing.
func (p *Playout) Airings(channel string, from, to time.Time, most int) (list []Airing) {
	c := p.channel(channel)
	if c == nil {
		return nil
	}
	h := c.history.Load()
	if h == nil {
		return nil
	}
	var before stretch
	for s := range h.stretches(max(h.firstListed, c.firstOwn(), c.segmentDuration.from(instant(from))-2), c.segmentDuration.from(instant(to))+1) {
		start, end := h.times(&s, c.segmentDuration)
		n := len(list) - 1
		if n >= 0 && before.next == s.first && before.of.key() == s.of.key() && (before.start == s.start && before.index == s.index || before.index+1 == s.index) {
			list[n].End, before = end.time(), s // another period of it, or another edition
			continue
		}
		if n >= 0 && before.next == s.first {
			list[n].End = start.time()
		}
		if len(list) > 0 && !list[0].End.After(from) {
			list = list[1:]
		}
		if len(list) == min(most, maxAirings) || !start.time().Before(to) {
			return list
		}
		list, before = append(list, Airing{s.of.Name, start.time(), end.time()}), s
	}
	return list
}

// Revision returns a number that grows whenever [Playout.Airings] may return others for the same time.
func (p *Playout) Revision() uint64 { return p.revision.Load() }

// IsPlanning reports whether a channel's airings are not known yet, as after a start.
func (p *Playout) IsPlanning(channel string) bool {
	c := p.channel(channel)
	return c != nil && !c.tried.Load() && c.history.Load() == nil
}

// times returns when the programme of a stretch began, with its earlier periods, and when the stretch's period ends.
func (h *history) times(s *stretch, p segmentDuration) (start, end millis) {
	start, end = s.named, s.end
	for _, length := range s.of.Periods[:s.index] {
		start -= length
	}
	if seam := h.editions[h.firstEditionOfPlan(s.edition)].Seam; seam > s.start || seam > start && s.index > 0 {
		start = seam
	}
	if next := h.editionEnd(s.edition); next < p.from(end) {
		end = p.at(next)
	}
	return start, end
}
