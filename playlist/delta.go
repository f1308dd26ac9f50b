package playlist

import (
	"errors"
	"slices"
	"time"
)

// Delta returns the delta update of m (HLSbis 6.2.5.1): segments that are further than until from
// the end of the last complete segment are skipped, with the tags before them. If nothing can be
// skipped, as in a playlist that has ended, ok is false, and the whole playlist has to be sent.
//
// DateRanges is set for _HLS_skip=v2: then date ranges whose IDs old reports as added longer ago
// than until are omitted as well, and removed are the IDs of those that left the playlist within
// that time.
//
// The result shares parts, keys and maps with m.
func (m *Media) Delta(until time.Duration, dateRanges bool, old func(id string) bool, removed []string) (d *Media, ok bool) {
	if m.EndList || m.Skip != nil || until <= 0 {
		return nil, false
	}
	n := m.skippable(until)
	if n == 0 {
		return nil, false
	}
	u := *m
	u.Skip = &Skip{Segments: uint64(n)}
	if dateRanges {
		u.Skip.Removed = append([]string{}, removed...)
		u.DateRanges = slices.DeleteFunc(slices.Clone(m.DateRanges), func(r DateRange) bool { return old != nil && old(r.ID) })
	}
	before := applying(m.Segments[:n])
	u.Segments = slices.Clone(m.Segments[n:])
	for i := range u.Segments {
		before.leaveOut(&u.Segments[i])
	}
	if m.Partial != nil {
		p := *m.Partial
		before.leaveOut(&p)
		u.Partial = &p
	}
	return &u, true
}

// skippable is how many segments begin and end further than until from the end.
func (m *Media) skippable(until time.Duration) int {
	var behind time.Duration
	for i := len(m.Segments) - 1; i >= 0; i-- {
		if behind > until {
			return i + 1
		}
		behind += m.Segments[i].Duration
	}
	return 0
}

// skipped has the tags among the skipped ones that also apply to the segments after them.
type skipped struct {
	key        *Key
	section    *Map
	bitrate    int
	named      *Map // the section, if it was named again after the skipped segments; nil: it was not
	keyed, set bool // a key or bit rate was named after the skipped segments
}

// applying returns the tags in force after some segments.
func applying(segments []Segment) (s skipped) {
	for i := range segments {
		if segments[i].Map != nil {
			s.section = segments[i].Map
		}
		if segments[i].Bitrate > 0 {
			s.bitrate = segments[i].Bitrate
		}
		s.key = segments[i].Key
	}
	return s
}

// leaveOut removes from the next segment what earlier tags say already, so that it is written as in
// the whole playlist.
func (s *skipped) leaveOut(seg *Segment) {
	switch {
	case seg.Map == nil:
	case !seg.Discontinuity && seg.Map.equal(s.section):
		seg.Map = s.named
	default:
		own := *seg.Map
		own.Key = s.keyOf(own.Key)
		s.section, s.named = seg.Map, &own
		seg.Map = &own
	}
	seg.Key = s.keyOf(seg.Key)
	if !s.set && seg.Bitrate == s.bitrate {
		seg.Bitrate = 0
	}
	s.set = s.set || seg.Bitrate > 0
}

// keyOf repeats a key that is in force. hls.js 1.7.4 forgets the keys among the skipped tags, and would take the
// segments after them for clear.
func (s *skipped) keyOf(k *Key) *Key {
	if !s.keyed && k == nil && s.key == nil {
		return &unsaid
	}
	s.keyed = true
	return k
}

// ErrUnmergeable is returned if a delta update skips segments that the earlier playlist does not
// have: the client must load the whole playlist.
var ErrUnmergeable = errors.New("delta update skips segments that are not known")

// Merge returns the whole playlist that update stands for, as clients construct it from the one
// they had before (HLSbis 6.3.7); update itself if it is not a delta update. It changes neither,
// and the result shares data with both. Skipped segments have no parts: they are too far from the
// end for that.
func Merge(before, update *Media) (*Media, error) {
	if update.Skip == nil {
		return update, nil
	}
	if before == nil || before.Skip != nil || update.MediaSequence < before.MediaSequence || update.First() > before.Next() ||
		update.First() < update.MediaSequence {
		return nil, ErrUnmergeable
	}
	m := *update
	m.Skip, m.Version = nil, before.Version
	from, to := update.MediaSequence-before.MediaSequence, update.First()-before.MediaSequence
	m.Segments = slices.Grow(slices.Clone(before.Segments[from:to]), len(update.Segments))
	for i := range m.Segments {
		m.Segments[i].Parts = nil
	}
	// A discontinuity that leaves the list counts in the sequence number from then on, although the
	// segment after it is still listed.
	if from > 0 && to > from {
		sequence := before.DiscontinuitySequence
		for i := range before.Segments[:from+1] {
			if before.Segments[i].Discontinuity {
				sequence++
			}
		}
		m.Segments[0].Discontinuity = m.Segments[0].Discontinuity && sequence > update.DiscontinuitySequence
	}
	holds := applying(before.Segments[:to])
	for _, s := range update.Segments {
		m.Segments = append(m.Segments, holds.fillIn(s))
	}
	if update.Partial != nil {
		p := holds.fillIn(*update.Partial)
		m.Partial = &p
	}
	if update.Skip.Removed != nil {
		m.DateRanges = mergeRanges(before.DateRanges, update)
	}
	return &m, nil
}

// fillIn adds to the next segment what the skipped tags say about it.
func (s *skipped) fillIn(seg Segment) Segment {
	switch {
	case seg.Map == nil:
		seg.Map = s.section
	case seg.Map.Key.isUnsaid():
		own := *seg.Map
		own.Key = s.key
		seg.Map = &own
	}
	if seg.Key.isUnsaid() {
		seg.Key = s.key
	}
	if seg.Bitrate == 0 {
		seg.Bitrate = s.bitrate
	}
	s.section, s.bitrate = seg.Map, seg.Bitrate
	return seg
}

func (k *Key) isUnsaid() bool { return k != nil && k.Method == "" }

// mergeRanges returns the earlier date ranges without the removed ones, and with those in update.
func mergeRanges(before []DateRange, update *Media) []DateRange {
	ranges := slices.DeleteFunc(slices.Clone(before), func(r DateRange) bool { return slices.Contains(update.Skip.Removed, r.ID) })
	for _, r := range update.DateRanges {
		i := slices.IndexFunc(ranges, func(o DateRange) bool { return o.ID == r.ID })
		if i < 0 {
			ranges = append(ranges, r)
		} else {
			ranges[i] = r
		}
	}
	return ranges
}
