package mpd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"sync"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/media"
	"weir/origin/internal/output/wvtt"
)

// A track is a listing that is cut into runs.
type track struct {
	*media.Listing
	kind     string            // cmaf.Video, cmaf.Audio or cmaf.Text
	variant  media.Variant     // the smallest that has it; zero: none does
	about    media.Alternative // zero: it is none
	segments []media.Segment   // all have dates, which are their media dates
	open     bool              // the last of them still grows
	runs     []*run
	events   []event
	bitRate  int64 // the peak of audio
}

// A run is a [media.Run] with those of its segments that are listed. Once it is measured, At is a presentation time, and
// the segments have presentation times too.
type run struct {
	media.Run
	segments []media.Segment
	format   *format // nil: they are gaps, WebVTT, or media that DASH cannot carry
}

// newTrack returns the track of a listing. The segments of a video are dated from Unix time 0, and lines keeps the date
// of each timeline that the first track has, so that the tracks do not drift apart.
func (in *input) newTrack(l *media.Listing, lines map[uint64]time.Time) *track {
	t := &track{Listing: l, segments: slices.AppendSeq(make([]media.Segment, 0, l.Segments.Len()), l.Segments.All())}
	for _, v := range in.Variants {
		if v.Track == l.Track && (t.variant.Track == "" || v.Bandwidth < t.variant.Bandwidth) {
			t.variant = v
		}
	}
	if i := slices.IndexFunc(in.Alternatives, func(a media.Alternative) bool { return a.Track == l.Track }); i >= 0 {
		t.about = in.Alternatives[i]
	}
	switch undated := isUndated(t.segments); {
	case t.about.Kind == media.Subtitles:
		t.kind = cmaf.Text
		if undated && t.segments[0].Init == nil {
			t.segments = slices.Collect(wvtt.Dated(l))
			break
		}
		fallthrough
	case undated:
		date, first := time.Unix(0, 0), t.segments[0].Timeline
		for i := 0; undated && i < len(t.segments); i++ {
			s := &t.segments[i]
			if i == 0 || s.Timeline != t.segments[i-1].Timeline {
				date = cmp.Or(lines[s.Timeline-first], date)
				lines[s.Timeline-first] = date
			}
			s.Date, s.Slew = date, 0
			date = s.End()
		}
	}
	if s, ok := openOf(l); ok {
		t.segments, t.open = append(t.segments, s), true
	}
	t.cut()
	t.takeMediaDates()
	return t
}

// takeMediaDates gives the segments, the runs and the events their media dates. A period ties media times to dates for
// good, so its dates can take no steps. The runs have to be cut already, since keys rotate by the true dates.
func (t *track) takeMediaDates() {
	t.events = eventsOf(t.Listing)
	for i := range t.events {
		e := &t.events[i]
		after := sort.Search(len(t.segments), func(i int) bool { return t.segments[i].Date.Sub(e.date) > time.Millisecond })
		e.date = e.date.Add(-t.segments[max(0, after-1)].Slew)
	}
	for i := range t.segments {
		s := &t.segments[i]
		s.Date, s.Slew = s.MediaDate(), 0
	}
	for _, r := range t.runs {
		r.Date, r.Slew = r.Date.Add(-r.Slew), 0
	}
}

// isUndated reports whether segments are those of a video, whose dates mean nothing if it has any.
func isUndated(list []media.Segment) bool {
	return slices.ContainsFunc(list, func(s media.Segment) bool { return s.Date.IsZero() || !s.Gap && s.Epoch == "" })
}

// rotation returns how often the keys of a live track rotate; 0: they do not. It has a new period even if a key stays in
// use, because the source knows of no key when it notes where runs begin.
func (t *track) rotation() time.Duration {
	if i := slices.IndexFunc(t.segments, func(s media.Segment) bool { return s.Protection != nil }); i >= 0 && t.Live != nil {
		return t.segments[i].Protection.Rotation
	}
	return 0
}

// cut makes the runs.
func (t *track) cut() {
	rotation, from := t.rotation(), 0
	starts := func(s, before *media.Segment) bool {
		if t.kind == cmaf.Text && s.Init == nil { // a gap has a twin without cues
			return s.Number != before.Number+1 || s.Epoch != "" && (s.Epoch != before.Epoch || s.Timeline != before.Timeline)
		}
		return s.StartsRun(before, rotation)
	}
	for i := 1; i <= len(t.segments); i++ {
		if i < len(t.segments) && !starts(&t.segments[i], &t.segments[i-1]) {
			continue
		}
		first := &t.segments[from]
		r := &run{Run: first.Run(), segments: t.segments[from:i]}
		if t.Runs != nil {
			if stated, ok := t.Runs.RunOf(first, rotation); ok && stated.Gap == first.Gap && (stated.Timed || first.Gap) {
				r.Run = stated
			}
		}
		t.runs, from = append(t.runs, r), i
	}
}

// measure gives the runs their formats and presentation times, and the track its kind.
func (t *track) measure(ctx context.Context, sel media.Selection, all *inits) (err error) {
	for _, r := range slices.Backward(t.runs) { // those of a former origin cannot be read, and may have the format of a later one
		if first := &r.segments[0]; r.Gap || first.Init == nil || first.Tags != nil && first.Tags.Key != nil {
			continue
		}
		if r.format, err = all.get(ctx, sel, t.Track, r); err != nil {
			return err
		}
		if r.format != nil {
			t.kind = cmp.Or(t.kind, r.format.lead.Kind)
			if err := r.measure(ctx, sel, t.Listing); err != nil {
				return err
			}
		}
	}
	if t.kind == "" && t.variant.Track != "" && t.about.Kind != media.Audio {
		t.kind = cmaf.Video
	}
	t.kind = cmp.Or(t.kind, cmaf.Audio)
	if i := t.longestRun(); t.kind == cmaf.Audio && i >= 0 {
		t.bitRate = t.BitRate
		if t.bitRate == 0 {
			t.bitRate, err = all.peak(ctx, sel, t, t.runs[i])
		}
	}
	t.guess()
	return err
}

// longestRun returns the index of the run with a format that has the most segments; -1: none has a format.
func (t *track) longestRun() int {
	longest := -1
	for i, r := range t.runs {
		if r.format != nil && !r.segments[0].Elsewhere && (longest < 0 || len(r.segments) > len(t.runs[longest].segments)) {
			longest = i
		}
	}
	return longest
}

const (
	// A run of more than shortRun segments is stretched to the time of its last one, if the dates are more than maxDrift
	// off there. Some encoders round the durations that dates are made of.
	shortRun = 16
	maxDrift = 50 * time.Millisecond
)

func (r *run) measure(ctx context.Context, sel media.Selection, l *media.Listing) error {
	scale, last := r.format.lead.Timescale, &r.segments[len(r.segments)-1]
	exact := func(s *media.Segment) (err error) {
		if *s, err = sel.Exact(ctx, l.Track, *s); err == nil && s.Timescale != scale {
			err = refuse(sel.Title, fmt.Sprintf("the segment %s/%s has no media times", l.Track, s.Name()))
		}
		s.Start += r.format.delay
		return err
	}
	switch {
	case r.Shown:
		r.spread(r.At+r.segments[0].Date.Sub(r.Date), 1)
		return nil
	case l.Live != nil:
		for i := range r.segments {
			if err := exact(&r.segments[i]); err != nil {
				return err
			}
		}
		if r.Timed {
			r.At = media.DurationOf(media.TicksOf(r.At, scale)+r.format.delay, scale)
		} else {
			r.At = media.DurationOf(r.segments[0].Start, scale)
		}
		return nil
	}
	if err := exact(&r.segments[0]); err != nil {
		return err
	}
	r.At = media.DurationOf(r.segments[0].Start, scale)
	stretch := 1.0
	if byDates := last.Date.Sub(r.Date); len(r.segments) > shortRun && byDates > 0 {
		if err := exact(last); err != nil {
			return err
		}
		// A folder may have a jump in its times that it does not declare.
		if off := media.DurationOf(last.Start, scale) - r.At - byDates; off.Abs() > maxDrift && off.Abs() < byDates/2 {
			stretch += float64(off) / float64(byDates)
		}
	}
	r.spread(r.At, stretch)
	return nil
}

// spread sets the times of the segments by their dates, with the first at a media time.
func (r *run) spread(at time.Duration, stretch float64) {
	first := r.segments[0].Date.UnixNano()
	timeOf := func(date int64) time.Duration {
		return at + time.Duration(float64(date-first)*stretch)
	}
	for i := range r.segments {
		s := &r.segments[i]
		date := s.Date.UnixNano()
		s.SetTimes(r.format.lead.Timescale, timeOf(date), timeOf(date+int64(s.Duration)))
	}
}

// A format is what the init segment and the first segment of a run say.
type format struct {
	tracks []cmaf.Track
	lead   *cmaf.Track // the video, or else the first
	delay  int64       // ticks from the decode time of a segment to its earliest presentation time

	picture  cmaf.Parameters // of video
	speakers uint16          // of E-AC-3
}

// maxInits bounds the formats that are kept.
const maxInits = 1 << 14

// inits keeps the formats that were read, and the bit rates of their segments.
type inits struct {
	mu    sync.Mutex // guards what follows
	all   map[initKey]*format
	rates map[rateKey]int64
}

type initKey struct {
	title, track string
	at           media.Location
}

// get returns the format of a run; nil: it is not fragmented MP4.
func (x *inits) get(ctx context.Context, sel media.Selection, track string, r *run) (*format, error) {
	first := &r.segments[0]
	key := initKey{sel.Title, track, first.Init.Location}
	x.mu.Lock()
	f, ok := x.all[key]
	x.mu.Unlock()
	if ok {
		return f, nil
	}
	raw, err := media.Read(ctx, sel.Whole, track, key.at)
	if err != nil {
		return nil, fmt.Errorf("read %s/%s/%s: %w", sel.Title, track, key.at.Name, err)
	}
	f = parseFormat(raw)
	if first.Elsewhere { // its delay is not known, and moves its period's offset and segments alike
		return f, nil
	}
	if f != nil && f.lead.Kind == cmaf.Video && !r.Shown {
		at := cmp.Or(first.Location, &media.Location{Name: first.Name()})
		p, err := media.Read(ctx, sel.Whole, track, *at)
		if err != nil {
			return nil, fmt.Errorf("read %s/%s/%s: %w", sel.Title, track, at.Name, err)
		}
		delay := cmaf.CompositionOffset(p, f.lead.Timescale) + editShift(raw, f.lead.ID)
		f.delay = media.TicksOf(max(0, delay), f.lead.Timescale)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.all == nil || len(x.all) >= maxInits {
		x.all = map[initKey]*format{}
	}
	x.all[key] = f
	return f, nil
}

// editShift returns by how much an edit list shows a track earlier. Browsers ignore one that shows it later.
func editShift(init []byte, id uint32) time.Duration {
	tracks, _ := cmaf.Split(init, 0) // without them there is no edit list to obey
	for _, t := range tracks {
		if t.ID == id && t.Shift < 0 {
			return media.DurationOf(t.Shift, t.Timescale)
		}
	}
	return 0
}

func parseFormat(raw []byte) *format {
	init, err := cmaf.ParseInit(raw)
	if err != nil {
		return nil
	}
	f := &format{tracks: slices.DeleteFunc(init.Tracks, func(t cmaf.Track) bool { return t.Kind == "" || t.Timescale == 0 })}
	for i := range f.tracks {
		if t := &f.tracks[i]; f.lead == nil || t.Kind == cmaf.Video && f.lead.Kind != cmaf.Video {
			f.lead = t
		}
	}
	if f.lead == nil {
		return nil
	}
	f.picture, f.speakers = f.lead.Picture(), f.lead.ChannelMap()
	return f
}
