package dash

import (
	"cmp"
	"math"
	"strings"
	"time"
)

// Endless is the end of a period that has none yet, and the time at which all segments are complete.
const Endless = maxTime

// End returns when a period ends, after the start of the MPD (5.3.2.1).
func (m *MPD) End(period int) time.Duration {
	p, end := &m.Periods[period], cmp.Or(m.Length, Endless)
	if period+1 < len(m.Periods) && m.Periods[period+1].Start > p.Start {
		end = m.Periods[period+1].Start
	}
	if p.Duration > 0 {
		end = min(end, p.Start+p.Duration)
	}
	return end
}

// TimeSource returns the first UTCTiming that is the URL of a date, or the date itself (5.8.5.7).
func (m *MPD) TimeSource() (url string, at time.Time) {
	for _, e := range m.root.all("UTCTiming") {
		value, _, _ := strings.Cut(strings.TrimSpace(e.attr("value")), " ")
		switch scheme := e.attr("schemeIdUri"); {
		case strings.Contains(scheme, ":utc:direct:"):
			return "", date(value)
		case strings.Contains(scheme, ":utc:http-iso:"), strings.Contains(scheme, ":utc:http-xsdate:"):
			return value, time.Time{}
		}
	}
	return "", time.Time{}
}

// ParseDate reads what such a URL responds with. It returns the zero time for anything else.
func ParseDate(text []byte) time.Time { return date(strings.TrimSpace(string(text))) }

// Offset returns the media time at which the period starts.
func (r *Representation) Offset() time.Duration {
	all, _ := r.withList()
	return ticks(all.offset, all.timescale)
}

// HasSegments reports whether a template or a list names the segments, and not an index within one file.
func (r *Representation) HasSegments() bool {
	all, _ := r.withList()
	_, ok := r.MediaTemplate(func(url string) string { return url })
	return (ok || r.Media == "" && r.list != nil) && (all.duration > 0 || all.hasTimeline)
}

// GoesByClock reports whether only the time says which segment is the newest.
func (r *Representation) GoesByClock() bool {
	return r.Media != "" && (!r.hasTimeline || len(r.timeline) > 0 && r.timeline[len(r.timeline)-1].count == 0)
}

// InitSegment returns that of a template or a list. Its URL is "" if there is none.
func (r *Representation) InitSegment() Segment {
	if e := r.list.child("Initialization"); e != nil && r.Init == "" {
		return Segment{URL: r.fileOf(e.attr("sourceURL")), Range: e.attr("range")}
	}
	return Segment{URL: r.InitURL()}
}

func (r *Representation) fileOf(url string) string {
	if url == "" {
		return r.Base
	}
	return r.fromBase(url)
}

// withList returns the representation with the times of its SegmentList, and the elements of the segments.
func (r Representation) withList() (Representation, []*element) {
	if r.list == nil || r.Media != "" {
		return r, nil
	}
	r.timescale, r.duration = cmp.Or(r.list.number("timescale"), 1), r.list.number("duration")
	r.offset = r.list.number("presentationTimeOffset")
	if r.list.attr("startNumber") != "" {
		r.startNumber = r.list.number("startNumber")
	}
	if line := r.list.child("SegmentTimeline"); line != nil {
		r.timeline, r.hasTimeline = line.timeline, true
	}
	return r, r.list.all("SegmentURL")
}

// Complete returns the last segments, at most n, of those that start before the period's length and have ended by now
// (5.3.9.5.3). Both count from the start of the period.
func (r *Representation) Complete(length, now time.Duration, n int) []Segment {
	all, urls := r.withList()
	runs, most := all.runs(), uint64(maxRun)
	if !all.hasTimeline {
		runs = []run{{start: all.offset, duration: all.duration}}
	}
	t, isTemplate := r.MediaTemplate(func(url string) string { return url })
	url := t.fill
	switch {
	case !isTemplate:
		most = uint64(len(urls))
		url = func(number, _ uint64) string { return r.fileOf(urls[number-all.startNumber].attr("media")) }
		if !all.hasTimeline { // a list that slides says only by its first number where it is
			runs[0].start += (max(all.startNumber, 1) - 1) * all.duration
			length = Endless
		}
	case r.endNumber >= r.startNumber && r.endNumber > 0:
		most = r.endNumber - r.startNumber + 1
	}
	const rounding = time.Millisecond // of the length in the MPD's text
	end, reached := all.mediaTime(length-rounding, math.Ceil), all.mediaTime(now, math.Floor)
	for i := range runs {
		s := &runs[i]
		s.count = min(cmp.Or(s.count, most), most, s.startedBefore(end), max(s.startedBefore(reached+1), 1)-1)
		most -= s.count
	}
	last, before := all.lastOf(runs, n, url)
	if !isTemplate {
		for i, e := range urls[before:][:len(last)] {
			last[i].Range = e.attr("mediaRange")
		}
	}
	return last
}

// mediaTime returns a time after the start of the period in the representation's own.
func (r *Representation) mediaTime(d time.Duration, round func(float64) float64) uint64 {
	return r.offset + uint64(min(round(max(d, 0).Seconds()*float64(r.timescale)), 1<<62))
}
