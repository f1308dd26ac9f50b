package packager

import (
	"time"

	"weir/origin/internal/storage/recording"
)

// Changes are what a publication's recorder has to write after one hold of the channel's lock.
type Changes struct {
	Ranges     bool              // its date ranges have changed
	Renditions []RenditionChange // in order; none unless it is recorded
}

// A RenditionChange has the arguments of [recording.Recorder.Put].
type RenditionChange struct {
	Segments []recording.Segment
	State    recording.RenditionState
	Urgent   bool
}

// TakeChanges returns the changes since the last call. They are valid until the next change.
func (pub *Publication) TakeChanges() Changes {
	all := pub.changes
	pub.changes = Changes{Renditions: all.Renditions[:0]}
	return all
}

// record collects for the recorder the segments published in this change, and the rendition's state with a reservation of
// its next media sequence numbers. need: how many of these are needed at once.
func (r Writer) record(need int, now time.Time) {
	r.revision++
	if !r.pub.Recorded {
		r.unrecorded = nil
		return
	}
	list := make([]recording.Segment, 0, len(r.unrecorded))
	for _, seg := range r.unrecorded {
		x := recording.SegmentOf(r.Name, seg, r.format)
		x.State.Lag = r.pub.Env.Clock.Lag(seg.Listed)
		if off := seg.Listed.Sub(r.last); off > recording.MaxStep && !r.last.IsZero() { // it was copied after both origins were off
			x.State.Backdate(off)
		}
		if r.pub.gate != nil {
			x.State.Skips = r.firstSkipped(seg.Number)
		}
		list = append(list, x)
	}
	r.unrecorded = nil
	// The next process has to know each rendition by its first reservation, and whether it has ended.
	urgent := need > 0 || r.numbers.Durable.Wait == 0 || r.ended || r.gone
	need = max(0, need-int(r.skippedNumbers)) // which it includes
	state := r.Snapshot(recording.Reserve(r.next+r.skippedNumbers, need, r.AverageDuration(), now))
	r.pub.changes.Renditions = append(r.pub.changes.Renditions, RenditionChange{list, state, urgent})
}

// Seal completes the open segments, ends publishing, and records that no higher media sequence numbers were
// used: the next process continues right behind them.
func (pub *Publication) Seal(now time.Time) {
	for _, r := range pub.renditions {
		if pub.gate != nil && r.open != nil {
			r.skippedNumbers++ // the other origin completes it
			continue
		}
		pub.Writer(r).CloseSegment(now)
	}
	pub.status.Sealed = true
	for _, r := range pub.renditions {
		x := r.Snapshot(recording.LastReservation(r.next+r.skippedNumbers, r.AverageDuration(), now))
		x.Clean = true
		pub.changes.Renditions = append(pub.changes.Renditions, RenditionChange{State: x})
	}
}

// Snapshot adds to s what all renditions have in common, as it is recorded and sent to the other origin.
func (pub *Publication) Snapshot(s *recording.ChannelState) {
	s.Epoch, s.First, s.Since, s.Withdrawn = pub.status.Epoch, secondsSince2025(pub.status.Since), pub.status.Since, pub.View.Withdrawn()
	l := &pub.status.Lines.Latest
	s.Opened, s.Timeline = pub.status.Lines.Opened, l.Number
	s.At, s.Timed, s.Date, s.Slew = l.At, l.Timed, l.Date, l.Slew
	if pub.rule != nil {
		s.Target, s.TargetChosen, s.TargetConfigured, s.Part = pub.rule.Target, pub.rule.Chosen, pub.rule.configured, pub.rule.Part
		if s.Tenure != nil {
			s.First = pub.rule.first
		}
	}
}

// Stored returns the renditions as their recorder keeps track of them.
func (all Renditions) Stored() []recording.Rendition {
	list := make([]recording.Rendition, len(all))
	for i, r := range all {
		list[i] = recording.Rendition{Name: r.Name, Log: r.log, View: r.View, Numbers: &r.numbers, Longest: r.longest}
	}
	return list
}

// Snapshot returns the rendition's state as it is recorded, with a reservation.
func (r *Rendition) Snapshot(numbers recording.Reservation) recording.RenditionState {
	s := recording.RenditionState{
		Order: r.Order, Path: r.Path, Name: r.Name, From: r.listedFrom(), Began: r.began, Reservation: numbers,
		Tracks: recording.Tracks(r.tracks), Sets: r.ParameterSets, Map: r.MapPath, Init: r.initName(), Rate: r.rate, Solo: r.independent,
		Gaps: r.gapCount, Longest: r.longest, Gone: r.gone, Ended: r.ended, Stem: r.Stem,
	}
	if next := r.BehindLast(); next < r.voidUntil {
		s.Void = max(1, next)
	}
	if r.rule.archived {
		s.Archived = min(r.index.Held(), r.next)
	}
	s.Peak, s.Average = r.bandwidth.Stated()
	s.FramePeak, s.FrameAverage = r.iframeBandwidth.Stated()
	return s
}
