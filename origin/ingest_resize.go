package origin

import (
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/metrics"
	"weir/origin/internal/pushed"
	"weir/origin/internal/sequence"
)

// roundOff is by how much a first segment may be longer than the target duration that is
// learned from it: audio can be cut only between its frames.
const roundOff = 100 * time.Millisecond

// splitOrRaiseTarget makes room for r's next step, which is longer than [pubTarget.maxSegment].
func (q *sequencer) splitOrRaiseTarget(r *input) {
	s := r.held[0]
	steps := q.pub.remuxer.Split(&s, q.pub.target.maxSegment())
	if steps == nil {
		q.pub.target.makeRoom(r.rendition, s.Path, s.Duration)
		return
	}
	q.pub.env.metrics.TooLong.WithLabelValues(q.pub.name, metrics.Split).Inc()
	q.pub.env.faults.Of("too long split", q.pub.name).Warn(q.pub.log, "segment is longer than the target duration: it is published in pieces (if that recurs, raise channels.*.target_duration"+r.orEncoder("lower -hls_time")+")",
		"rendition", r.name, "file", s.Path, "duration", s.Duration, "target_duration", r.targetDuration(), "pieces", len(steps))
	for i := range steps {
		steps[i].EachUpload(q.pub.store.Retain)
	}
	r.held = append(steps, r.held[1:]...)
	s.Upload.Copied = true
	s.EachUpload(q.pub.store.Release)
}

// Where key frames are irregular, segments of two seconds follow segments of ten. Players request a
// playlist once per target duration, and Chromium's own player continues with the last three
// segments in it: it would miss the others. So consecutive segments that are short in comparison
// with the target duration are merged into one.

const (
	minMergeTarget = 4 * time.Second // no merging below this target duration
	maxPerTarget   = 3               // segments that may come within one target duration
)

// mergeShort merges r's next step with those after it if they are short. It reports false where the
// step has to wait for more of them.
func (q *sequencer) mergeShort(r *input, now time.Time) bool {
	r.joinBy = time.Time{}
	first, target := &r.held[0], time.Duration(q.pub.target.maxSegment())*time.Second
	short, enough := target/maxPerTarget-roundOff, target/2-roundOff // audio is up to a frame shorter, and has to be merged like its video
	if target < minMergeTarget || q.pub.target.maxSegment() == q.pub.target.configured() || r.feed != nil || first.Duration >= short || !isMergeable(first) {
		return true
	}
	n, lasts := 1, first.Duration
	for n < len(r.held) && lasts < enough && canMerge(&r.held[n-1], &r.held[n]) && sequence.Seconds(lasts+r.held[n].Duration) <= q.pub.target.maxSegment() {
		lasts += r.held[n].Duration
		n++
	}
	until := first.Upload.Done.Add(target)
	if lasts < enough && n == len(r.held) && !r.ending && !q.leaving && !r.in.Drained() && now.Before(until) {
		r.joinBy = until
		return false
	}
	if n > 1 && !q.pub.env.full() {
		r.held = append([]sequence.Step{q.pub.remuxer.Join(r.held[:n], lasts)}, r.held[n:]...)
		q.pub.env.metrics.Gathered.WithLabelValues(q.pub.name).Add(float64(n))
	}
	return true
}

// isMergeable reports whether a step is a segment whose bytes can be concatenated with those of
// another.
func isMergeable(s *sequence.Step) bool {
	if s.Upload == nil || s.Upload.Format != pushed.TS && s.Upload.Format != pushed.FMP4 || s.FromFeed || s.Tags.Encrypted() {
		return false
	}
	if s.Init != nil {
		s.Upload.Complete(s.Init.Probe.Init)
	}
	return s.Upload.Timed
}

// canMerge reports whether a step continues the one before without anything that a decoder would
// notice.
func canMerge(before, s *sequence.Step) bool {
	if s.NewRun || s.Discontinuity || s.Gap || daterange.Turns(s.Marks) || !isMergeable(s) || s.Upload.Format != before.Upload.Format || (s.Init == nil) != (before.Init == nil) {
		return false
	}
	if s.Init != nil && s.Init.Digest != before.Init.Digest || !pushed.SameTracks(before.Upload.Tracks, s.Upload.Tracks, false) {
		return false
	}
	return pushed.TimeDifference(s.Upload.Start, before.Upload.Start+before.Duration, s.Upload.Format.Wraps()).Abs() <= pushed.Continuity
}
