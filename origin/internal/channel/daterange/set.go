// Package daterange keeps the date ranges (EXT-X-DATERANGE) of a channel.
//
// They come from an encoder's playlists and from the operator, and belong to the channel: all its
// renditions list the same ("date ranges with the same ID must have the same attributes" in all of
// them, HLSbis 6.2.4). What was said of an ID is only ever added to; a range is listed as long as any
// of its dates maps to a segment that is listed; and no ID is used again after that (6.2.1).
//
// A rendition lists a range together with the segment that it starts in, so that no playlist changes
// for a range alone. An encoder's dates are corrected by the difference found at the last published
// segment. Its ad breaks become ranges when their segments are published (see [Breaks]).
//
// Date ranges belong to the channel, and no playlist changes for a range alone.
package daterange

import (
	"errors"
	"net/http"
	"reflect"
	"slices"
	"time"

	"weir/origin/internal/response"
	"weir/playlist"
)

// Bounds of a channel's date ranges.
const (
	maxRanges = 256      // listed at once
	maxBytes  = 64 << 10 // of all of them together: each stands in every playlist
	maxPushed = 512      // of one pushed playlist that are looked at: the last ones
)

// slack is how much encoders are off when they date their segments.
const slack = 150 * time.Millisecond

// Why a date range is not listed.
var (
	ErrAltered = errors.New("a published date range is never changed")
	ErrSpent   = errors.New("the ID of a date range is never used again")
	ErrOver    = errors.New("no segment that is listed is of its time")
	ErrFull    = errors.New("there are too many date ranges")
)

// The reasons of errors, which are metric labels.
const (
	ReasonBad     = "bad_date_range"
	ReasonAltered = "date_range_altered"
	ReasonSpent   = "date_range_spent"
	ReasonOver    = "date_range_over"
	ReasonFull    = "too_many_date_ranges"
)

// Reasons are all of them.
var Reasons = [...]string{ReasonBad, ReasonAltered, ReasonOver, ReasonSpent, ReasonFull}

// Listed is what the playlists of a channel list: zero times where they list nothing.
type Listed struct {
	First  time.Time // when the playlist that lists most begins
	Latest time.Time // and the one that lists least
}

// A Set is the date ranges of a channel, whose lock guards it.
type Set struct {
	channel string // for errors
	list    []Range
	spent   spentIDs
}

// NewSet returns the empty set of a channel.
func NewSet(channel string) *Set { return &Set{channel: channel} }

// A State is what is on disk of a Set, as JSON.
type State struct {
	List  []RangeState `json:"list,omitempty"`
	Spent []uint64     `json:"spent,omitempty"` // hashes of IDs
	Next  int          `json:"next,omitempty"`
}

// A RangeState is a date range of a [State].
type RangeState struct {
	Range  playlist.DateRange `json:"range"`
	Shift  time.Duration      `json:"shift,omitempty"`
	Pushed bool               `json:"pushed,omitempty"`
	Told   time.Time          `json:"told,omitzero"`
	Left   bool               `json:"left,omitempty"`
}

// State returns what is to be on disk.
func (s *Set) State() State {
	x := State{Spent: slices.Clone(s.spent.hashes), Next: s.spent.next}
	for i := range s.list {
		d := &s.list[i]
		x.List = append(x.List, RangeState{d.DateRange, d.shift, d.pushed, d.told, d.left})
	}
	return x
}

// Restore brings back what was on disk.
func (s *Set) Restore(x State) {
	s.list = make([]Range, 0, len(x.List))
	for _, k := range x.List {
		if k.Range.Check() == nil && len(s.list) < maxRanges {
			s.list = append(s.list, Range{DateRange: k.Range, shift: k.Shift, pushed: k.Pushed, told: k.Told, left: k.Left, since: time.Now()})
		}
	}
	for i := range s.list {
		s.list[i].ends = s.list[i].end(s.list)
	}
	s.spent.restore(x.Spent, x.Next)
}

// List returns the ranges in the order they came. It is never changed: playlists share it.
func (s *Set) List() []Range { return s.list }

// Add adds a range of the operator, or to the one of its ID the attributes that it lacks; START-DATE may be
// left out then. It returns all that is known of the ID. created: there was none. changed: playlists are
// to list it.
func (s *Set) Add(d playlist.DateRange, in Listed, now time.Time) (all playlist.DateRange, created, changed bool, err error) {
	next := slices.Clone(s.list)
	if changed, created, err = s.put(&next, Range{DateRange: d}, in, now); err != nil {
		return all, false, false, err
	}
	if changed {
		s.replace(next)
	}
	return next[indexOf(next, d.ID)].DateRange, created, changed, nil
}

// Push takes in the date ranges of an encoder's playlist, whose dates are off from the channel's by shift. An
// encoder that does not list a range again within patience is done with it. ignored says what is not listed.
func (s *Set) Push(list []playlist.DateRange, shift, patience time.Duration, in Listed, now time.Time) (changed bool, ignored []error) {
	if len(s.list) == 0 && len(list) == 0 {
		return false, nil
	}
	next := slices.Clone(s.list)
	for _, d := range list[max(0, len(list)-maxPushed):] {
		if s.spent.has(d.ID) {
			continue // its playlist is longer than ours
		}
		changes, _, err := s.put(&next, Range{DateRange: d, pushed: true, shift: shift}, in, now)
		changed = changed || changes
		if err != nil && !Harmless(err) {
			ignored = append(ignored, err)
		}
	}
	// What an encoder lists no more, and never stated the end of, is over for it: else each
	// would stay for ever.
	for i := range next {
		if d := &next[i]; d.pushed && !d.left && d.ends.IsZero() && now.Sub(d.told) > patience {
			d.left = true // each playlist drops it when its window moves on
		}
	}
	if changed {
		s.replace(next)
	} else {
		s.list = next // no playlist changes by it
	}
	return changed, ignored
}

// Harmless reports whether an error only says that a range came late.
func Harmless(err error) bool { return errors.Is(err, ErrOver) || errors.Is(err, ErrSpent) }

// replace replaces the list, of which ends of ranges may depend on others.
func (s *Set) replace(next []Range) {
	for i := range next {
		d, e := &next[i], next[i].end(next)
		if !d.EndOnNext || d.ends.IsZero() || !e.IsZero() && e.Before(d.ends) { // another came between
			d.ends = e
		}
	}
	s.list = next
}

// Expire removes the ranges that no playlist lists any more. Their IDs are spent. It reports whether there were any.
func (s *Set) Expire(in Listed) bool {
	if in.First.IsZero() || !slices.ContainsFunc(s.list, func(d Range) bool { return d.before(in.First) }) {
		return false
	}
	keep := make([]Range, 0, len(s.list))
	for _, d := range s.list {
		if d.before(in.First) {
			s.spent.add(d.ID)
		} else {
			keep = append(keep, d)
		}
	}
	s.list = keep
	return true
}

// put puts d into list, or what it adds to the one of its ID. changed: playlists are to say so.
func (s *Set) put(list *[]Range, d Range, in Listed, now time.Time) (changed, created bool, err error) {
	if d.pushed {
		d.told = now
	}
	i := indexOf(*list, d.ID)
	if i < 0 {
		if err := s.mayAdd(*list, &d, in); err != nil {
			return false, false, err
		}
		d.since = now
		*list = append(*list, d)
		return true, true, nil
	}
	was := &(*list)[i]
	if was.left && was.before(in.Latest) {
		return false, false, s.errSpent(d.ID) // some rendition has dropped it
	}
	if d.pushed {
		d.shift = was.shift
	}
	d.shiftDates()
	is := was.DateRange
	if altered := is.Merge(&d.DateRange); altered != "" {
		return false, false, response.Errorf(http.StatusConflict, ReasonAltered, "channel %s: date range %s: %s: %w (choose another ID)", s.channel, response.Quote(d.ID), altered, ErrAltered)
	}
	if err := is.Check(); err != nil {
		return false, false, s.errBad(d.ID, err)
	}
	if size(*list)+sizeOf(&is)-sizeOf(&was.DateRange) > maxBytes {
		return false, false, s.errFull(*list)
	}
	changed = !reflect.DeepEqual(is, was.DateRange)
	was.DateRange = is
	if changed {
		was.since = now
	}
	if d.pushed {
		was.told = now
	}
	changed, was.left = changed || was.left, false
	return changed, false, nil
}

// mayAdd returns why d cannot be listed; its dates are brought to the channel's.
func (s *Set) mayAdd(list []Range, d *Range, in Listed) error {
	if d.shift.Abs() <= slack {
		d.shift = 0
	}
	d.shiftDates()
	if err := d.Check(); err != nil {
		return s.errBad(d.ID, err)
	}
	if s.spent.has(d.ID) {
		return s.errSpent(d.ID)
	}
	d.ends = d.end(list)
	if !in.First.IsZero() && d.before(in.First) {
		return response.Errorf(http.StatusConflict, ReasonOver, "channel %s: date range %s: %w: the first begins at %s", s.channel, response.Quote(d.ID), ErrOver, in.First.UTC().Format(time.RFC3339))
	}
	if len(list) >= maxRanges || size(list)+sizeOf(&d.DateRange) > maxBytes {
		return s.errFull(list)
	}
	return nil
}

func (s *Set) errBad(id string, err error) error {
	return response.Errorf(http.StatusBadRequest, ReasonBad, "channel %s: date range %s: %w", s.channel, response.Quote(id), err)
}

func (s *Set) errSpent(id string) error {
	return response.Errorf(http.StatusConflict, ReasonSpent, "channel %s: date range %s: %w (choose another)", s.channel, response.Quote(id), ErrSpent)
}

func (s *Set) errFull(list []Range) error {
	open := 0
	for i := range list {
		if list[i].ends.IsZero() {
			open++
		}
	}
	return response.Errorf(http.StatusConflict, ReasonFull,
		"channel %s: %w: at most %d, and %d bytes, are listed at once; %d of them have no end and stay until they get one (add DURATION or END-DATE)",
		s.channel, ErrFull, maxRanges, maxBytes, open)
}
