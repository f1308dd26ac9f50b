package schedule

import (
	"slices"
	"time"
)

// Due describes an object that upstream does not have yet but should have any moment.
type Due struct {
	Rendition string
	Copy      any           // of the rendition's newest version
	At        time.Time     // when it should be there
	Target    time.Duration // longest duration of a segment
	Listed    bool          // a playlist lists it already
}

// Next returns the number of the segment that a live rendition will list next, and the last objects
// that it lists now, if upstream supports blocking playlist reload (HLSbis 6.2.5.2) and does not
// lag.
func (b *Book) Next(id string) (msn uint64, last []string, target time.Duration, ok bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	r := b.renditions[id]
	if r == nil || r.kind != Live || !r.blocks || !r.laggingSince.IsZero() {
		return 0, nil, 0, false
	}
	for i := len(r.entries) - 1; i >= 0 && len(last) < lastSegments; i-- {
		if o := r.entries[i].obj; o != nil && !r.entries[i].gap {
			last = append(last, o.key)
		}
	}
	return r.reach.Next, last, r.target, true
}

// minRetry is the least time between two requests for such an object.
const minRetry = 100 * time.Millisecond

// Due reports whether an object should be there soon: one that is announced (EXT-X-PRELOAD-HINT),
// one of the next two by the pattern of the names, or one that was listed less than a target
// duration ago: upstream may be several servers, some of which lag behind.
func (b *Book) Due(key string, now time.Time) (Due, bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if o := b.objects[key]; o != nil {
		r := o.of
		if o.refs == 0 || o.gap || r.kind != Live || !o.hint && now.Sub(o.listed) >= r.target || !r.isCurrent(now) {
			return Due{}, false
		}
		if o.hint && r.blocks { // upstream has held the request, so it will not come
			return Due{}, false
		}
		at := r.since.Add(r.hintInterval())
		if !o.hint {
			at = now.Add(max(minRetry, r.target/4))
		}
		return Due{r.id, r.copied, at, r.target, !o.hint}, true
	}
	r, n, ok := b.byPattern(key)
	if !ok || r.kind != Live || n <= r.pattern.last || n > r.pattern.last+2 || !r.isCurrent(now) {
		return Due{}, false
	}
	return Due{r.id, r.copied, r.since.Add(time.Duration(n-r.pattern.last) * r.segmentDuration()), r.target, false}, true
}

// isCurrent reports whether r is known well enough to predict its next segment.
func (r *rendition) isCurrent(now time.Time) bool {
	return r.laggingSince.IsZero() && now.Sub(r.since) < LagTargets*r.target
}

// segmentDuration returns the duration of a segment.
func (r *rendition) segmentDuration() time.Duration {
	if n := len(r.entries); n > 0 {
		if d := r.entries[n-1].dur; d > 0 {
			return d
		}
	}
	return r.target
}

// hintInterval returns the time until the announced object comes.
func (r *rendition) hintInterval() time.Duration {
	if r.part > 0 {
		return r.part
	}
	return r.segmentDuration()
}

// aheadMargin is how many segments beyond the expected ones are still requested: clocks differ, and
// encoders catch up.
const aheadMargin = 8

// trustRemoved is how long a 404 for an old segment counts before it is requested once more.
const trustRemoved = 30 * time.Second

// longListMemory is how long after a list that was too long to be tracked its names count as listed.
const longListMemory = 10 * time.Minute

// Impossible reports whether an object cannot exist: its name follows the pattern of a live
// rendition that has kept to it for several versions, and its number is far beyond the expected
// ones, or older than several that upstream has removed. Nothing that any playlist lists is
// impossible.
//
// One request a second for each rendition is let through nevertheless, for an encoder that jumped
// ahead: if it succeeds the pattern is given up.
func (b *Book) Impossible(key string, now time.Time) (why string, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.objects[key] != nil {
		return "", false
	}
	r, n, ok := b.byPattern(key)
	if !ok || r.kind != Live || r.confirmed < minConfirmed || !r.laggingSince.IsZero() {
		return "", false
	}
	switch {
	case n > r.highestNumber(now):
		why = "future"
	case r.removed.n == minConfirmed && n < r.removed.numbers[0] && now.Sub(r.removed.seen) < trustRemoved && now.Sub(b.longLists[r.pattern.affix]) > longListMemory:
		why = "past"
	default:
		return "", false
	}
	if now.Sub(r.probed) >= time.Second {
		r.probed = now
		return "", false
	}
	return why, true
}

// highestNumber returns the highest number that can exist by now, with some margin.
func (r *rendition) highestNumber(now time.Time) uint64 {
	elapsed := max(0, now.Sub(r.since))
	return r.pattern.last + uint64(elapsed/max(r.typicalDuration()/2, minRetry)) + aheadMargin
}

// typicalDuration returns the duration of a segment, even if the last one is uncommonly long.
func (r *rendition) typicalDuration() time.Duration {
	pace := r.segmentDuration()
	if n := len(r.entries); n > 0 {
		var all time.Duration
		for i := range r.entries {
			all += r.entries[i].dur
		}
		pace = min(pace, all/time.Duration(n))
	}
	return pace
}

// RecordResponse notes whether upstream had an object, by its name.
func (b *Book) RecordResponse(key string, has bool, size int64, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if o := b.objects[key]; o != nil {
		if has && size > 0 && o.dur > 0 && !o.shared {
			o.of.media += size
			o.of.seconds += o.dur
			if o.of.seconds > 10*time.Minute {
				o.of.media /= 2
				o.of.seconds /= 2
			}
		}
		return
	}
	r, n, ok := b.byPattern(key)
	switch {
	case !ok || len(r.entries) == 0:
		return
	case has && n > r.highestNumber(now):
		r.confirmed = 0
		return
	case n+uint64(len(r.entries)) > r.pattern.last:
		return
	}
	l := &r.removed
	switch {
	case has && l.n > 0 && n < l.numbers[l.n-1]:
		*l = removedNumbers{} // older ones still exist: upstream removed single segments
	case !has && !slices.Contains(l.numbers[:l.n], n):
		if l.n < minConfirmed {
			l.numbers[l.n] = n
			l.n++
		} else if n < l.numbers[0] {
			return
		} else {
			l.numbers[0] = n
		}
		slices.Sort(l.numbers[:l.n])
		l.seen = now
	}
}

// A Limit says how long objects of a rendition may be cached.
type Limit struct {
	Kind   Kind
	Target time.Duration
	Parts  bool          // it has parts
	Part   time.Duration // their target duration
	Reach  Reach
	Media  time.Duration // how long its segments may be requested
	Due    time.Duration // time until a missing object should come; 0: not known
}

// Limit returns the limits of the rendition that key is the playlist of, that lists key, or whose
// names it follows.
func (b *Book) Limit(id, key string, now time.Time) (Limit, bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	r := b.renditions[id]
	var lim Limit
	if r == nil {
		if o := b.objects[key]; o != nil {
			r = o.of
			if o.hint {
				lim.Due = max(minRetry, r.since.Add(r.hintInterval()).Sub(now))
			}
		} else if f, n, ok := b.byPattern(key); ok {
			r = f
			if n > r.pattern.last && n <= r.pattern.last+2 && r.isCurrent(now) {
				lim.Due = max(minRetry, r.since.Add(time.Duration(n-r.pattern.last)*r.segmentDuration()).Sub(now))
			}
		}
	}
	if r == nil {
		return lim, false
	}
	r.limits(&lim)
	return lim, true
}

// limits sets the fields that do not depend on the object.
func (r *rendition) limits(lim *Limit) {
	lim.Kind, lim.Target, lim.Parts, lim.Reach, lim.Media = r.kind, r.target, r.part > 0, r.reach, 2*r.longest+r.target
	lim.Part = r.part
}

// CopyToServe returns the caller's copy of the newest version of a rendition, nil if there is none, or
// if another edge has shown a newer one.
func (b *Book) CopyToServe(id string, now time.Time) any {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if r := b.renditions[id]; r != nil {
		return b.copyOf(r, now)
	}
	return nil
}

// NewestCopy returns the caller's copy of the newest complete version of a rendition, nil if there is
// none, whatever other edges have shown.
func (b *Book) NewestCopy(id string) any {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if r := b.renditions[id]; r != nil {
		return r.copied
	}
	return nil
}

// Forget forgets a rendition, with the marks of other edges. Its next version counts as the first.
func (b *Book) Forget(id string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.peerMarks, id)
	b.peerMarkCount.Store(int64(len(b.peerMarks)))
	if r := b.renditions[id]; r != nil {
		b.drop(r)
	}
}

// copyOf is CopyToServe for r. The caller holds b.mu.
func (b *Book) copyOf(r *rendition, now time.Time) any {
	if _, short := b.peerAhead(r, r.copyMark, now); short {
		return nil
	}
	return r.copied
}

// RecordUnchanged reports whether tag, or else digest, belongs to the newest version of a rendition, and
// returns its limits: the text need not be read again.
func (b *Book) RecordUnchanged(id, tag string, digest uint64, now time.Time) (Limit, bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.renditions[id]
	if r == nil || !(tag != "" && slices.Contains(r.tags, tag) || tag == "" && r.digest == digest) {
		return Limit{}, false
	}
	r.laggingSince, r.suspect, r.seen = time.Time{}, suspect{}, now
	lim := Limit{}
	r.limits(&lim)
	return lim, true
}

// MatchesTag reports whether a rendition is known, and whether tag belongs to its newest version.
func (b *Book) MatchesTag(id, tag string) (known, newest bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	r := b.renditions[id]
	return r != nil && r.kind == Live, r != nil && slices.Contains(r.tags, tag)
}

// Hinted reports whether a playlist announces an object that is not there yet, and upstream holds
// requests for it.
func (b *Book) Hinted(key string) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	o := b.objects[key]
	return o != nil && o.hint && o.refs > 0 && o.of.blocks
}

// Ahead reports whether an object is a segment that follows the newest whole one of a live rendition.
func (b *Book) Ahead(key string, now time.Time) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if o := b.objects[key]; o != nil && o.refs > 0 && !o.hint {
		return false
	}
	r, n, ok := b.byPattern(key)
	return ok && r.kind == Live && n > r.pattern.last && r.isCurrent(now)
}

// Lists reports whether any playlist lists an object, other than as a gap.
func (b *Book) Lists(key string) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	o := b.objects[key]
	return o != nil && o.refs > 0 && !o.hint && !o.gap
}
