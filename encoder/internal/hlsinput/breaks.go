package hlsinput

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"weir/internal/media/adbreak"
	"weir/playlist"
)

const (
	interstitial = "com.apple.hls.interstitial"

	// rounding is how far a date range may be from the start of the segment that it means.
	rounding = 100 * time.Millisecond
)

var (
	errUndated      = errors.New("its ad breaks are date ranges, and its segments have no valid EXT-X-PROGRAM-DATE-TIME")
	errInterstitial = errors.New("its interstitials (EXT-X-DATERANGE) are not passed on")
)

// joined stands for the date at which the playlist was joined, since it may have no dates of its own.
var joined = time.Unix(0, 0)

// breaks is what the variant's playlist has said of ad breaks so far. It is a value, so a follower can drop what it has
// read for a segment that fails. Times count from where the playlist was joined.
type breaks struct {
	next uint64         // the first segment whose tags were not read
	done map[bound]bool // of the listed date ranges; it is replaced, and never changed

	last  playlist.DateRange // see ledger
	state adbreak.State
}

// A bound is the start or the end of a date range.
type bound struct {
	id   string
	kind playlist.CueKind
}

// A timedCue is a cue with its time. One with the zero cue is a segment without a tag about a break.
type timedCue struct {
	playlist.Cue
	at time.Duration
}

// read returns the starts, ends and signals up to the end of a segment, which starts at offset.
func (b *breaks) read(m *playlist.Media, number uint64, offset time.Duration) []playlist.Cue {
	g := &m.Segments[number-m.First()]
	marks := slices.Concat(b.readRanges(m.DateRanges, g, offset), b.readTags(m, number, offset))
	slices.SortStableFunc(marks, func(x, y timedCue) int { return cmp.Compare(x.at, y.at) })
	target := max(g.Duration, time.Duration(m.TargetDuration)*time.Second)
	l := &ledger{last: b.last, start: joined.Add(offset), length: g.Duration}
	rules := adbreak.Rules{Ledger: l, State: &b.state, Near: rounding, Target: target}
	lastStart := -1
	for i, x := range marks {
		if x.Kind == playlist.CueOut {
			lastStart = i
		}
	}
	for i, x := range marks {
		at := joined.Add(x.at)
		rules.Longest = max(adbreak.UsualLongest, l.planned()+target) // a date range may last for hours
		switch {
		case x.Kind == playlist.CueOther && x.Splice == "":
			rules.Unmarked(at)
		case x.Kind == playlist.CueIn && l.isEmpty(): // an earlier Read may have started the break
			l.End(&playlist.DateRange{Start: at}, at, x.Splice)
		case x.Kind == playlist.CueOut && l.isOn() && at.Sub(l.last.Start) < g.Duration-rounding: // a date range and a tag mark one break
			rules.Cue(l.last.Start, &x.Cue, false)
		default:
			rules.Cue(at, &x.Cue, i < lastStart)
		}
	}
	b.last = l.last
	return l.cues
}

// readTags returns the timed cues of the segments up to one that were not read yet.
func (b *breaks) readTags(m *playlist.Media, number uint64, offset time.Duration) (marks []timedCue) {
	from := min(max(b.next, m.First()), number)
	b.next = number + 1
	segments := m.Segments[from-m.First() : b.next-m.First()]
	at := offset - length(segments[:len(segments)-1])
	for i := range segments {
		cues := playlist.ReadCues(segments[i].Marks)
		if !slices.ContainsFunc(cues, adbreak.IsAboutBreak) {
			marks = append(marks, timedCue{at: at})
		}
		for _, c := range cues {
			marks = append(marks, timedCue{c, at - c.Late})
		}
		at += segments[i].Duration
	}
	return marks
}

// readRanges returns the timed cues of date ranges that are new, and before the end of a segment.
func (b *breaks) readRanges(ranges []playlist.DateRange, g *playlist.Segment, offset time.Duration) (marks []timedCue) {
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
				marks = append(marks, timedCue{x.Cue, offset + max(within, -24*time.Hour)})
			}
		}
	}
	b.done = done
	return marks
}

// marksOf returns what a date range says of ad breaks, with times from its start (HLSbis 4.4.5.1.1).
func marksOf(d *playlist.DateRange) (marks []timedCue) {
	var lasts time.Duration
	if d.Duration != nil {
		lasts = *d.Duration
	} else if !d.End.IsZero() {
		lasts = d.End.Sub(d.Start)
	}
	if d.SCTE35Cmd != "" {
		marks = append(marks, timedCue{Cue: playlist.Cue{Splice: d.SCTE35Cmd}})
	}
	starts := d.SCTE35Out != "" || d.Class == adbreak.Class && d.SCTE35Cmd == ""
	if starts {
		marks = append(marks, timedCue{Cue: playlist.Cue{Kind: playlist.CueOut, Duration: *cmp.Or(d.Planned, &lasts), Splice: d.SCTE35Out}})
	}
	if starts && lasts > 0 || !starts && d.SCTE35In != "" {
		marks = append(marks, timedCue{playlist.Cue{Kind: playlist.CueIn, Splice: d.SCTE35In}, lasts})
	}
	return marks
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
