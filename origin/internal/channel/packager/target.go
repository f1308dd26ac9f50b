package packager

import (
	"cmp"
	"sync/atomic"
	"time"

	"weir/origin/internal/input/sequence"
	"weir/origin/internal/metrics"
	"weir/origin/internal/storage/archive"
	"weir/origin/internal/storage/recording"
)

// targets chooses the target durations of a publication.
//
// The target duration is the one that the operator configured, else the one in the encoder's first
// playlist. Apple's players stop when it changes, so a longer segment is split at its key frames.
// Only where that is impossible does the target duration rise, since frames would be lost otherwise.
// It never falls while the channel runs. It is set anew when a channel that has ended starts again,
// and when the operator has configured another value (docs/internals/decisions/live-channels.md).
type targets struct {
	pub      *Publication
	onDemand bool         // [Publication.Rest] was called
	current  atomic.Int32 // in seconds, for readers without the lock; 0: not known yet
}

// Rule is how a channel publishes, once its target duration is known. The channel's lock guards it.
// Viewers read what never changes from [live.Rendition], and the rest from versions of the playlist.
type Rule struct {
	Epoch     string // begins the names of new segments
	window    time.Duration
	retention time.Duration
	dvr       time.Duration // how long the playlist of an open span grows
	rotation  time.Duration // of keys
	archived  bool          // the disk keeps segments until the bucket has them
	End       bool          // EXT-X-ENDLIST of the encoder ends the rendition
	first     uint64        // media sequence number of the first segment
	bridged   uint64        // that of a segment before which [Writer.bridge] lists a gap; 0: none
	Versions  uint64        // of all renditions so far

	Chosen     time.Time // when the target duration was learned or configured; since then it has only risen
	configured int       // the target duration in the config at that time; 0: none

	Target int           // seconds
	Hold   time.Duration // how long a listed segment may be missing before it becomes a gap
	Block  time.Duration // how long a request may wait for what is not published yet
	Part   time.Duration // PART-TARGET; 0: nothing is published by parts, or it is not known yet
}

// least is the shortest duration that a playlist may list: "The server MUST NOT remove a Media
// Segment from a Playlist file without an EXT-X-ENDLIST tag if that would produce a Playlist whose
// duration is less than three times the target duration" (HLSbis 6.2.2). An eighth of a target
// duration less than the window is enough, so that all renditions begin with the same segment: audio
// segments end up to a frame off the video's, and hls.js 1.7.4 leaves out parts of audio that begins
// earlier.
func (x *Rule) least() time.Duration {
	target := x.targetDuration()
	return max(x.window-target/8, 3*target)
}

// silence is how long a rendition may publish nothing and still count as running.
func (x *Rule) silence() time.Duration { return 2*x.targetDuration() + x.Hold }

func (x *Rule) targetDuration() time.Duration { return time.Duration(x.Target) * time.Second }

// DefaultTarget is the length in seconds to cut segments to where neither config nor encoder gives one.
const DefaultTarget = 2

// defaultBlock is how long a blocking request waits at most where the operator did not configure
// it: hls.js gives up after 10 s without a byte, and then counts an error.
const defaultBlock = 9 * time.Second

// Start chooses the target duration of a channel that has none yet, or that starts again after it has ended: the
// configured one, else the one that its encoder requests. It changes nothing while the channel runs.
func (pub *Publication) Start(requested int, now time.Time) {
	t := &pub.target
	switch target := cmp.Or(t.configured(), requested); {
	case pub.rule == nil:
		t.setRule(target, secondsSince2025(pub.status.Since))
		pub.rule.Chosen, pub.rule.configured = time.Now(), t.configured()
		pub.status.Revision++
		pub.Log.Info("channel starts to publish", "target_duration", time.Duration(target)*time.Second, "learned", t.configured() == 0, "epoch", pub.status.Epoch)
	case pub.renditions.Ended() && !pub.rule.Chosen.After(pub.renditions.Latest()):
		t.reset(target, now)
	case pub.Rests(): // the last viewer may have left within the first GOP, whose length was then not learned
		pub.RaiseTarget(target, "")
	}
}

// setRule sets the rule of a channel with a target duration in seconds, whose first media sequence
// number is first.
func (t *targets) setRule(target int, first uint64) {
	d := &t.pub.Config
	t.pub.rule = &Rule{Epoch: t.pub.status.Epoch, End: d.EndWithEncoder, first: first, window: d.Window, retention: d.Retention, dvr: archive.Reach(d.DVR, d.Archive), archived: d.Archive > 0,
		rotation: t.pub.Env.KeyRotation}
	t.set(target)
}

// TargetDuration returns the target duration; while it is not known, the configured one or [DefaultTarget].
func (pub *Publication) TargetDuration() time.Duration {
	return time.Duration(cmp.Or(pub.SplitAbove(), DefaultTarget)) * time.Second
}

// configured returns the operator's target duration in whole seconds; 0: it is learned.
func (t *targets) configured() int {
	return int((t.pub.Config.TargetDuration + time.Second - 1) / time.Second)
}

// SplitAbove returns how many seconds an upload may last before it is split; 0: it is not known. It takes no lock.
func (pub *Publication) SplitAbove() int {
	return cmp.Or(int(pub.target.current.Load()), pub.target.configured())
}

// EnableParts has all renditions published by parts from now on. learned: the operator has not configured their target.
func (pub *Publication) EnableParts(target time.Duration, learned bool) {
	pub.rule.Part = target
	pub.status.Revision++
	pub.Log.Info("channel is published by parts from now on (low-latency HLS)", "part_target", target, "learned", learned)
	for _, r := range pub.renditions {
		r.publishVersion()
	}
}

// RaiseTarget raises a target duration that is below so many seconds. why is for the operator; "": no viewer is affected.
func (pub *Publication) RaiseTarget(target int, why string) {
	switch {
	case pub.rule == nil || target <= pub.rule.Target:
	case why == "":
		pub.target.change(target)
	default:
		pub.target.raise(target, why, "")
	}
}

// maxSpare bounds the seconds by which the target duration rises beyond the segment that needs it. Viewers start three
// target durations behind live.
const maxSpare = 6

// makeRoom raises the target duration if a segment of r does not fit. It adds half of the segment's duration, so that
// one rise also covers the somewhat longer segments that tend to follow.
func (t *targets) makeRoom(r *Rendition, file string, lasts time.Duration) {
	needed := sequence.Seconds(lasts)
	if needed <= t.pub.rule.Target {
		return
	}
	t.pub.Env.Metrics.TooLong.WithLabelValues(t.pub.Name, metrics.Raised).Inc()
	t.raise(min(needed+min((needed+1)/2, maxSpare), max(needed, sequence.MaxRaised)),
		"a segment is too long and has no key frame to split it at", r.OrEncoder("lower -g and -hls_time"), "rendition", r.Name, "file", file, "duration", lasts)
}

// raise raises the target duration that viewers get, and warns the operator.
func (t *targets) raise(target int, why, remedy string, args ...any) {
	t.pub.Log.Warn("the target duration rises, which stops Apple's players: "+why+" (set channels.*.target_duration to the longest distance of the source's key frames"+remedy+")",
		append(args, "from", t.pub.rule.targetDuration(), "to", time.Duration(target)*time.Second)...)
	t.change(target)
}

// applyConfigured replaces the target duration if the operator has configured another value since it was chosen, and
// ends the parts if they have turned those off.
func (t *targets) applyConfigured(now time.Time) {
	if x := t.pub.rule; x != nil && x.Part > 0 && t.pub.Config.NoParts {
		x.Part = 0
		t.publish()
	}
	if n := t.configured(); t.pub.rule != nil && n > 0 && n != t.pub.rule.configured {
		t.reset(n, now)
	}
}

// reset chooses the target duration anew. A lower one begins new windows, since it cannot be in one playlist with
// the segments so far.
func (t *targets) reset(target int, now time.Time) {
	t.pub.rule.Chosen, t.pub.rule.configured = After(sequence.Later(t.pub.rule.Chosen, t.pub.renditions.Latest()), now), t.configured()
	if target == t.pub.rule.Target {
		t.pub.status.Revision++
		return
	}
	for _, r := range t.pub.renditions {
		if target < t.pub.rule.Target && len(r.log) > 0 {
			t.pub.Writer(r).CloseSegment(now)
			r.newWindow = true
		}
	}
	t.pub.Log.Info("the target duration is set anew", "from", t.pub.rule.targetDuration(), "to", time.Duration(target)*time.Second)
	t.change(target)
}

// follow gives a follower the leader's target duration and time to block. It keeps a longer one of its own unless
// the leader has chosen anew since: the leader adopts it when the next session begins.
func (t *targets) follow(leader *recording.ChannelState, block time.Duration) {
	rule, was := t.pub.rule, t.pub.rule.Target
	target := max(was, leader.Target)
	if leader.TargetChosen.After(rule.Chosen) {
		target = leader.Target
	}
	rule.Chosen, rule.configured = leader.TargetChosen, leader.TargetConfigured
	t.set(target)
	if target == leader.Target {
		rule.Block = block
	}
	if target != was {
		t.publish()
	}
}

// change changes the target duration, in seconds, in the playlists of all renditions.
func (t *targets) change(target int) {
	t.set(target)
	t.publish()
}

// publish brings a new target duration into the playlists of all renditions.
func (t *targets) publish() {
	for _, r := range t.pub.renditions {
		r.Reorder.SetHold(r.rule.Hold)
		r.bandwidth.Target, r.iframeBandwidth.Target = r.rule.targetDuration(), r.rule.targetDuration()
		if len(r.log) > r.from && !r.gone && !r.ended {
			r.publishVersion()
		}
	}
	t.pub.status.Revision++
}

// set sets the target duration, in seconds, and what is derived from it.
func (t *targets) set(target int) {
	x, d := t.pub.rule, &t.pub.Config
	t.current.Store(int32(target))
	x.Target = target
	x.Hold = d.HoldFor
	if x.Hold == 0 {
		x.Hold = x.targetDuration() * 3 / 2
	}
	x.Block = d.blockFor(target)
}
