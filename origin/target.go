package origin

import (
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/live"
	"weir/origin/internal/media"
	"weir/origin/internal/remux"
	"weir/origin/internal/sequence"
)

// The target duration is the one that the operator configured, else the one in the encoder's first
// playlist. Either can turn out to be too short: copied films, cameras and x264's defaults have
// irregular key frames, and an encoder may restart with another -hls_time. No picture is dropped
// for that. The target duration rises with the segment that needs it, as it does in FFmpeg's own
// playlists, and falls again when no listed segment needs it ([decision 018]). Segments are split
// at key frames instead where the operator configured a shorter target duration, and where the
// first segment that is too long makes only a few pieces.
//
// [decision 018]: docs/decisions/018-the-target-follows-the-encoder.md

// longSegmentsExpire is how long an encoder must make no segment that is too long before earlier
// ones stop counting.
const longSegmentsExpire = 10 * time.Minute

// An targetNeed is the target duration, in seconds, that one run of an encoder needs.
type targetNeed struct {
	told         int       // in its first playlist
	needed       int       // by its segments, once more than one was too long
	longSegments int       // how many were too long
	lastLong     time.Time // the date of the last of them
}

// expire forgets segments that were too long if the last of them is long before date.
func (a *targetNeed) expire(date time.Time) {
	if a.longSegments > 0 && date.Sub(a.lastLong) > longSegmentsExpire {
		a.longSegments, a.needed = 0, 0
	}
}

// configuredTarget returns the operator's target duration in whole seconds; 0: it is learned.
func (pub *publication) configuredTarget() int {
	return int((pub.config.TargetDuration + time.Second - 1) / time.Second)
}

// maxSegment returns how many seconds r's next segment may last without being split. After the
// target duration had to rise above the configured one, the latter counts again once the segment
// that needed it has left the window: otherwise segments that can be split would keep it up.
func (pub *publication) maxSegment(r *rendition) int {
	target := r.targetDuration()
	listed := max(pub.rule.window, 3*target) + target + time.Second/2 // half a second off, so that all renditions decide alike
	if n := pub.configuredTarget(); n > 0 && r.date.Sub(pub.lastUnsplit) > listed {
		return n
	}
	return pub.rule.target
}

// splitOrRaiseTarget makes room for r's next step, which is longer than [publication.maxSegment].
// Where the operator configured the target duration and the segment can be split at key frames, it
// is published in pieces; otherwise the target duration rises.
func (pub *publication) splitOrRaiseTarget(r *rendition) {
	s := r.held[0]
	r.asks.expire(r.date)
	var steps []sequence.Step
	switch {
	case pub.configuredTarget() > 0:
		if steps = pub.remuxer.Split(&s, pub.configuredTarget(), remux.MaxPieces); steps == nil {
			pub.lastUnsplit = sequence.Later(pub.lastUnsplit, r.date)
		}
		if steps == nil && sequence.Seconds(s.Duration) <= pub.rule.target {
			return // it has room already
		}
	case pub.standby: // viewers get none of the pieces at once, and its later segments stay as they are
		steps = pub.remuxer.Split(&s, pub.rule.target, remux.MaxPieces)
	case r.asks.longSegments == 0: // it may be the only one, of an encoder that caught up after a pause
		steps = pub.remuxer.Split(&s, pub.rule.target, maxPerTarget)
	}
	if steps == nil || pub.configuredTarget() == 0 && !pub.standby {
		r.asks.longSegments, r.asks.lastLong = r.asks.longSegments+1, r.date
	}
	became := "raised"
	if steps != nil {
		became = "split"
	}
	pub.env.metrics.TooLong.WithLabelValues(pub.name, became).Inc()
	if line := pub.env.faults.Of("too long "+became, pub.name); line != nil {
		what := "the target duration rises (see channels.*.target_duration and -hls_time, and -g for more frequent key frames)"
		if steps != nil {
			what = "it is published in pieces (raise channels.*.target_duration, or lower -hls_time)"
		}
		line.Warn(pub.log, "segment is longer than the target duration: "+what,
			"rendition", r.name, "file", s.Path, "duration", s.Duration, "target_duration", r.targetDuration(), "pieces", len(steps))
	}
	if steps == nil {
		if r.asks.longSegments > 1 {
			r.asks.needed = max(r.asks.needed, sequence.Seconds(s.Duration))
		}
		pub.retarget(sequence.Seconds(s.Duration))
		return
	}
	for i := range steps {
		steps[i].EachUpload(pub.store.Retain)
	}
	r.held = append(steps, r.held[1:]...)
	s.Upload.Copied = true
	s.EachUpload(pub.store.Release)
}

// neededTarget returns the target duration, in seconds, that the config and the present runs of the
// encoders need.
func (pub *publication) neededTarget() int {
	n := pub.configuredTarget()
	for _, r := range pub.renditions {
		if !r.gone {
			r.asks.expire(r.date)
			if n = max(n, r.asks.needed); pub.configuredTarget() == 0 {
				n = max(n, r.asks.told)
			}
		}
	}
	return n
}

// lowerTarget lowers the target duration to what the config, the encoders and the listed segments
// still need.
func (pub *publication) lowerTarget() {
	least := pub.neededTarget()
	if least == 0 || least >= pub.rule.target {
		return
	}
	for _, r := range pub.renditions {
		if r.gone && r.newWindow {
			continue // if it comes back, it lists none of its old segments
		}
		for _, s := range r.log[r.from:] {
			if least = max(least, sequence.Seconds(s.Duration)); least >= pub.rule.target {
				return
			}
		}
		if r.open != nil {
			return // it began under the present target duration
		}
	}
	pub.retarget(least)
}

// followTarget gives a follower the leader's target duration and time to block, and reports whether the former has
// changed. It keeps a longer one while it lists a segment that needs it: after a split the leader may never have had that.
func (pub *publication) followTarget(leaders int, block time.Duration) (changed bool) {
	rule, target := pub.rule, leaders
	if leaders < rule.target {
		target = max(target, pub.longestListed())
	}
	changed = target != rule.target
	if rule.setTarget(target, &pub.config); target == leaders {
		rule.block = block
	}
	return changed
}

// longestListed returns the seconds of the longest segment in the playlists, except those that have stood still for a
// window. The leader never moves one that only this origin has.
func (pub *publication) longestListed() (seconds int) {
	since := pub.renditions.latest().Add(-max(pub.rule.window, 3*pub.rule.targetDuration()))
	for _, r := range pub.renditions {
		if r.gone && r.newWindow || r.last.Before(since) {
			continue
		}
		seconds = max(seconds, sequence.Seconds(live.Total(r.parts)))
		for _, s := range r.log[r.from:] {
			seconds = max(seconds, sequence.Seconds(s.Duration))
		}
	}
	return seconds
}

// retarget changes the target duration, in seconds, in the playlists of all renditions.
func (pub *publication) retarget(target int) {
	pub.log.Info("target duration of the playlists changes", "from", pub.rule.targetDuration(), "to", time.Duration(target)*time.Second)
	pub.rule.setTarget(target, &pub.config)
	pub.publishTarget()
}

// publishTarget brings a new target duration into the playlists of all renditions.
func (pub *publication) publishTarget() {
	for _, r := range pub.renditions {
		r.in.Hold = pub.rule.hold
		r.bw.Target, r.iframeBandwidth.Target = r.rule.targetDuration(), r.rule.targetDuration()
		if len(r.log) > r.from && !r.gone && !r.ended {
			r.publishVersion()
		}
	}
	pub.recordChannel()
}

// setTarget sets the target duration, in seconds, and what is derived from it.
func (x *rule) setTarget(target int, d *Channel) {
	x.target = target
	if x.hold = d.HoldFor; x.hold == 0 {
		x.hold = x.targetDuration() * 3 / 2
	}
	x.block = d.blockFor(target)
}

// silence is how long a rendition may publish nothing and still count as running.
func (x *rule) silence() time.Duration { return 2*x.targetDuration() + x.hold }

func (x *rule) targetDuration() time.Duration { return time.Duration(x.target) * time.Second }

// defaultBlock is how long a blocking request waits at most where the operator did not configure
// it: hls.js gives up after 10 s without a byte, and then counts an error.
const defaultBlock = 9 * time.Second

// blockFor returns how long a blocking request may wait: "if the wait is longer than three target
// durations the Server SHOULD return 503" (HLSbis 6.2.5.2).
func (c *Channel) blockFor(target int) time.Duration {
	most := 3 * time.Duration(target) * time.Second
	if c.BlockFor == 0 {
		return min(most, defaultBlock)
	}
	return min(most, c.BlockFor)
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
func (pub *publication) mergeShort(r *rendition, now time.Time) bool {
	r.joinBy = time.Time{}
	first, target := &r.held[0], r.targetDuration()
	if target < minMergeTarget || pub.rule.target == pub.configuredTarget() || r.feed != nil || first.Duration >= target/maxPerTarget || !isMergeable(first) {
		return true
	}
	if 0 < pub.usualTarget && pub.usualTarget < pub.rule.target {
		return true // the segment that raised it was never on air, and viewers have a shorter one
	}
	n, lasts := 1, first.Duration
	for n < len(r.held) && lasts < target/2 && canMerge(&r.held[n-1], &r.held[n]) && sequence.Seconds(lasts+r.held[n].Duration) <= pub.rule.target {
		lasts += r.held[n].Duration
		n++
	}
	until := first.Upload.Done.Add(target)
	if lasts < target/2 && n == len(r.held) && !r.ending && !pub.leaving && !r.in.Drained() && now.Before(until) {
		r.joinBy = until
		return false
	}
	if n > 1 && !pub.env.full() {
		r.held = append([]sequence.Step{pub.remuxer.Join(r.held[:n], lasts)}, r.held[n:]...)
		pub.env.metrics.Gathered.WithLabelValues(pub.name).Add(float64(n))
	}
	return true
}

// isMergeable reports whether a step is a segment whose bytes can be concatenated with those of
// another.
func isMergeable(s *sequence.Step) bool {
	if s.Upload == nil || s.Upload.Format != media.TS && s.Upload.Format != media.FMP4 || s.FromFeed || s.Tags.Encrypted() {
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
	if s.Init != nil && s.Init.Digest != before.Init.Digest || !media.SameTracks(before.Upload.Tracks, s.Upload.Tracks, false) {
		return false
	}
	return media.TimeDifference(s.Upload.Start, before.Upload.Start+before.Duration, s.Upload.Format.Wraps()).Abs() <= media.Continuity
}

// usualDuration returns the second longest of the last four segments' durations. A single long one is an outage of the
// encoder, and says nothing about when its next segment is due.
func (r *rendition) usualDuration() time.Duration {
	log := r.log[max(r.from, len(r.log)-4):]
	var longest, second time.Duration
	for _, s := range log {
		longest, second = max(longest, s.Duration), max(second, min(longest, s.Duration))
	}
	if len(log) == 1 {
		second = longest
	}
	return second
}

// followRule takes over what the source says of all renditions.
func (pub *publication) followRule(in *publication) {
	if pub.rule.part == 0 && in.rule.part > 0 {
		pub.enableParts(in.rule.part, time.Now())
	}
	if in.expected != nil && in.expected != pub.expected {
		pub.expected = in.expected
		pub.recordChannel()
	}
}
