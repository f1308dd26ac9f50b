// Package guide knows what channels show when: it reads XMLTV from files and URLs, and lays programmes of several
// sources over each other.
//
// It promises that all that XMLTV defines is kept and is valid, that a channel's settled programmes are in order and
// never overlap, that an EPG of any size takes little memory, and that a broken source changes nothing.
package guide

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// A Programme is what a channel shows between two times.
type Programme struct {
	Title       string    `json:"title"`
	Subtitle    string    `json:"subtitle,omitempty"` // the title of an episode
	Description string    `json:"description,omitempty"`
	Categories  []string  `json:"categories,omitempty"`
	Episode     string    `json:"episode,omitempty"` // as XMLTV's system xmltv_ns counts: season.episode.part, from 0
	Image       string    `json:"image,omitempty"`   // an http or https URL, or a path on the origin
	Film        string    `json:"film,omitempty"`    // the name of the stored video that is shown
	Start       time.Time `json:"start"`
	End         time.Time `json:"end"`

	// Only the programmes of a schedule have these.
	Year      int     `json:"year,omitempty"`
	AgeRating string  `json:"age_rating,omitempty"`
	Rating    float64 `json:"rating,omitempty"` // from 0 to 10
	Still     string  `json:"-"`                // the backdrop or the poster of its video, which may be a path on the origin
	Salt      string  `json:"-"`                // is digested with such a path, so that strangers cannot guess the digest

	Placeholder bool `json:"-"` // see [lineup.PlaceholderComment]

	text spooledText // zero unless it comes from XMLTV. Then it has only its times until [Load]
}

// Picture returns the image that the viewers' app shows for the programme, or "".
func (p *Programme) Picture() string { return cmp.Or(p.Still, p.Image) }

// How long a programme without an end lasts.
const (
	longestOpen = 12 * time.Hour // if the next one begins later, there is a hole in the EPG
	usualLength = time.Hour      // without a next one
)

// Settle sorts a channel's programmes in place and makes them consecutive, in UTC and whole seconds. One ends at the
// latest where the next begins. Of several that begin together only one counts.
func Settle(all []Programme) []Programme {
	settled, _ := settle(all)
	return settled
}

// settle also returns the programmes that are not settled ones: those that share a slot, and those without a length.
// The longest in a slot is the settled one. If one fills the slot exactly, longer ones keep their ends: each of them is
// a magazine, whose parts are programmes too.
func settle(all []Programme) (settled, others []Programme) {
	for i := range all {
		all[i].Start, all[i].End = all[i].Start.UTC().Truncate(time.Second), all[i].End.UTC().Truncate(time.Second)
	}
	all = slices.DeleteFunc(all, func(p Programme) bool {
		if p.End.Equal(p.Start) {
			others = append(others, p)
		}
		return p.End.Equal(p.Start)
	})
	slices.SortStableFunc(all, byStart)
	settled = all[:0]
	for len(all) > 0 {
		n, longest := 1, 0
		for n < len(all) && all[n].Start.Equal(all[0].Start) {
			n++
		}
		slot, rest := all[:n], all[n:]
		fills := -1
		for i := range slot {
			p := &slot[i]
			if p.End.Before(p.Start) { // none, or one that cannot be
				p.End = p.Start.Add(usualLength)
				if len(rest) > 0 && rest[0].Start.Sub(p.Start) <= longestOpen {
					p.End = rest[0].Start
				}
			}
			if fills < 0 && len(rest) > 0 && p.End.Equal(rest[0].Start) {
				fills, longest = i, i
			}
		}
		for i := 0; fills < 0 && i < len(slot); i++ {
			if len(rest) > 0 && slot[i].End.After(rest[0].Start) {
				slot[i].End = rest[0].Start
			}
			if slot[i].End.After(slot[longest].End) {
				longest = i
			}
		}
		others = append(append(others, slot[:longest]...), slot[longest+1:]...)
		settled, all = append(settled, slot[longest]), rest
	}
	slices.SortStableFunc(others, byStart)
	return settled, others
}

func byStart(a, b Programme) int { return a.Start.Compare(b.Start) }

// Between returns the part of settled programmes that overlaps [from, to). It shares their memory.
func Between(all []Programme, from, to time.Time) []Programme {
	all = all[sort.Search(len(all), func(i int) bool { return all[i].End.After(from) }):]
	return slices.Clip(all[:sort.Search(len(all), func(i int) bool { return !all[i].Start.Before(to) })])
}

// Overlay returns the settled programmes of top, and those of below for the times that top leaves free.
func Overlay(top, below []Programme) []Programme {
	if len(top) == 0 {
		return below
	}
	out := make([]Programme, 0, len(top)+len(below))
	for _, p := range below {
		for len(top) > 0 && top[0].Start.Before(p.End) && p.Start.Before(p.End) {
			t := top[0]
			if t.Start.After(p.Start) {
				before := p
				before.End = t.Start
				out = append(out, before)
			}
			if t.End.After(p.Start) {
				p.Start = t.End
			}
			if t.End.After(p.End) { // it may cover the next one too
				break
			}
			out, top = append(out, t), top[1:]
		}
		if p.Start.Before(p.End) {
			out = append(out, p)
		}
	}
	return append(out, top...)
}
