package ingest

import (
	"cmp"
	"time"

	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/metrics"
)

// roundOff is by how much a first segment may be longer than the target duration that is
// learned from it: audio can be cut only between its frames.
const roundOff = 100 * time.Millisecond

// start gives a channel without a target duration the one that its encoder requests.
func (q *sequencer) start(requested int, now time.Time) {
	if q.pub.Rule().Target == 0 {
		q.pub.Start(min(requested, cmp.Or(q.usual, requested)), now)
	}
}

// FollowParent fits the target durations of a hidden channel to those of the channel that it is spliced into, and returns
// the seconds of that; 0: it has none, or has ended.
func (c *Channel) FollowParent() (usual int) {
	q := c.seq
	q.usual = q.parent.Rule().Target
	if q.parent.Renditions().Ended() {
		q.usual = 0
	}
	q.pub.RaiseTarget(q.usual, "")
	q.partTarget = cmp.Or(q.parent.Rule().Part, q.partTarget) // parts of all encoders have to fit one playlist
	return q.usual
}

// maxSegment returns how many seconds a segment may last without changing the target duration that viewers get.
func (q *sequencer) maxSegment() int { return cmp.Or(q.usual, q.pub.Rule().Target) }

// split splits r's next step, which is longer than maxSegment. Where it cannot, the packager raises the target duration.
func (q *sequencer) split(r *Input) {
	s := r.held[0]
	steps := q.remuxer.Split(&s, q.maxSegment())
	if steps == nil {
		return
	}
	q.pub.Env.Metrics.TooLong.WithLabelValues(q.pub.Name, metrics.Split).Inc()
	q.pub.Env.Faults.Of("too long split", q.pub.Name).Warn(q.pub.Log, "segment is longer than the target duration: it is published in pieces (if that recurs, raise channels.*.target_duration"+r.OrEncoder("lower -hls_time")+")",
		"rendition", r.Name, "file", s.Path, "duration", s.Duration, "target_duration", r.TargetDuration(), "pieces", len(steps))
	for i := range steps {
		steps[i].EachUpload(q.pub.Store.Retain)
	}
	r.held = append(steps, r.held[1:]...)
	s.Upload.Copied = true
	s.EachUpload(q.pub.Store.Release)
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
func (q *sequencer) mergeShort(r *Input, now time.Time) bool {
	r.joinBy = time.Time{}
	first, target := &r.held[0], time.Duration(q.maxSegment())*time.Second
	short, enough := target/maxPerTarget-roundOff, target/2-roundOff // audio is up to a frame shorter, and has to be merged like its video
	if target < minMergeTarget || target == (q.pub.Config.TargetDuration+time.Second-1).Truncate(time.Second) || r.feed != nil || first.Duration >= short || !isMergeable(first) {
		return true
	}
	n, lasts := 1, first.Duration
	for n < len(r.held) && lasts < enough && canMerge(&r.held[n-1], &r.held[n]) && sequence.Seconds(lasts+r.held[n].Duration) <= q.maxSegment() {
		lasts += r.held[n].Duration
		n++
	}
	until := first.Upload.Done.Add(target)
	if lasts < enough && n == len(r.held) && !r.ending && !q.leaving && !r.Reorder.Drained() && now.Before(until) {
		r.joinBy = until
		return false
	}
	if n > 1 && !q.pub.Env.Full() {
		r.held = append([]sequence.Step{q.remuxer.Join(r.held[:n], lasts)}, r.held[n:]...)
		q.pub.Env.Metrics.Gathered.WithLabelValues(q.pub.Name).Add(float64(n))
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
