package schedule

import (
	"slices"
	"strings"
	"time"
)

// A Version is a playlist that upstream has sent.
type Version struct {
	ID         string   // the rendition: the playlist's key without directives
	Publishing string   // upstream's name of the publishing; "": none
	Tag        string   // upstream's name of this version (a strong entity tag); "": none
	Digest     uint64   // of the text
	Listing    *Listing // the parsed text
	Copy       any      // kept while it is the newest, to replace older ones
	CopyBytes  int64
	Now        time.Time

	// Key returns the cache key of a URI in this playlist, "" if it leads elsewhere.
	Key func(uri string) string
}

// A Report is the result of [Book.Observe].
type Report struct {
	Verdict Verdict
	Kind    Kind
	Target  time.Duration
	Part    time.Duration // longest duration of a part; 0: there are none
	Reach   Reach

	New       []string      // objects that were not listed before, in order; empty for the first version
	NewParts  int           // of these, parts, which come last
	Before    []string      // the last few segments before those
	Parts     []string      // the last few parts that are listed
	Hints     []string      // objects that are announced and not there yet
	Expired   []string      // objects that are not needed any more, of this and other renditions
	Former    []string      // objects of the publishing before, whose names may mean something else now
	Newest    any           // Older: the copy of the newest full version; nil: there is none
	Outdated  bool          // Older: a delta update has shown a newer version than that
	Late      bool          // Older: it was the newest version once, of the same publishing
	Lagging   time.Duration // Older: since when upstream has sent nothing newer
	Elsewhere int           // URIs that lead elsewhere
	Tracks    []Report      // of an MPD: one for each representation
}

// lastSegments is the length of Report.Before, lastParts that of Report.Parts. A player that a stall has set back by some
// seconds catches up only if its parts are still prefetched.
const (
	lastSegments = 3
	lastParts    = 24
)

// maxTags bounds the tags of one version: there are a whole one and two kinds of delta update, in
// two codings each, and new ones if only the reports of other renditions have changed.
const maxTags = 12

// maxRemovedURIs bounds the remembered URIs of segments that were removed.
const maxRemovedURIs = 256

// copyCost is charged for a copy beside its size, and for a rendition.
const copyCost = 1 << 10

// After so many target durations, or so long, a version that upstream had is of no use to players:
// whatever comes then is accepted. To refuse it would turn an origin that lags, stalls or has
// ended into an outage.
const (
	outdatedTargets = 10
	minOutdated     = 30 * time.Second
)

// Observe handles a version of a media playlist or an MPD.
func (b *Book) Observe(v Version) Report {
	b.mu.Lock()
	defer b.mu.Unlock()
	l := v.Listing
	m := versionSpan{v.Publishing, l.Sequence, l.Next(), l.Discontinuity, l.Tail, l.End}
	r := b.renditions[v.ID]
	rep := Report{Verdict: First, Reach: l.Reach()}
	if l.MPD != nil {
		m, rep.Reach = l.datedMark(r)
	}
	last := ""
	if n := len(l.Segments); n > 0 {
		last = l.Segments[n-1].URI
	}
	switch {
	case r == nil && l.Skipped > 0:
		return Report{Verdict: Ignored} // a delta update of an unknown version
	case r == nil:
		r = &rendition{id: strings.Clone(v.ID), mark: m}
	default:
		rep.Verdict = r.compare(m, last, v.Now)
		if rep.Verdict == Restarted && l.Skipped > 0 {
			rep.Verdict = Older // until there is a whole one
		}
	}
	if rep.Verdict == Older && v.Now.Sub(r.seen) > max(outdatedTargets*r.target, minOutdated) && l.Skipped == 0 {
		rep.Verdict = Restarted
	}
	if rep.Verdict == Older {
		rep.Late = (v.Publishing == r.mark.publishing || r.sameStream(m, last)) && m.compareTo(r.mark) == behind && (v.Publishing != "" || r.lists(last))
		if rep.Late && m.compareTo(r.copyMark) == ahead {
			r.keepCopy(b, &v, m) // if all clients use delta updates the copy may be old
		}
		b.lag(r, &rep, v.Now)
		return rep
	}
	if rep.Verdict == First {
		b.add(r)
	} else {
		b.recent.Get(r)
	}
	if rep.Verdict != Same {
		r.laggingSince, r.suspect, r.tags = time.Time{}, suspect{}, nil
		r.since, r.mark = v.Now, m
	}
	r.seen = v.Now
	if v.Tag != "" && !slices.Contains(r.tags, v.Tag) && len(r.tags) < maxTags {
		r.tags = append(r.tags, strings.Clone(v.Tag))
	}
	r.digest, r.target, r.reach, r.blocks, r.part = v.Digest, l.Target, rep.Reach, l.Blocks, l.PartTarget
	r.iframesOnly = l.Frames
	r.kind = Live
	if l.End {
		r.kind = VOD
	}
	r.keepCopy(b, &v, m)
	if rep.Verdict == Restarted && v.Publishing == "" {
		rep.Former = r.formerKeys(&v)
	}
	if l.MPD != nil {
		b.listTracks(r, &v, &rep)
	} else {
		b.list(r, &v, &rep)
	}
	b.settlePeerMark(r, rep.Verdict, v.Now)
	rep.Kind, rep.Target, rep.Part = r.kind, r.target, r.part
	rep.Expired = b.expired(v.Now)
	b.shrink(r)
	if b.bytes > b.opts.Bytes { // it is too large by itself
		b.drop(r)
		return Report{Verdict: Ignored}
	}
	return rep
}

// keepCopy keeps the caller's copy of a whole version.
func (r *rendition) keepCopy(b *Book, v *Version, m versionSpan) {
	if v.Listing.Skipped == 0 && (v.Copy != nil || m != r.copyMark) { // a copy of an older version is useless
		r.charge(b, v.CopyBytes-r.copyBytes)
		r.copied, r.copyBytes, r.copyMark = v.Copy, v.CopyBytes, m
	}
}

// lag notes that upstream has sent an older version than the one known, and reports it. The caller
// holds b.mu.
func (b *Book) lag(r *rendition, rep *Report, now time.Time) {
	if r.laggingSince.IsZero() {
		r.laggingSince = now
	}
	rep.Kind, rep.Target, rep.Part, rep.Newest, rep.Lagging = r.kind, r.target, r.part, b.copyOf(r, now), now.Sub(r.laggingSince)
	rep.Outdated = r.copyMark != r.mark
}

// RecordLag is Observe if upstream says that it only has older versions, and sends none. It reports
// whether the rendition is known.
func (b *Book) RecordLag(id string, now time.Time) (Report, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.renditions[id]
	if r == nil {
		return Report{}, false
	}
	rep := Report{Verdict: Older}
	b.lag(r, &rep, now)
	return rep, true
}

func (r *rendition) charge(b *Book, n int64) {
	r.cost += n
	b.bytes += n
}

// formerKeys returns what is listed or was until lately, when v begins anew.
func (r *rendition) formerKeys(v *Version) (keys []string) {
	for _, e := range r.entries {
		for _, o := range [...]*object{e.initSection, e.obj} {
			if o != nil && (len(keys) == 0 || keys[len(keys)-1] != o.key) {
				keys = append(keys, o.key)
			}
		}
	}
	for _, uri := range r.removedURIs { // they may still be requested, and stay cached
		if key := v.Key(uri); key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

// maxTracked is how many segments at the end of a growing playlist are tracked: a DVR playlist of
// hours is sent again with every segment, for every starting point.
const maxTracked = 2_000

// list replaces the objects of r by those of v.
func (b *Book) list(r *rendition, v *Version, rep *Report) {
	l := v.Listing
	was, first := r.entries, r.first
	had := rep.Verdict != First
	segments, carried := l.Segments, l.Skipped
	if !l.End {
		segments = segments[max(0, len(segments)-maxTracked):]
		carried = min(carried, maxTracked-len(segments))
	}
	base := l.Next() - uint64(len(segments)) // the number of the first of segments
	begin := base - uint64(carried)
	if carried > 0 && (begin < first || base > first+uint64(len(was))) {
		return // the segment was skipped: the next whole version has it
	}
	now := make([]entry, 0, carried+len(segments))
	if carried > 0 {
		now = append(now, was[begin-first:base-first]...)
	}
	kept := len(now) // references that are taken over from was
	names := entryBuilder{b: b, r: r, v: v}
	for i := range segments {
		s := &segments[i]
		n := base + uint64(i)
		var e entry
		if n >= first && n-first < uint64(len(was)) && was[n-first].uri == s.URI && rep.Verdict != Restarted && kept == len(now) {
			e = was[n-first]
			kept++
			if e.gap && !s.Gap && e.obj != nil { // another origin has its media
				e.gap, e.obj.gap = false, false
			}
		} else {
			e = names.entry(s)
		}
		now = append(now, e)
	}
	r.entries, r.first = now, begin
	r.total = time.Duration(l.Skipped+l.Unread-carried) * r.target
	for i := range l.Segments {
		r.total += l.Segments[i].Duration
	}
	for i := range carried {
		r.total += now[i].dur
	}
	var cost int64
	for i := range now {
		cost += entryCost + int64(len(now[i].uri))
	}
	r.charge(b, cost-r.entryCost)
	r.entryCost = cost
	r.longest = max(r.longest, r.total)
	parts := names.parts(rep)
	for i := range now {
		if o := now[i].obj; o != nil {
			o.longest = max(o.longest, r.total)
			if s := now[i].initSection; s != nil {
				s.longest, s.dur = max(s.longest, r.total), max(s.dur, now[i].dur)
			}
			if !had && i < len(now)-1 {
				o.listed = v.Now.Add(-r.target) // it is not new; the edge has just not seen it yet
			}
		}
	}
	if l.End && !r.iframesOnly {
		r.place()
	}
	// Objects that are not listed any more.
	for i := range was {
		n := first + uint64(i)
		if n >= begin && n-begin < uint64(kept) {
			continue
		}
		b.releaseEntry(&was[i], v.Now)
		if rep.Verdict != Restarted {
			r.removedURIs = append(r.removedURIs, was[i].uri)
		}
	}
	if len(r.removedURIs) > maxRemovedURIs {
		r.removedURIs = slices.Clone(r.removedURIs[len(r.removedURIs)-maxRemovedURIs:])
	}
	if rep.Verdict == Restarted {
		r.removedURIs = nil
	}
	for _, o := range r.parts {
		o.longest = max(o.longest, LagTargets*r.target)
		b.release(o, v.Now)
	}
	r.parts = parts
	rep.Elsewhere = names.elsewhere
	if had {
		rep.report(r, names.added)
	} else {
		rep.NewParts = 0
		rep.report(r, nil)
	}
	b.updatePattern(r, rep.Verdict)
}

// parts adds references to parts and hints.
func (n *entryBuilder) parts(rep *Report) (parts []*object) {
	segments := len(n.added)
	for i, list := range [...][]string{n.v.Listing.Parts, n.v.Listing.Hints} {
		for _, uri := range list {
			key := n.v.Key(uri)
			if key == "" {
				continue
			}
			o := n.b.refer(n.r, key, 0, n.v.Now)
			parts = append(parts, o)
			fresh := o.listed.Equal(n.v.Now) && o.refs == 1
			switch {
			case i == 1: // an init segment may be announced although it is listed by now
				o.hint = o.hint || fresh
				if o.hint {
					rep.Hints = append(rep.Hints, o.key)
				}
				continue
			case o.hint || fresh:
				o.hint, o.listed = false, n.v.Now
				n.added = append(n.added, o)
			}
			rep.Parts = append(rep.Parts, o.key)
		}
	}
	rep.NewParts = len(n.added) - segments
	rep.Parts = rep.Parts[max(0, len(rep.Parts)-lastParts):]
	return parts
}

// report sets the new objects, and those before them.
func (rep *Report) report(r *rendition, fresh []*object) {
	isNew := make(map[*object]bool, len(fresh))
	for _, o := range fresh {
		rep.New = append(rep.New, o.key)
		isNew[o] = true
	}
	for i := len(r.entries) - 1; i >= 0 && len(rep.Before) < lastSegments; i-- {
		if o := r.entries[i].obj; o != nil && !isNew[o] && !r.entries[i].gap {
			rep.Before = append(rep.Before, o.key)
		}
	}
}

// A entryBuilder makes the entries for the segments of one version.
type entryBuilder struct {
	b *Book
	r *rendition
	v *Version

	mapURI, keyURI  string // URIs of section and secret
	section, secret *object
	last            *object   // of the segment before
	added           []*object // objects that were not known
	elsewhere       int
}

// entryCost is about what an entry takes beside its URI.
const entryCost = 96

func (n *entryBuilder) entry(s *Segment) entry {
	e := entry{uri: strings.Clone(s.URI), dur: s.Duration, gap: s.Gap}
	e.initSection = n.referAgain(s.Map, &n.mapURI, &n.section)
	e.keyFile = n.referAgain(s.Key, &n.keyURI, &n.secret)
	e.obj = n.refer(s.URI, s.Duration)
	if e.obj != nil {
		e.obj.shared = e.obj.shared || e.obj == n.last
		e.obj.gap = s.Gap && (e.obj.gap || e.obj.refs == 1) // a gap in an I-frame playlist may be a segment in another
		n.last = e.obj
	}
	if s.Gap && e.obj != nil { // a gap has no object
		n.added = slices.DeleteFunc(n.added, func(o *object) bool { return o == e.obj })
	}
	return e
}

// referAgain returns the object of uri, which the segment before may have named too.
func (n *entryBuilder) referAgain(uri string, last *string, o **object) *object {
	switch {
	case uri == "":
		return nil
	case uri != *last:
		*last, *o = uri, n.refer(uri, 0)
	case *o != nil:
		(*o).refs++
	}
	return *o
}

func (n *entryBuilder) refer(uri string, dur time.Duration) *object {
	key := n.v.Key(uri)
	if key == "" {
		n.elsewhere++
		return nil
	}
	o := n.b.refer(n.r, key, dur, n.v.Now)
	if o.hint || o.refs == 1 && o.listed.Equal(n.v.Now) {
		o.hint, o.listed = false, n.v.Now
		n.added = append(n.added, o)
	}
	return o
}
