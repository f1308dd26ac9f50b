package dash

import (
	"slices"
	"time"
)

// A Segment is a media segment of a timeline.
type Segment struct {
	URL             string // relative to the MPD
	Number          uint64
	Start, Duration time.Duration // Start counts from that of the period
	Range           string        // of the URL's bytes, as in 0-99; "": all
}

// InitURL returns the URL of the init segment, relative to the MPD; "": the template names none.
func (r *Representation) InitURL() string {
	if t, ok := r.Template(r.Init, r.fromBase); ok && len(t.Literals) == 1 {
		return t.Literals[0]
	}
	return ""
}

// MediaTemplate returns the template of the segments. Resolve gets a URL that is relative to the MPD.
func (r *Representation) MediaTemplate(resolve func(url string) string) (Template, bool) {
	t, ok := r.Template(r.Media, func(url string) string { return resolve(r.fromBase(url)) })
	return t, ok && len(t.Fields) > 0
}

func (r *Representation) fromBase(url string) string { return join(r.Base, url) }

// Files returns the URLs of the media of a representation without a template, relative to the MPD.
func (r *Representation) Files(yield func(url string) bool) {
	if r.Media != "" || r.Base != "" && !yield(r.Base) || r.list == nil {
		return
	}
	for _, e := range r.list.children {
		if url := e.attr("media"); url != "" && !yield(r.fromBase(url)) {
			return
		}
	}
}

// Segments returns the last segments of the timeline, at most n, and how many come before them. A run that is repeated
// until the end of its period counts as one segment.
func (r *Representation) Segments(n int) (last []Segment, before uint64) {
	t, ok := r.MediaTemplate(func(url string) string { return url })
	if !ok {
		return nil, 0
	}
	runs := r.runs()
	if len(runs) > 0 {
		runs[len(runs)-1].count = max(runs[len(runs)-1].count, 1)
	}
	return r.lastOf(runs, n, t.fill)
}

// maxRun bounds the segments of a run. Some sources count theirs from 1970.
const maxRun = 1 << 36

// runs returns the timeline with all starts and counts. Only the last count may be 0.
func (r *Representation) runs() []run {
	runs := slices.Clone(r.timeline)
	var end uint64
	for i := range runs {
		s := &runs[i]
		if !s.timed {
			s.start = end
		}
		if s.count == 0 && i+1 < len(runs) {
			s.count = max(1, s.startedBefore(runs[i+1].start))
		}
		s.count = min(s.count, maxRun)
		end = s.start + s.count*s.duration
	}
	return runs
}

// startedBefore returns how many segments would start before a time if the run had no end.
func (s run) startedBefore(at uint64) uint64 {
	if at <= s.start || s.duration == 0 {
		return 0
	}
	return (at - s.start + s.duration - 1) / s.duration
}

// lastOf returns the last segments of some runs, at most n, and how many come before them. It stops when their URLs
// are longer than an MPD may be, since a few bytes of a template stand for any number.
func (r *Representation) lastOf(runs []run, n int, url func(number, time uint64) string) (last []Segment, before uint64) {
	for _, s := range runs {
		before += s.count
	}
	size := 0
	for _, s := range slices.Backward(runs) {
		for ; s.count > 0 && len(last) < n && size < MaxBytes; s.count-- {
			before--
			number, at := r.startNumber+before, s.start+(s.count-1)*s.duration
			start := ticks(at-min(at, r.offset), r.timescale) - ticks(r.offset-min(at, r.offset), r.timescale)
			last = append(last, Segment{URL: url(number, at), Number: number, Start: start, Duration: ticks(s.duration, r.timescale)})
			size += len(last[len(last)-1].URL)
		}
	}
	slices.Reverse(last)
	return last, before
}
