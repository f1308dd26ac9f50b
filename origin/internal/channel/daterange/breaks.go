package daterange

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/playlist"
)

// Date ranges of advertising breaks.
const (
	breakClass = "weir.ad-break"
	breakID    = "ad-" // and the time at which it begins
	signalID   = "scte35-"
	breakForm  = "20060102T150405.000Z"
	// maxBreak is after how long a break is over whose length and end are never stated.
	maxBreak = time.Hour
)

// Breaks turns the advertising breaks that an encoder marks by tags of its own (EXT-X-CUE-OUT and its like)
// into date ranges of a [Set], one for each break. All renditions have the marks, each with its segment, and
// the first one begins the range. What was said of a break is only added to: its length, once it is over.
//
// A break ends with EXT-X-CUE-IN; else with the first segment without a mark, if each had one; else as planned, and
// after an hour at most. It stays one break over restarts of encoder and origin.
type Breaks struct {
	set   *Set
	by    string // the rendition that marked it last; "": none since the origin started
	steps bool   // it marks the break with each segment
}

// NewBreaks returns the breaks of a channel.
func NewBreaks(s *Set) *Breaks { return &Breaks{set: s} }

// By returns the rendition that marked a break last; "": none did.
func (b *Breaks) By() string { return b.by }

// Marked is a segment that was published or lost, and the marks that stood before it.
type Marked struct {
	At    time.Time // when it begins
	Marks []string
}

// Marking is a call of [Breaks.Mark].
type Marking struct {
	Rendition string
	Speaks    bool // segments of the rendition without marks say that a break is over: the one that marked it is gone, or it is this one
	Target    time.Duration
	Listed    Listed
	Now       time.Time
}

// Mark takes in the segments that a rendition published. changed: playlists are to list other ranges. ignored says
// what is not listed.
func (b *Breaks) Mark(m Marking, list []Marked) (changed bool, ignored []error) {
	x := marking{Marking: m, b: b}
	for _, s := range list {
		cues := playlist.ReadCues(s.Marks)
		if !slices.ContainsFunc(cues, func(c playlist.Cue) bool { return c.Kind != playlist.CueOther }) {
			x.unmarked(s.At)
		}
		for i := range cues {
			another := slices.ContainsFunc(cues[i+1:], func(c playlist.Cue) bool { return c.Kind == playlist.CueOut })
			x.cue(s.At.Add(-cues[i].Late), &cues[i], another)
		}
	}
	return x.changed, x.ignored
}

// A marking is a [Marking] under way.
type marking struct {
	Marking
	b       *Breaks
	changed bool
	ignored []error
}

// cue takes in one mark of a splice at that date. another: a later mark of its segment begins a break.
func (x *marking) cue(at time.Time, cue *playlist.Cue, another bool) {
	on := x.breakAt(at)
	switch cue.Kind {
	case playlist.CueOut:
		if on != nil && on.Start.Sub(at).Abs() > x.near() {
			if on.Duration == nil { // its end was not stated
				x.end(on, x.latestEnd(on, at), "")
			}
			on = nil
		}
		x.b.by, x.b.steps, x.Speaks = x.Rendition, false, true
		x.begin(on, at, cue)
	case playlist.CueCont:
		x.b.by, x.b.steps, x.Speaks = x.Rendition, true, true
		began := at.Add(-cue.Elapsed)
		if was := x.breakAt(began); cue.Elapsed > 0 && was != nil && was.Start.Sub(began).Abs() <= x.near() {
			on = was // another rendition may have ended it, if this is its last segment and short
		}
		x.begin(on, began, cue)
	case playlist.CueIn:
		if on != nil && on.Duration == nil && (on.Start.Before(at.Add(-x.near())) || on.Start.Before(at) && !another) {
			x.end(on, at, cue.Splice)
		}
	default:
		x.signal(at, cue.Splice)
	}
}

// signal lists a message that is not about a break, once for all renditions. Such messages can come every few seconds,
// and leave half of the set to breaks.
func (x *marking) signal(at time.Time, message string) {
	set := x.b.set
	if slices.ContainsFunc(set.list, func(d Range) bool { return d.SCTE35Cmd == message && d.Start.Sub(at).Abs() <= x.near() }) {
		return
	}
	if len(set.list) >= maxRanges/2 || size(set.list) >= maxBytes/2 {
		x.ignored = append(x.ignored, set.errFull(set.list))
		return
	}
	stem := signalID + at.UTC().Format(breakForm)
	id := stem
	for n := 2; indexOf(set.list, id) >= 0; n++ {
		id = stem + "-" + strconv.Itoa(n)
	}
	x.put(playlist.DateRange{ID: id, Class: breakClass, Start: at, Duration: new(time.Duration), SCTE35Cmd: message})
}

// unmarked takes in a segment without marks of a break: it says that a break is over whose encoder marks it no more.
func (x *marking) unmarked(at time.Time) {
	if !x.Speaks || len(x.b.set.list) == 0 {
		return
	}
	on := x.breakAt(at)
	if on == nil || on.Duration != nil || !on.Start.Before(at.Add(-x.near())) {
		return
	}
	lasts := at.Sub(on.Start)
	switch {
	case x.b.steps:
		x.end(on, at, "")
	case on.Planned != nil && lasts >= *on.Planned+x.Target: // its encoder tells no end
		x.end(on, x.latestEnd(on, at), "")
	case lasts >= maxBreak:
		x.end(on, at, "")
	}
}

// near is by how much renditions may differ about when a break begins.
func (x *marking) near() time.Duration { return x.Target / 2 }

// breakAt returns the break that a date is in, or the last before it that has no end yet.
func (x *marking) breakAt(at time.Time) *playlist.DateRange {
	for i := len(x.b.set.list) - 1; i >= 0; i-- {
		d := &x.b.set.list[i].DateRange
		if d.Class != breakClass || !strings.HasPrefix(d.ID, breakID) || d.Start.After(at.Add(x.near())) {
			continue
		}
		if d.Duration == nil || at.Before(d.Start.Add(max(*d.Duration, 0)).Add(-x.near())) || d.Start.Sub(at).Abs() <= x.near() {
			own := *d
			return &own
		}
	}
	return nil
}

// begin lists a break, or adds to on what was not known of it.
func (x *marking) begin(on *playlist.DateRange, at time.Time, cue *playlist.Cue) {
	d := playlist.DateRange{ID: breakID + at.UTC().Format(breakForm), Class: breakClass, Start: at, SCTE35Out: cue.Splice}
	if cue.Duration > 0 {
		d.Planned = &cue.Duration
	}
	if on != nil {
		if on.Planned != nil || on.Duration != nil {
			d.Planned = nil
		}
		if on.SCTE35Out != "" || on.Duration != nil {
			d.SCTE35Out = ""
		}
		if d.Planned == nil && d.SCTE35Out == "" {
			return // another rendition had the mark before
		}
		d.ID, d.Start = on.ID, on.Start
	}
	x.put(d)
}

// latestEnd returns when a break ended that was over at at: as planned, unless it was marked as going on.
func (x *marking) latestEnd(on *playlist.DateRange, at time.Time) time.Time {
	if on.Planned != nil && !x.b.steps && on.Start.Add(*on.Planned).Before(at) {
		return on.Start.Add(*on.Planned)
	}
	return at
}

// end says how long a break was.
func (x *marking) end(on *playlist.DateRange, at time.Time, splice string) {
	lasted := max(0, at.Sub(on.Start)).Truncate(time.Millisecond)
	x.b.steps = false
	x.put(playlist.DateRange{ID: on.ID, Start: on.Start, Duration: &lasted, SCTE35In: splice})
}

func (x *marking) put(d playlist.DateRange) {
	_, _, changed, err := x.b.set.Add(d, x.Listed, x.Now)
	x.changed = x.changed || changed
	if err != nil && !Harmless(err) {
		x.ignored = append(x.ignored, err)
	}
}

// Turns reports whether a break begins or ends where these marks stand.
func Turns(marks []string) bool {
	return slices.ContainsFunc(playlist.ReadCues(marks), func(c playlist.Cue) bool { return c.Kind != playlist.CueCont })
}

// GoingOn returns the marks of the second piece of a segment that these stood before: only an encoder that
// marks a break with each segment is taken at its word when it falls silent.
func GoingOn(marks []string) []string {
	cues := playlist.ReadCues(marks)
	if n := len(cues); n > 0 && cues[n-1].Kind == playlist.CueCont {
		return []string{"#EXT-X-CUE-OUT-CONT"}
	}
	return nil
}

// Adopt returns the ranges of an encoder as they are to be pushed to s, where their dates are off by shift. Each encoder
// dates and names an ad break by itself: one that s has from another encoder keeps its ID, and only gets its end.
func (s *Set) Adopt(list []Range, shift, target time.Duration) []playlist.DateRange {
	isBreak := func(d *Range) bool { return d.Class == breakClass && strings.HasPrefix(d.ID, breakID) }
	out := Plain(list)
	for i := range list {
		d, start := &list[i], list[i].Start.Add(shift)
		if !isBreak(d) || indexOf(s.list, d.ID) >= 0 {
			continue
		}
		for k := range s.list {
			known := &s.list[k]
			if !isBreak(known) || indexOf(list, known.ID) >= 0 || start.Sub(known.Start).Abs() > 3*target ||
				known.Duration != nil && !start.Before(known.Start.Add(*known.Duration)) {
				continue
			}
			out[i] = playlist.DateRange{ID: known.ID}
			if known.Duration == nil && d.Duration != nil {
				out[i].Duration, out[i].SCTE35In = new(max(0, start.Add(*d.Duration).Sub(known.Start)).Truncate(time.Millisecond)), d.SCTE35In
			}
		}
	}
	return out
}
