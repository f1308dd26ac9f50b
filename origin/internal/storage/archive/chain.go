package archive

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"time"

	"weir/internal/media"
	"weir/origin/internal/storage/dvr"
)

// A chain is what a playlist lists of one rendition: segments from the bucket, then those of this origin.
type chain struct {
	segments    []media.Segment
	entries     []*entry // of the first segments, which are in the bucket
	target      int      // seconds
	independent bool
	damaged     bool   // segments have become gaps since players may have seen them
	shift       uint64 // added to timelines, one for each change of publisher that their numbers do not show
}

// A publishing is what the bucket has of one epoch.
type publishing struct {
	epoch      string
	entries    []*entry // by date, those that are not listed yet
	superseded []*entry // by number; see [dvr.Merge]
	rival      bool     // some were left out, because another publishing has their time
}

func middle(s *media.Segment) time.Time { return s.Date.Add(s.Duration / 2) }

// newChain returns the segments between two dates. own are this origin's, and the packs supply those before.
//
// Packs may repeat segments, and after a split they have those of two publishings for one time. The chain begins
// with the older publishing and follows it to its end, so all renditions and all origins choose alike.
func newChain(packs []*pack, rendition string, from, to time.Time, own []media.Segment) *chain {
	c := &chain{independent: true}
	var all []*entry
	for _, p := range packs {
		r := p.renditions[rendition]
		if r == nil {
			continue
		}
		c.target, c.independent = max(c.target, r.target), c.independent && r.independent
		for i := range r.entries {
			e := &r.entries[i]
			if e.Date.Before(to) && e.End().After(from) && (len(own) == 0 || precedes(&e.Segment, &own[0])) {
				all = append(all, e)
			}
		}
	}
	c.segments = make([]media.Segment, 0, len(all)+len(own))
	rest := byEpoch(all)
	var current *publishing
	for p := c.next(rest, nil); p != nil; p = c.next(rest, p) {
		e := p.entries[0]
		s := e.Segment
		if e.damaged.Load() {
			s.Gap, c.damaged = true, true
		}
		c.add(s, p.rival && p != current)
		c.entries, p.entries, p.rival, current = append(c.entries, e), p.entries[1:], false, p
	}
	for i, s := range own {
		c.add(s, i == 0 && slices.ContainsFunc(rest, func(p *publishing) bool { return p.epoch == s.Epoch && p.rival && p != current }))
	}
	return c
}

// precedes reports whether a segment from the bucket can be listed before this origin's first.
func precedes(s, first *media.Segment) bool {
	if s.Epoch == first.Epoch && s.Number >= first.Number {
		return false
	}
	return middle(s).Before(first.Date) || s.Number+1 == first.Number && s.Date.Before(first.Date)
}

// byEpoch returns the publishings, the oldest first. Each has a number once, and with media if any pack has those.
func byEpoch(all []*entry) (list []*publishing) {
	slices.SortStableFunc(all, func(a, b *entry) int {
		return cmp.Or(strings.Compare(a.Epoch, b.Epoch), cmp.Compare(a.Number, b.Number))
	})
	var p *publishing
	for _, e := range all {
		if p == nil || p.epoch != e.Epoch {
			p = &publishing{epoch: e.Epoch}
			list = append(list, p)
		}
		n := len(p.entries)
		if n > 0 && p.entries[n-1].Number == e.Number {
			if !p.entries[n-1].hasMedia() && e.hasMedia() {
				p.entries[n-1] = e
			}
			continue
		}
		for n > 0 && dvr.Supersedes(&e.Segment, &p.entries[n-1].Segment) {
			n--
		}
		p.superseded = append(p.superseded, p.entries[n:]...)
		p.entries = append(p.entries[:n], e)
	}
	for _, p := range list {
		slices.SortFunc(p.superseded, func(a, b *entry) int { return cmp.Compare(a.Number, b.Number) })
		p.superseded = slices.DeleteFunc(p.superseded, func(e *entry) bool { return time.Since(e.Date) < dvr.Stale })
		p.entries = dvr.Merge(p.entries, p.superseded, func(e **entry) *media.Segment { return &(*e).Segment })
	}
	return list
}

// next returns the publishing whose first entry is to be listed next; nil: none is left.
func (c *chain) next(all []*publishing, current *publishing) (next *publishing) {
	if current != nil {
		last := &c.segments[len(c.segments)-1]
		if len(current.entries) > 0 && current.entries[0].Number == last.Number+1 {
			return current
		}
		for _, p := range all {
			for len(p.entries) > 0 && middle(&p.entries[0].Segment).Before(last.End()) {
				if e := p.entries[0]; !p.rival && e.Number == last.Number+1 && e.Date.After(last.Date) {
					break // a new leader's first segment may overlap
				}
				p.entries, p.rival = p.entries[1:], true
			}
		}
	}
	for _, p := range all {
		if len(p.entries) > 0 && (next == nil || !p.entries[0].End().After(next.entries[0].Date)) {
			next = p
		}
	}
	return next
}

// add appends a segment. apart: its media do not continue those before, whatever its numbers say.
func (c *chain) add(s media.Segment, apart bool) {
	if n := len(c.segments); n > 0 {
		last := &c.segments[n-1]
		if apart && s.Timeline+c.shift == last.Timeline {
			c.shift++
		}
		// Playlists repeat EXT-X-MAP and EXT-X-KEY where the pointers differ.
		if s.Init != nil && last.Init != nil && s.Init.Name == last.Init.Name {
			s.Init = last.Init
		}
		if s.Tags != last.Tags && reflect.DeepEqual(s.Tags, last.Tags) {
			s.Tags = last.Tags
		}
	}
	s.Timeline += c.shift
	c.segments = append(c.segments, s)
}

// covers reports whether nothing is missing between two dates that an upload could still add.
func (c *chain) covers(from, to time.Time) bool {
	var total time.Duration
	for i := range c.segments {
		total += c.segments[i].Duration
	}
	return total > to.Sub(from)-time.Second
}
