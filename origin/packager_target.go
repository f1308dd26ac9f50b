package origin

import (
	"cmp"
	"sync/atomic"
	"time"

	"weir/origin/internal/archive"
	"weir/origin/internal/metrics"
	"weir/origin/internal/pair"
	"weir/origin/internal/recording"
	"weir/origin/internal/sequence"
)

// A pubTarget chooses the target durations of a publication.
//
// The target duration is the one that the operator configured, else the one in the encoder's first
// playlist. Apple's players stop when it changes, so a longer segment is split at its key frames.
// Only where that is impossible does the target duration rise, since frames would be lost otherwise.
// It never falls while the channel runs. It is set anew when a channel that has ended starts again,
// and when the operator has configured another value ([decision 018]).
//
// [decision 018]: docs/decisions/018-the-target-follows-the-encoder.md
type pubTarget struct {
	pub     *publication
	current atomic.Int32 // in seconds, for readers without the lock; 0: not known yet

	parent *publication // of a hidden publication
	// usual is the target duration of the parent; 0: it has none, or has ended. FFmpeg makes one
	// long segment while it cannot reach an origin, and states that in its playlists.
	usual int
}

// rule is how a channel publishes, once its target duration is known. The channel's lock guards it.
// Viewers read what never changes from [playback.Rendition], and the rest from versions of the playlist.
type rule struct {
	epoch     string // begins the names of new segments
	window    time.Duration
	retention time.Duration
	dvr       time.Duration // how long the playlist of an open span grows
	archived  bool          // the disk keeps segments until the bucket has them
	end       bool          // EXT-X-ENDLIST of the encoder ends the rendition
	first     uint64        // media sequence number of the first segment
	versions  uint64        // of all renditions so far

	chosen     time.Time // when the target duration was learned or configured; since then it has only risen
	configured int       // the target duration in the config at that time; 0: none

	target int           // seconds
	hold   time.Duration // how long a listed segment may be missing before it becomes a gap
	block  time.Duration // how long a request may wait for what is not published yet
	part   time.Duration // PART-TARGET; 0: nothing is published by parts, or it is not known yet
}

// least is the shortest duration that a playlist may list: "The server MUST NOT remove a Media
// Segment from a Playlist file without an EXT-X-ENDLIST tag if that would produce a Playlist whose
// duration is less than three times the target duration" (HLSbis 6.2.2). An eighth of a target
// duration less than the window is enough, so that all renditions begin with the same segment: audio
// segments end up to a frame off the video's, and hls.js 1.7.4 leaves out parts of audio that begins
// earlier.
func (r *rule) least() time.Duration {
	target := r.targetDuration()
	return max(r.window-target/8, 3*target)
}

// silence is how long a rendition may publish nothing and still count as running.
func (x *rule) silence() time.Duration { return 2*x.targetDuration() + x.hold }

func (x *rule) targetDuration() time.Duration { return time.Duration(x.target) * time.Second }

// defaultTarget is the length in seconds to cut segments to where neither config nor encoder gives one.
const defaultTarget = 2

// defaultBlock is how long a blocking request waits at most where the operator did not configure
// it: hls.js gives up after 10 s without a byte, and then counts an error.
const defaultBlock = 9 * time.Second

// learn sets the rule of the channel, by its config and the target duration that its encoder requests. Only the target
// duration may change later.
func (t *pubTarget) learn(requested int) {
	target := t.configured()
	if target == 0 {
		target = min(requested, cmp.Or(t.usual, requested))
	}
	t.setRule(target, secondsSince2025(t.pub.since))
	t.pub.rule.chosen, t.pub.rule.configured = time.Now(), t.configured()
	t.pub.touch()
	t.pub.log.Info("channel starts to publish", "target_duration", time.Duration(target)*time.Second, "learned", t.configured() == 0, "epoch", t.pub.epoch)
}

// setRule sets the rule of a channel with a target duration in seconds, whose first media sequence
// number is first.
func (t *pubTarget) setRule(target int, first uint64) {
	d := &t.pub.config
	t.pub.rule = &rule{epoch: t.pub.epoch, end: d.EndWithEncoder, first: first, window: d.Window, retention: d.Retention, dvr: archive.Reach(d.DVR, d.Archive), archived: d.Archive > 0}
	t.set(target)
}

// seconds returns the target duration in seconds, or defaultTarget while it is not known.
func (t *pubTarget) seconds() int {
	if t.pub.rule != nil {
		return t.pub.rule.target
	}
	return cmp.Or(t.configured(), defaultTarget)
}

// duration is seconds as a duration.
func (t *pubTarget) duration() time.Duration { return time.Duration(t.seconds()) * time.Second }

// part returns PART-TARGET; 0: there is none yet.
func (t *pubTarget) part() time.Duration {
	if t.pub.rule == nil {
		return 0
	}
	return t.pub.rule.part
}

// configured returns the operator's target duration in whole seconds; 0: it is learned.
func (t *pubTarget) configured() int {
	return int((t.pub.config.TargetDuration + time.Second - 1) / time.Second)
}

// maxSegment returns how many seconds a segment may last without changing the target duration that viewers get.
func (t *pubTarget) maxSegment() int { return cmp.Or(t.usual, t.pub.rule.target) }

// splitAbove returns how many seconds an upload may last before it is split; 0: it is not known. It takes no lock.
func (t *pubTarget) splitAbove() int { return cmp.Or(int(t.current.Load()), t.configured()) }

// maxSpare bounds the seconds by which the target duration rises beyond the segment that needs it. Viewers start three
// target durations behind live.
const maxSpare = 6

// enableParts has all renditions published by parts from now on.
func (t *pubTarget) enableParts(target time.Duration) {
	t.pub.rule.part = target
	t.pub.touch()
	t.pub.log.Info("channel is published by parts from now on (low-latency HLS)", "part_target", target, "learned", t.pub.config.PartTarget == 0)
	for _, r := range t.pub.renditions {
		r.publishVersion()
	}
}

// makeRoom raises the target duration if a segment of r does not fit. It adds half of the segment's duration, so that
// one rise also covers the somewhat longer segments that tend to follow.
func (t *pubTarget) makeRoom(r *rendition, file string, lasts time.Duration) {
	needed := sequence.Seconds(lasts)
	if needed <= t.pub.rule.target {
		return
	}
	if t.pub.hidden() { // the channel makes room if the segment goes on air
		t.change(needed)
		return
	}
	t.pub.env.metrics.TooLong.WithLabelValues(t.pub.name, metrics.Raised).Inc()
	t.raise(min(needed+min((needed+1)/2, maxSpare), max(needed, sequence.MaxRaised)),
		"a segment is too long and has no key frame to split it at", r.orEncoder("lower -g and -hls_time"), "rendition", r.name, "file", file, "duration", lasts)
}

// raise raises the target duration that viewers get, and warns the operator.
func (t *pubTarget) raise(target int, why, remedy string, args ...any) {
	t.pub.log.Warn("the target duration rises, which stops Apple's players: "+why+" (set channels.*.target_duration to the longest distance of the source's key frames"+remedy+")",
		append(args, "from", t.pub.rule.targetDuration(), "to", time.Duration(target)*time.Second)...)
	t.change(target)
}

// relearn forgets what a channel learned before it ended. It is called before each segment, with the target
// duration that the encoder requests.
func (t *pubTarget) relearn(requested int, now time.Time) {
	if t.pub.renditions.ended() && !t.pub.rule.chosen.After(t.pub.renditions.latest()) {
		t.reset(cmp.Or(t.configured(), requested), now)
	}
}

// applyConfigured replaces the target duration if the operator has configured another value since it was chosen.
func (t *pubTarget) applyConfigured(now time.Time) {
	if n := t.configured(); t.pub.rule != nil && n > 0 && n != t.pub.rule.configured {
		t.reset(n, now)
	}
}

// reset chooses the target duration anew. A lower one begins new windows, since it cannot be in one playlist with
// the segments so far.
func (t *pubTarget) reset(target int, now time.Time) {
	t.pub.rule.chosen, t.pub.rule.configured = after(sequence.Later(t.pub.rule.chosen, t.pub.renditions.latest()), now), t.configured()
	if target == t.pub.rule.target {
		t.pub.touch()
		return
	}
	for _, r := range t.pub.renditions {
		if target < t.pub.rule.target && len(r.log) > 0 {
			t.pub.writer(r).close(now)
			r.newWindow = true
		}
	}
	t.pub.log.Info("the target duration is set anew", "from", t.pub.rule.targetDuration(), "to", time.Duration(target)*time.Second)
	t.change(target)
}

// follow gives a follower the leader's target duration and time to block. It keeps a longer one of its own unless
// the leader has chosen anew since: the leader adopts it in [pubTarget.adopt].
func (t *pubTarget) follow(leader *recording.ChannelState, block time.Duration) {
	rule, was := t.pub.rule, t.pub.rule.target
	target := max(was, leader.Target)
	if leader.TargetChosen.After(rule.chosen) {
		target = leader.Target
	}
	rule.chosen, rule.configured = leader.TargetChosen, leader.TargetConfigured
	if t.set(target); target == leader.Target {
		rule.block = block
	}
	if target != was {
		t.publish()
	}
}

// adopt gives a leader the target duration of its follower, if that has risen while the two were apart.
func (t *pubTarget) adopt(follower *pair.Holding) {
	if t.pub.rule != nil && follower.Target > t.pub.rule.target && follower.Target <= sequence.MaxRaised && !t.pub.rule.chosen.After(follower.TargetChosen) {
		t.raise(follower.Target, "the other origin has raised it while the two were apart", "")
	}
}

// change changes the target duration, in seconds, in the playlists of all renditions.
func (t *pubTarget) change(target int) {
	t.set(target)
	t.publish()
}

// publish brings a new target duration into the playlists of all renditions.
func (t *pubTarget) publish() {
	for _, r := range t.pub.renditions {
		r.updateHold()
		r.bw.Target, r.iframeBandwidth.Target = r.rule.targetDuration(), r.rule.targetDuration()
		if len(r.log) > r.from && !r.gone && !r.ended {
			r.publishVersion()
		}
	}
	t.pub.touch()
}

// set sets the target duration, in seconds, and what is derived from it.
func (t *pubTarget) set(target int) {
	x, d := t.pub.rule, &t.pub.config
	t.current.Store(int32(target))
	x.target = target
	if x.hold = d.HoldFor; x.hold == 0 {
		x.hold = x.targetDuration() * 3 / 2
	}
	x.block = d.blockFor(target)
}

// followParent fits the target durations of a hidden publication to those of the channel that it feeds.
func (t *pubTarget) followParent() {
	pub, parent := t.pub, t.parent
	if parent.rule == nil {
		return
	}
	if t.usual = parent.rule.target; parent.renditions.ended() {
		t.usual = 0
	}
	if pub.rule != nil && pub.rule.target < t.usual {
		t.change(t.usual)
	}
	if t.part() == 0 && parent.rule.part > 0 {
		pub.config.PartTarget = parent.rule.part // parts of all encoders have to fit one playlist
	}
}

// orEncoder returns a remedy in FFmpeg's options as the end of a warning, unless the rendition comes from weir's own encoder.
func (e *encoding) orEncoder(remedy string) string {
	if e.managed {
		return ""
	}
	return ", or " + remedy
}

// updateHold has r wait for missing segments as long as the target duration allows. A wait that is under way keeps its
// deadline, or r would stall while the rendition that raised the target duration goes on.
func (r *rendition) updateHold() {
	if r.in.Due().IsZero() {
		r.in.Hold = r.rule.hold
	}
}
