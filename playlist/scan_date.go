package playlist

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"weir/internal/format/m3u8/syntax"
)

// dateRange reads EXT-X-DATERANGE. "Clients SHOULD ignore EXT-X-DATERANGE tags with illegal syntax"
// (HLSbis 4.4.5.1). Tags that contradict an earlier one with the same ID are ignored as well.
func (s *mediaScan) dateRange(value string) {
	list, err := syntax.ParseAttributes(value)
	if err != nil {
		return
	}
	d, ok := dateRangeOf(list)
	if !ok {
		return
	}
	if s.ranges == nil {
		s.ranges = make(map[string]int)
	}
	i, again := s.ranges[d.ID]
	if again {
		merged := s.media.DateRanges[i]
		if merged.Merge(&d) != "" || merged.Check() != nil {
			return
		}
		s.media.DateRanges[i] = merged
		return
	}
	if d.Check() != nil {
		return
	}
	s.ranges[d.ID] = len(s.media.DateRanges)
	s.media.DateRanges = append(s.media.DateRanges, d)
}

// parseDate accepts the forms of ISO 8601 that packagers write: FFmpeg's "+0000" has no colon, and
// a missing time zone means UTC. The date is truncated to milliseconds.
func parseDate(value string) (time.Time, bool) {
	for _, layout := range []string{
		"2006-01-02T15:04:05Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07", "2006-01-02T15:04:05",
	} {
		if t, err := time.Parse(layout, value); err == nil {
			return t.UTC().Truncate(time.Millisecond), isDate(t)
		}
	}
	return time.Time{}, false
}

// dateRangeOf returns what the attributes say, false if one of them is not of its type.
func dateRangeOf(l syntax.Attributes) (d DateRange, ok bool) {
	ok = true
	quoted := func(a syntax.Attribute) string { ok = ok && a.Quoted; return a.Value }
	bare := func(a syntax.Attribute) string { ok = ok && !a.Quoted; return a.Value }
	for _, a := range l {
		switch a.Name {
		case "ID":
			d.ID = quoted(a)
		case "CLASS":
			d.Class = quoted(a)
		case "CUE":
			d.Cue = quoted(a)
		case "START-DATE", "END-DATE":
			t, good := parseDate(quoted(a))
			ok = ok && good
			if a.Name == "START-DATE" {
				d.Start = t
			} else {
				d.End = t
			}
		case "DURATION", "PLANNED-DURATION":
			f, err := strconv.ParseFloat(bare(a), 64)
			if err != nil || !syntax.IsDecimal(a.Value) || f > maxDateRange.Seconds() {
				return d, false
			}
			length := time.Duration(math.Round(f*1e6)) * time.Microsecond
			if a.Name == "DURATION" {
				d.Duration = &length
			} else {
				d.Planned = &length
			}
		case "END-ON-NEXT":
			d.EndOnNext = bare(a) == "YES" // "MUST be YES"
			ok = ok && d.EndOnNext
		case "SCTE35-CMD":
			d.SCTE35Cmd = bare(a)
		case "SCTE35-OUT":
			d.SCTE35Out = bare(a)
		case "SCTE35-IN":
			d.SCTE35In = bare(a)
		default:
			if !strings.HasPrefix(a.Name, "X-") {
				continue
			}
			if a.Quoted {
				a.Value = `"` + a.Value + `"`
			}
			d.X = append(d.X, Attribute{a.Name, a.Value})
		}
	}
	slices.SortFunc(d.X, byName)
	return d, ok
}
