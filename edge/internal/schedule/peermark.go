package schedule

import (
	"strings"
	"time"
)

// Marks of other edges are believed within limits, so that a faulty or hostile edge cannot take a
// channel down: no farther ahead than time allows, and until upstream has had nothing as new for
// LagTargets target durations. Then no marks are accepted for the rendition for ignoreTargets more,
// and what upstream has is shown: false marks hide at most a tenth of a programme.
const (
	ignoreTargets = 30
	// afterRestart is for how many target durations others may still send marks of the numbers
	// before a restart, if upstream does not name publishings.
	afterRestart = LagTargets + 2
	// defaultTarget is used as the target duration of an unknown rendition.
	defaultTarget = 6 * time.Second
	// maxPeerMarks bounds the marks for renditions that were not seen here.
	maxPeerMarks = 1024
)

// A peerMark is the highest mark of another edge that no version here has reached yet.
type peerMark struct {
	mark        HighWaterMark // zero: none
	node        string        // edge that sent it last
	received    time.Time     // when
	behindSince time.Time     // when upstream was first found to have less; zero: it was not asked
	ignoreUntil time.Time     // no marks are accepted before
}

// A Hearing is the result of [Book.RecordPeerMark].
type Hearing uint8

// The results.
const (
	Nothing     Hearing = iota // the mark is not newer than what is known
	Raised                     // what is here is outdated now
	Implausible                // farther ahead than time allows
	Unbelieved                 // too many marks were never reached
)

func (h Hearing) String() string {
	return [...]string{"nothing", "raised", "implausible", "unbelieved"}[h]
}

// RecordPeerMark handles the mark of another edge for a rendition.
func (b *Book) RecordPeerMark(id string, m HighWaterMark, by string, now time.Time) Hearing {
	if !m.Known() || len(id) > maxPeerMarkID {
		return Nothing
	}
	b.mu.RLock()
	r := b.renditions[id]
	nothing := r != nil && (r.mark.publishing == m.Publishing && !r.mark.olderThan(m) || r.dated && r.mark.end)
	b.mu.RUnlock()
	if nothing {
		return Nothing // the usual case
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	r = b.renditions[id]
	if r != nil && r.mark.publishing == m.Publishing && !r.mark.olderThan(m) {
		return Nothing
	}
	if r != nil && !r.plausible(m, now) {
		return Implausible
	}
	h := b.peerMarks[id]
	if h == nil {
		b.evictPeerMarks(now)
		h = &peerMark{}
		b.peerMarks[strings.Clone(id)] = h
		b.peerMarkCount.Store(int64(len(b.peerMarks)))
	}
	return h.accept(m, by, r, now)
}

// maxPeerMarkID bounds the length of names of renditions for which marks are kept.
const maxPeerMarkID = 512

// accept accepts m if it is plausible. R is nil if the rendition is not known.
func (h *peerMark) accept(m HighWaterMark, by string, r *rendition, now time.Time) Hearing {
	switch {
	case now.Before(h.ignoreUntil):
		return Unbelieved
	case !h.mark.Known() || h.mayRetry(r, now):
		*h = peerMark{}
	case h.timedOut(r, now):
		return Unbelieved
	}
	switch same := h.mark.Publishing == m.Publishing; {
	case !same && h.mark.Known() && r != nil && r.mark.publishing == h.mark.Publishing:
		return Nothing // the version here is newer
	case !same || !m.internal().olderThan(h.mark):
		h.mark, h.node, h.received = m, strings.Clone(by), now
		h.mark.Publishing = strings.Clone(m.Publishing)
	}
	if r == nil || r.mark.publishing != h.mark.Publishing {
		return Nothing // until a version reaches it
	}
	return Raised
}

// timedOut reports whether h was waited for long enough.
func (h *peerMark) timedOut(r *rendition, now time.Time) bool {
	return !h.behindSince.IsZero() && now.Sub(h.behindSince) >= LagTargets*r.targetOrDefault()
}

// mayRetry reports whether marks are accepted again.
func (h *peerMark) mayRetry(r *rendition, now time.Time) bool {
	return !h.behindSince.IsZero() && now.Sub(h.behindSince) >= (LagTargets+ignoreTargets)*r.targetOrDefault()
}

func (r *rendition) targetOrDefault() time.Duration {
	if r == nil || r.target <= 0 {
		return defaultTarget
	}
	return r.target
}

// plausible reports whether a version as new as m can exist by now.
func (r *rendition) plausible(m HighWaterMark, now time.Time) bool {
	elapsed := max(0, now.Sub(r.since))
	if r.dated {
		return m.Next <= r.mark.next+uint64((elapsed+aheadMargin*r.target)/time.Second)
	}
	return m.Next <= r.mark.next+uint64(elapsed/max(r.typicalDuration()/2, minRetry))+aheadMargin
}

// evictPeerMarks makes room for another mark. The caller holds b.mu.
func (b *Book) evictPeerMarks(now time.Time) {
	if len(b.peerMarks) < maxPeerMarks {
		return
	}
	for id, h := range b.peerMarks {
		if h.mayRetry(b.renditions[id], now) && !now.Before(h.ignoreUntil) {
			delete(b.peerMarks, id)
		}
	}
	for id := range b.peerMarks {
		if len(b.peerMarks) < maxPeerMarks {
			return
		}
		delete(b.peerMarks, id)
	}
}

// A Shortfall says that another edge has shown a newer version than the one here.
type Shortfall struct {
	By     string        // the edge that sent the mark
	Mark   HighWaterMark // its mark
	Tried  bool          // upstream was found to have nothing newer
	For    time.Duration // since when
	Target time.Duration // of the rendition
}

// PeerAhead reports whether another edge has shown a newer version of a rendition than the one here,
// which then must not be shown. Without such marks it costs an atomic load.
func (b *Book) PeerAhead(id string, now time.Time) (Shortfall, bool) {
	if b == nil || b.peerMarkCount.Load() == 0 {
		return Shortfall{}, false
	}
	b.mu.RLock()
	defer b.mu.RUnlock()
	r := b.renditions[id]
	if r == nil {
		return Shortfall{}, false
	}
	return b.peerAhead(r, r.mark, now)
}

// peerAhead is PeerAhead for a version with mark m. The caller holds b.mu.
func (b *Book) peerAhead(r *rendition, m versionSpan, now time.Time) (Shortfall, bool) {
	h := b.peerMarks[r.id]
	if h == nil || now.Before(h.ignoreUntil) || !m.olderThan(h.mark) || h.timedOut(r, now) || !r.plausible(h.mark, now) {
		return Shortfall{}, false
	}
	s := Shortfall{By: h.node, Mark: h.mark, Target: r.target}
	s.Tried = !h.behindSince.IsZero()
	if s.Tried {
		s.For = now.Sub(h.behindSince)
	}
	return s, true
}

// RecordStillBehind notes that upstream had an older version of a rendition than another edge has shown.
func (b *Book) RecordStillBehind(id string, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if h := b.peerMarks[id]; h != nil && h.behindSince.IsZero() {
		h.behindSince = now
	}
}

// settlePeerMark is called when r has a new version. A mark that is reached is removed, unless marks are
// not accepted at the moment. The caller holds b.mu.
func (b *Book) settlePeerMark(r *rendition, how Verdict, now time.Time) {
	h := b.peerMarks[r.id]
	if how == Restarted && r.mark.publishing == "" {
		if h == nil {
			b.evictPeerMarks(now)
		}
		b.peerMarks[r.id] = &peerMark{ignoreUntil: now.Add(afterRestart * r.target)}
		b.peerMarkCount.Store(int64(len(b.peerMarks)))
		return
	}
	if h == nil || now.Before(h.ignoreUntil) {
		return
	}
	believed, same := !h.timedOut(r, now), h.mark.Publishing == r.mark.publishing
	if believed && same && (!r.mark.olderThan(h.mark) || !r.plausible(h.mark, now)) || h.mayRetry(r, now) || !h.mark.Known() ||
		!same && now.Sub(h.received) >= LagTargets*r.target { // or it belongs to a publishing that has ended
		delete(b.peerMarks, r.id)
		b.peerMarkCount.Store(int64(len(b.peerMarks)))
	}
}

// Mark returns the mark of a rendition's newest version here; the zero HighWaterMark if there is none.
func (b *Book) Mark(id string) HighWaterMark {
	b.mu.RLock()
	defer b.mu.RUnlock()
	if r := b.renditions[id]; r != nil {
		return r.mark.exported()
	}
	return HighWaterMark{}
}
