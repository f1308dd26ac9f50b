package origin

import (
	"cmp"
	"slices"
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/metrics"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/sequence"
)

// The target duration is the one that the operator configured, else the one in the encoder's first
// playlist. Apple's players stop when it changes, so a longer segment is split at its key frames.
// Only where that is impossible does the target duration rise, since frames would be lost otherwise.
// It never falls while the channel runs. It is set anew when a channel that has ended starts again,
// and when the operator has configured another value ([decision 018]).
//
// [decision 018]: docs/decisions/018-the-target-follows-the-encoder.md

// configuredTarget returns the operator's target duration in whole seconds; 0: it is learned.
func (pub *publication) configuredTarget() int {
	return int((pub.config.TargetDuration + time.Second - 1) / time.Second)
}

// maxSegment returns how many seconds a segment may last without changing the target duration that viewers get.
func (pub *publication) maxSegment() int { return cmp.Or(pub.usualTarget, pub.rule.target) }

// splitOrRaiseTarget makes room for r's next step, which is longer than [publication.maxSegment].
func (pub *publication) splitOrRaiseTarget(r *rendition) {
	s := r.held[0]
	steps := pub.remuxer.Split(&s, pub.maxSegment())
	if steps == nil {
		pub.makeRoom(r, s.Path, s.Duration)
		return
	}
	pub.env.metrics.TooLong.WithLabelValues(pub.name, metrics.Split).Inc()
	pub.env.faults.Of("too long split", pub.name).Warn(pub.log, "segment is longer than the target duration: it is published in pieces (if that recurs, raise channels.*.target_duration"+r.orEncoder("lower -hls_time")+")",
		"rendition", r.name, "file", s.Path, "duration", s.Duration, "target_duration", r.targetDuration(), "pieces", len(steps))
	for i := range steps {
		steps[i].EachUpload(pub.store.Retain)
	}
	r.held = append(steps, r.held[1:]...)
	s.Upload.Copied = true
	s.EachUpload(pub.store.Release)
}

// maxSpare bounds the seconds by which the target duration rises beyond the segment that needs it. Viewers start three
// target durations behind live.
const maxSpare = 6

// makeRoom raises the target duration if a segment of r does not fit. It adds half of the segment's duration, so that
// one rise also covers the somewhat longer segments that tend to follow.
func (pub *publication) makeRoom(r *rendition, file string, lasts time.Duration) {
	needed := sequence.Seconds(lasts)
	if needed <= pub.rule.target {
		return
	}
	if pub.hidden { // the channel makes room if the segment goes on air
		pub.retarget(needed)
		return
	}
	pub.env.metrics.TooLong.WithLabelValues(pub.name, metrics.Raised).Inc()
	pub.raiseTarget(min(needed+min((needed+1)/2, maxSpare), max(needed, sequence.MaxRaised)),
		"a segment is too long and has no key frame to split it at", r.orEncoder("lower -g and -hls_time"), "rendition", r.name, "file", file, "duration", lasts)
}

// raiseTarget raises the target duration that viewers get, and warns the operator.
func (pub *publication) raiseTarget(target int, why, remedy string, args ...any) {
	pub.log.Warn("the target duration rises, which stops Apple's players: "+why+" (set channels.*.target_duration to the longest distance of the source's key frames"+remedy+")",
		append(args, "from", pub.rule.targetDuration(), "to", time.Duration(target)*time.Second)...)
	pub.retarget(target)
}

// orEncoder returns a remedy in FFmpeg's options as the end of a warning, unless r comes from weir's own encoder.
func (r *rendition) orEncoder(remedy string) string {
	if r.managed {
		return ""
	}
	return ", or " + remedy
}

// hasEndedAll reports whether the channel has ended for its viewers, and has published nothing since.
func (pub *publication) hasEndedAll() bool {
	ended := func(r *rendition) bool { return r.ended }
	runs := func(r *rendition) bool { return !r.ended && !r.gone && len(r.log) > 0 }
	return slices.ContainsFunc(pub.renditions, ended) && !slices.ContainsFunc(pub.renditions, runs)
}

// relearnTarget forgets what a channel learned before it ended. It is called before each segment, with the target
// duration that the encoder asks for.
func (pub *publication) relearnTarget(asked int, now time.Time) {
	if pub.hasEndedAll() && !pub.rule.chosen.After(pub.renditions.latest()) {
		pub.resetTarget(cmp.Or(pub.configuredTarget(), asked), now)
	}
}

// applyConfiguredTarget replaces the target duration if the operator has configured another value since it was chosen.
func (pub *publication) applyConfiguredTarget(now time.Time) {
	if n := pub.configuredTarget(); pub.rule != nil && n > 0 && n != pub.rule.configured {
		pub.resetTarget(n, now)
	}
}

// resetTarget chooses the target duration anew. A lower one begins new windows, since it cannot be in one playlist with
// the segments so far.
func (pub *publication) resetTarget(target int, now time.Time) {
	pub.rule.chosen, pub.rule.configured = after(sequence.Later(pub.rule.chosen, pub.renditions.latest()), now), pub.configuredTarget()
	if target == pub.rule.target {
		pub.recordChannel()
		return
	}
	for _, r := range pub.renditions {
		if target < pub.rule.target && len(r.log) > 0 {
			pub.closeFeed(r, now)
			r.newWindow = true
		}
	}
	pub.log.Info("the target duration is set anew", "from", pub.rule.targetDuration(), "to", time.Duration(target)*time.Second)
	pub.retarget(target)
}

// followTarget gives a follower the leader's target duration and time to block. It keeps a longer one of its own unless
// the leader has chosen anew since: the leader adopts it in [publication.adoptTarget].
func (pub *publication) followTarget(leader *recording.ChannelState, block time.Duration) {
	rule, was := pub.rule, pub.rule.target
	target := max(was, leader.Target)
	if leader.TargetChosen.After(rule.chosen) {
		target = leader.Target
	}
	rule.chosen, rule.configured = leader.TargetChosen, leader.TargetConfigured
	if pub.setTarget(target); target == leader.Target {
		rule.block = block
	}
	if target != was {
		pub.publishTarget()
	}
}

// adoptTarget gives a leader the target duration of its follower, if that has risen while the two were apart.
func (pub *publication) adoptTarget(follower *pair.Holding) {
	if pub.rule != nil && follower.Target > pub.rule.target && follower.Target <= sequence.MaxRaised && !pub.rule.chosen.After(follower.TargetChosen) {
		pub.raiseTarget(follower.Target, "the other origin has raised it while the two were apart", "")
	}
}

// retarget changes the target duration, in seconds, in the playlists of all renditions.
func (pub *publication) retarget(target int) {
	pub.setTarget(target)
	pub.publishTarget()
}

// publishTarget brings a new target duration into the playlists of all renditions.
func (pub *publication) publishTarget() {
	for _, r := range pub.renditions {
		r.updateHold()
		r.bw.Target, r.iframeBandwidth.Target = r.rule.targetDuration(), r.rule.targetDuration()
		if len(r.log) > r.from && !r.gone && !r.ended {
			r.publishVersion()
		}
	}
	pub.recordChannel()
}

// updateHold has r wait for missing segments as long as the target duration allows. A wait that is under way keeps its
// deadline, or r would stall while the rendition that raised the target duration goes on.
func (r *rendition) updateHold() {
	if r.in.Due().IsZero() {
		r.in.Hold = r.rule.hold
	}
}

// setTarget sets the target duration, in seconds, and what is derived from it.
func (pub *publication) setTarget(target int) {
	x, d := pub.rule, &pub.config
	pub.splitAbove.Store(int32(target))
	x.target = target
	if x.hold = d.HoldFor; x.hold == 0 {
		x.hold = x.targetDuration() * 3 / 2
	}
	x.block = d.blockFor(target)
}

// listedTarget returns the target duration of r's playlist. It exceeds the channel's only while a window from before
// [publication.resetTarget] is still listed.
func (r *rendition) listedTarget() int {
	var longest time.Duration
	for _, s := range r.log[r.from:] {
		longest = max(longest, s.Duration)
	}
	return max(r.rule.target, sequence.Seconds(longest))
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
	first, target := &r.held[0], time.Duration(pub.maxSegment())*time.Second
	short, enough := target/maxPerTarget-roundOff, target/2-roundOff // audio is up to a frame shorter, and has to be merged like its video
	if target < minMergeTarget || pub.maxSegment() == pub.configuredTarget() || r.feed != nil || first.Duration >= short || !isMergeable(first) {
		return true
	}
	n, lasts := 1, first.Duration
	for n < len(r.held) && lasts < enough && canMerge(&r.held[n-1], &r.held[n]) && sequence.Seconds(lasts+r.held[n].Duration) <= pub.maxSegment() {
		lasts += r.held[n].Duration
		n++
	}
	until := first.Upload.Done.Add(target)
	if lasts < enough && n == len(r.held) && !r.ending && !pub.leaving && !r.in.Drained() && now.Before(until) {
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
