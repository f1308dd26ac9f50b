package schedule

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"weir/internal/format/dash"
)

// A Presentation is what an MPD says.
//
// An MPD counts as a rendition without segments, whose numbers are its publishTime in seconds, with the fraction as
// parts. So it is ordered, compared with the marks of other edges and cached like a media playlist. Each representation
// of a live one is a further rendition, which has segments and no versions of its own.
type Presentation struct {
	*dash.MPD
	Tracks []Track // the audio, video and subtitles of the last period, if it is live
}

// A Track is a representation with its last segments.
type Track struct {
	Variant // its URI is the ID
	Listing
}

const (
	trackedOfMPD = 64 // segments of a representation, whose names are made anew for each version
	maxTracks    = 128
	// guessed is how many segments at the end of a low-latency timeline may not be complete yet.
	guessed = 2
	// maxPoll bounds how long players count as watching between two requests.
	maxPoll = 30 * time.Second
)

// scanMPD is Scan for an MPD.
func scanMPD(text []byte) (*Listing, error) {
	if len(text) > dash.MaxBytes {
		return nil, ErrTooLarge
	}
	m, err := dash.Read(text)
	if err != nil {
		return nil, ErrMalformed
	}
	l := &Listing{MPD: &Presentation{MPD: m}, End: !m.Dynamic(), Target: defaultTarget}
	if l.End || len(m.Periods) == 0 {
		return l, nil
	}
	l.Sequence, l.Tail = uint64(max(0, m.Published.Unix())), m.Published.Nanosecond()/int(time.Second/64)
	var longest time.Duration
	growing := false
	for _, r := range m.Periods[len(m.Periods)-1].Representations {
		if r.Kind == "image" || len(l.MPD.Tracks) == maxTracks {
			continue
		}
		t := trackOf(m, &r)
		if r.Kind != "text" {
			longest, growing = max(longest, t.Target), growing || r.Growing
		}
		t.Target = wholeTarget(max(t.Target, min(m.Update, maxPoll)))
		l.MPD.Tracks = append(l.MPD.Tracks, t)
	}
	l.Target = wholeTarget(cmp.Or(longest, min(m.Update, defaultTarget), defaultTarget))
	if growing || m.Update > 0 && m.Update < l.Target/2 {
		l.PartTarget = time.Second // it changes more often than once in a segment
	}
	return l, nil
}

func wholeTarget(d time.Duration) time.Duration {
	return min(max(d.Round(time.Second), time.Second), maxTarget*time.Second)
}

// trackOf lists the last segments of a representation of the last period, and of those with its ID before it.
func trackOf(m *dash.MPD, last *dash.Representation) Track {
	t := Track{Variant: Variant{last.ID, last.Bitrate, last.Height}, Listing: Listing{Target: last.SegmentDuration}}
	want := trackedOfMPD
	for n, p := range slices.Backward(m.Periods) {
		i := slices.IndexFunc(p.Representations, func(r dash.Representation) bool { return r.ID == last.ID })
		if i < 0 {
			continue
		}
		r := &p.Representations[i]
		listed, before := r.Segments(want)
		if r.Growing && n == len(m.Periods)-1 {
			listed = listed[:max(0, len(listed)-guessed)]
		}
		t.Unread = int(min(uint64(t.Unread)+before, maxSkipped))
		if len(listed) == 0 {
			continue
		}
		segments, init := make([]Segment, len(listed)), r.InitURL()
		for i, s := range listed {
			segments[i], t.Target = Segment{URI: s.URL, Map: init, Duration: min(s.Duration, maxTarget*time.Second)}, max(t.Target, s.Duration)
		}
		if t.Segments == nil {
			t.Sequence = listed[len(listed)-1].Number + 1
		}
		t.Segments, want = append(segments, t.Segments...), want-len(listed)
		if before > 0 {
			want = 0
		}
	}
	t.Sequence -= min(t.Sequence, uint64(t.Unread+len(t.Segments)))
	return t
}

// datedMark returns the position of an MPD whose newest version is r, or nil. Times mean the same at all origins, so
// the publishing does not count. A static MPD follows whatever came before it.
func (l *Listing) datedMark(r *rendition) (versionSpan, Reach) {
	m := versionSpan{next: l.Sequence, parts: l.Tail, end: l.End}
	if l.End && r != nil {
		m.next, m.parts = r.mark.next, r.mark.parts
	}
	return m, Reach{First: m.next, Next: m.next, Tail: m.parts, End: m.end}
}

// Stalled reports whether a live MPD of weir's origin should have changed by now.
func (b *Book) Stalled(id string, now time.Time) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	r := b.renditions[id]
	return r != nil && r.own && r.kind == Live && r.laggingSince.IsZero() && now.Sub(r.since) > r.target*3/2
}

// listTracks replaces the objects of each representation of the MPD r by those of v. The caller holds b.mu.
func (b *Book) listTracks(mpd *rendition, v *Version, all *Report) {
	p := v.Listing.MPD
	// A restarted encoder may use its names again, while its publishTime goes on.
	restarted := mpd.dated && v.Publishing == "" && !p.Start.Equal(mpd.began)
	mpd.dated, mpd.began, mpd.own = true, p.Start, v.Publishing != ""
	for i := range p.Tracks {
		t, rep := &p.Tracks[i], Report{Verdict: Newer, Kind: Live}
		id := v.ID + "\n#" + t.URI // no key has this form
		r := b.renditions[id]
		switch {
		case r == nil:
			r, rep.Verdict = &rendition{id: strings.Clone(id), kind: Live}, First
			b.add(r)
		case restarted:
			rep.Verdict, rep.Former = Restarted, r.formerKeys(v)
		case len(r.entries) > 0 && len(t.Segments) > 0 && r.entries[len(r.entries)-1].uri == t.Segments[len(t.Segments)-1].URI:
			rep.Verdict = Same
		}
		b.recent.Get(r)
		if rep.Verdict != Same {
			r.since = v.Now
		}
		// It shares the MPD's copy, by which a request for its next segment has the MPD reloaded.
		r.mark, r.target, r.seen, r.copied = versionSpan{sequence: t.Sequence, next: t.Next()}, t.Target, v.Now, mpd.copied
		b.list(r, &Version{Listing: &t.Listing, Now: v.Now, Key: v.Key}, &rep)
		if t.Bandwidth > 0 {
			b.recordVariant(b.wholeRendition(id), t.Variant, v.Now)
		}
		rep.Target, all.Elsewhere = t.Target, all.Elsewhere+rep.Elsewhere
		all.Tracks = append(all.Tracks, rep)
	}
	b.recent.Get(mpd)
	b.listCourses(mpd, v)
}

// maxCourses bounds those of one MPD, and courseCost is about what one takes beside its names.
const maxCourses, courseCost = 256, 256

// listCourses notes where the segments of a static MPD lie. They get no objects: those of all its representations would
// take megabytes. The caller holds b.mu.
func (b *Book) listCourses(mpd *rendition, v *Version) {
	b.dropCourses(mpd)
	for _, c := range v.Listing.MPD.Courses(maxCourses, v.Key) {
		if mpd.courses == nil {
			mpd.courses = map[string][]dash.Course{}
		}
		dir, _ := path.Split(c.Literals[0])
		mpd.courses[dir], b.courses[dir] = append(mpd.courses[dir], c), mpd
		mpd.charge(b, costOf(&c))
	}
}

func (b *Book) dropCourses(mpd *rendition) {
	for dir, all := range mpd.courses {
		if b.courses[dir] == mpd {
			delete(b.courses, dir)
		}
		for i := range all {
			mpd.charge(b, -costOf(&all[i]))
		}
	}
	mpd.courses = nil
}

func costOf(c *dash.Course) int64 { return courseCost + int64(len(strings.Join(c.Literals, ""))) }

// placeInMPD is [Book.Place] for a segment that no playlist lists. The caller holds b.mu.
func (b *Book) placeInMPD(key string) (from, to float64) {
	dir, _ := path.Split(key)
	mpd := b.courses[dir]
	if mpd == nil {
		return 0, 0
	}
	all := mpd.courses[dir]
	for i := range all {
		if from, to, ok := all[i].Place(key); ok {
			return from, to
		}
	}
	return 0, 0
}
