package hlsinput

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"weir/playlist"
)

const (
	ownBreak     = "weir.ad-break" // the class by which another weir marks a break that has no SCTE 35 message
	interstitial = "com.apple.hls.interstitial"

	// rounding is how far a date range may be from the start of the segment that it means.
	rounding = 100 * time.Millisecond
)

var (
	errUndated      = errors.New("its ad breaks are date ranges, and its segments have no valid EXT-X-PROGRAM-DATE-TIME")
	errInterstitial = errors.New("its interstitials (EXT-X-DATERANGE) are not passed on")
)

// breaks is what the variant's playlist has said of ad breaks so far. It is a value, so a follower can drop what it has
// read for a segment that fails. Times count from where the playlist was joined.
type breaks struct {
	next uint64         // the first segment whose tags were not read
	done map[bound]bool // of the listed date ranges; it is replaced, and never changed

	ended    bool // an end was passed on; the first may be that of a break which an earlier Read has started
	on       bool
	began    time.Duration
	planned  time.Duration // 0: not known
	repeated bool          // each segment of the break has a tag
}

// A bound is the start or the end of a date range.
type bound struct {
	id   string
	kind playlist.CueKind
}

// A mark is a cue with its time. One with the zero cue is a segment without a tag about a break.
type mark struct {
	playlist.Cue
	at time.Duration
}

// read returns the starts, ends and signals up to the end of a segment, which starts at offset. Of the segments before
// it that were not passed on, it returns only how they have left things.
func (b *breaks) read(m *playlist.Media, number uint64, offset time.Duration) (cues []playlist.Cue) {
	g := &m.Segments[number-m.First()]
	marks := slices.Concat(b.readRanges(m.DateRanges, g, offset), b.readTags(m, number, offset))
	slices.SortStableFunc(marks, func(x, y mark) int { return cmp.Compare(x.at, y.at) })
	target := max(g.Duration, time.Duration(m.TargetDuration)*time.Second)
	take := func(x mark) {
		x, isNews := b.follow(x, g.Duration, target)
		x.Late = offset - x.at
		switch {
		case !isNews && x.Kind == playlist.CueOut && len(cues) > 0 && cues[len(cues)-1].Kind == playlist.CueOut:
			start := &cues[len(cues)-1]
			start.Duration = b.planned
			start.Splice = cmp.Or(start.Splice, x.Splice)
		case !isNews:
		case x.Kind == playlist.CueOther && (x.Late > g.Duration || slices.Contains(cues, x.Cue)):
		case x.Kind == playlist.CueIn && x.Late >= 0:
			cues = slices.DeleteFunc(cues, func(c playlist.Cue) bool { return c.Kind != playlist.CueOther })
			cues = append(cues, x.Cue)
		case x.Kind == playlist.CueOut && x.Late >= 0:
			cues = slices.DeleteFunc(cues, func(c playlist.Cue) bool { return c.Kind == playlist.CueOut })
			cues = append(cues, x.Cue)
		default:
			cues = append(cues, x.Cue)
		}
	}
	for _, x := range marks {
		end := b.began + b.planned
		if x.Kind == playlist.CueOut && b.on && !b.repeated && b.planned > 0 && end+rounding < x.at { // its end was not stated
			take(mark{playlist.Cue{Kind: playlist.CueIn}, end})
		}
		take(x)
	}
	return cues
}

// readTags returns the marks of the segments up to one that were not read yet.
func (b *breaks) readTags(m *playlist.Media, number uint64, offset time.Duration) (marks []mark) {
	from := min(max(b.next, m.First()), number)
	b.next = number + 1
	segments := m.Segments[from-m.First() : b.next-m.First()]
	at := offset - length(segments[:len(segments)-1])
	for i := range segments {
		cues := playlist.ReadCues(segments[i].Marks)
		isAboutBreak := slices.ContainsFunc(cues, func(c playlist.Cue) bool { return c.Kind != playlist.CueOther })
		if !isAboutBreak {
			marks = append(marks, mark{at: at})
		}
		for _, c := range cues {
			marks = append(marks, mark{c, at - c.Late})
		}
		at += segments[i].Duration
	}
	return marks
}

// readRanges returns the marks of date ranges that are new, and before the end of a segment.
func (b *breaks) readRanges(ranges []playlist.DateRange, g *playlist.Segment, offset time.Duration) (marks []mark) {
	if len(ranges) == 0 || g.ProgramDateTime.IsZero() {
		return nil
	}
	done := map[bound]bool{}
	for i := range ranges {
		for _, x := range marksOf(&ranges[i]) {
			within := ranges[i].Start.Add(x.at).Sub(g.ProgramDateTime)
			if within.Abs() <= rounding {
				within = 0
			} else if within >= g.Duration-rounding {
				continue
			}
			key := bound{ranges[i].ID, x.Kind}
			done[key] = true
			if !b.done[key] {
				marks = append(marks, mark{x.Cue, offset + max(within, -24*time.Hour)})
			}
		}
	}
	b.done = done
	return marks
}

// marksOf returns what a date range says of ad breaks, with times from its start (HLSbis 4.4.5.1.1).
func marksOf(d *playlist.DateRange) (marks []mark) {
	var lasts time.Duration
	if d.Duration != nil {
		lasts = *d.Duration
	} else if !d.End.IsZero() {
		lasts = d.End.Sub(d.Start)
	}
	if d.SCTE35Cmd != "" {
		marks = append(marks, mark{Cue: playlist.Cue{Splice: d.SCTE35Cmd}})
	}
	starts := d.SCTE35Out != "" || d.Class == ownBreak && d.SCTE35Cmd == ""
	if starts {
		marks = append(marks, mark{Cue: playlist.Cue{Kind: playlist.CueOut, Duration: *cmp.Or(d.Planned, &lasts), Splice: d.SCTE35Out}})
	}
	if starts && lasts > 0 || !starts && d.SCTE35In != "" {
		marks = append(marks, mark{playlist.Cue{Kind: playlist.CueIn, Splice: d.SCTE35In}, lasts})
	}
	return marks
}

// follow returns the start, end or signal that a mark amounts to, if any. As for a pushed playlist, a break ends with
// its tag; else with the first segment without a tag, if each had one; else as planned.
func (b *breaks) follow(x mark, segment, target time.Duration) (_ mark, isNews bool) {
	lasted := x.at - b.began
	end := playlist.Cue{Kind: playlist.CueIn}
	switch {
	case x.Kind == playlist.CueCont && b.on:
		b.repeated = true
		return x, false
	case x.Kind == playlist.CueOut && b.on && lasted < segment-rounding: // a date range and a tag mark one break
		b.planned = cmp.Or(b.planned, x.Duration)
		return x, false
	case x.Kind == playlist.CueOut, x.Kind == playlist.CueCont:
		b.on = true
		b.began = x.at - x.Elapsed
		b.planned = x.Duration
		b.repeated = x.Kind == playlist.CueCont
		return mark{playlist.Cue{Kind: playlist.CueOut, Duration: x.Duration, Splice: x.Splice}, b.began}, true
	case x.Kind == playlist.CueOther && x.Splice != "":
		return x, true
	case b.on && lasted <= rounding: // the end of the break before
		return x, false
	case x.Kind == playlist.CueIn:
		if b.ended && !b.on {
			return x, false
		}
	case b.on && b.repeated:
		x.Cue = end
	case b.on && b.planned > 0 && lasted >= b.planned+target:
		x = mark{end, b.began + b.planned}
	default:
		return x, false
	}
	b.on, b.ended = false, true
	return x, true
}

// hasMarks reports whether a playlist says anything of ad breaks.
func hasMarks(m *playlist.Media) bool {
	return slices.ContainsFunc(m.Segments, func(g playlist.Segment) bool { return len(g.Marks) > 0 }) ||
		slices.ContainsFunc(m.DateRanges, func(d playlist.DateRange) bool { return len(marksOf(&d)) > 0 })
}

// lostMarks returns why date ranges that are about ads cannot be passed on with a segment, or nil.
func lostMarks(ranges []playlist.DateRange, g *playlist.Segment) error {
	for i := range ranges {
		switch {
		case ranges[i].Class == interstitial:
			return errInterstitial
		case g.ProgramDateTime.IsZero() && len(marksOf(&ranges[i])) > 0:
			return errUndated
		}
	}
	return nil
}
