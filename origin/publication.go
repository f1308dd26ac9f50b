package origin

import (
	"cmp"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"weir/internal/web"
	"weir/origin/internal/archive"
	"weir/origin/internal/daterange"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/pair"
	"weir/origin/internal/paths"
	"weir/origin/internal/playback"
	"weir/origin/internal/preamble"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/remux"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
	"weir/playlist"
)

// A publication is what a channel publishes: renditions on common timelines, each a log of segments.
// It is guarded by the channel's lock.
type publication struct {
	name   string
	config Channel
	log    *slog.Logger
	env    *environment
	since  time.Time
	epoch  string // begins the names of its segments

	view     *playback.Channel   // serves it to viewers
	group    live.Group          // the playlists of its renditions
	recorder *recording.Recorder // nil: memory only
	state    atomic.Uint32       // a [State], which the operator sets

	splitAbove atomic.Int32 // the target duration, for uploads that are split outside the lock; 0: not known yet

	store    *uploads.Store
	remuxer  remux.Remuxer
	arrivals arrivals         // uploads in progress, oldest first
	feeds    map[string]*feed // by stem
	lastFeed uint64           // id of the newest feed
	learnBy  time.Time        // by when PART-TARGET is set; zero: there is nothing to learn it from

	renditions renditions
	byPath     map[string]*rendition
	rule       *rule                   // nil: the target duration is not known yet
	expected   *multivariant.Announced // in the encoder's own multivariant playlist; nil: there is none
	lines      timeline.Lines
	cues       pushed.CueClock
	ranges     *daterange.Set
	breaks     *daterange.Breaks

	first           time.Time // when it began to publish; zero: it has not
	resumed         time.Time // when publishing began again after all were silent
	lastPush        time.Time
	stateAt         time.Time // when state was set last; zero: never
	stored          bool      // state is as the disk had it
	silent          bool      // nothing was published for long, which has been logged
	ignoredMPDs     int       // that were pushed since then
	closed          bool
	leaving         bool              // the process shuts down: no segment waits for more to come
	sealed          bool              // its final state is recorded: nothing more is published
	restored        bool              // from disk
	logIncomplete   bool              // and part of its log on disk is missing
	firstUnused     map[string]uint64 // first unused number of each rendition of which all else is lost, by name
	lastDeletedFile uint64            // number of the newest log file whose segments were deleted
	changed         bool              // a segment began or ended since the channel was settled last

	askedPart time.Duration // PART-TARGET that the encoder asked for with its newest playlist; 0: none
	fault     string        // that the encoder reported with it; "": none

	// Where a channel can have several encoders.
	hidden bool // it takes in one of them for another publication
	// usualTarget is the target duration of the channel that a hidden one feeds; 0: it has none, or has ended. FFmpeg makes one
	// long segment while it cannot reach an origin, and states that in its playlists.
	usualTarget int
	usualWindow time.Duration // of that channel
	spliced     bool          // it takes no uploads: its segments come from hidden ones, or from the other origin
	air         recording.Air
	preambles   preamble.Channel

	// In a pair of origins.
	gate                     *pair.Gate                // nil: the origin is alone
	borrowed                 bool                      // the other origin may name segments by rule.epoch
	holeAt                   atomic.Pointer[time.Time] // when it last went on without segments that the peer may have
	tookPin, tookState       pair.Taken                // when this origin took the last switch, and the last change of state
	revision, rangesRevision uint64                    // count the changes of its state, and of its date ranges
}

// learn sets the rule of the channel, by its config and the first playlist. Only the target
// duration may change later.
func (pub *publication) learn(p *sequence.Playlist) {
	target := pub.configuredTarget()
	if target == 0 {
		target = min(p.TargetDuration, cmp.Or(pub.usualTarget, p.TargetDuration))
	}
	pub.setRule(target, secondsSince2025(pub.since))
	pub.rule.chosen, pub.rule.configured = time.Now(), pub.configuredTarget()
	pub.recordChannel()
	pub.log.Info("channel begins to publish", "target_duration", time.Duration(target)*time.Second, "learned", pub.configuredTarget() == 0, "epoch", pub.epoch)
}

// setRule sets the rule of a channel with a target duration in seconds, whose first media sequence
// number is first.
func (pub *publication) setRule(target int, first uint64) {
	d := &pub.config
	pub.rule = &rule{epoch: pub.epoch, end: d.EndWithEncoder, first: first, window: d.Window, retention: d.Retention, dvr: archive.Reach(d.DVR, d.Archive), archived: d.Archive > 0}
	pub.setTarget(target)
}

func (pub *publication) addRendition(path string) *rendition { return pub.addRenditionAs(path, path) }

// addRenditionAs adds the rendition that is pushed to path, and names it as if its playlist were at
// the other path.
func (pub *publication) addRenditionAs(path, playlist string) *rendition {
	name := paths.Rendition(playlist)
	if pub.renditions.named(name) != nil { // x.m3u8 beside x/index.m3u8
		name = paths.Marked(name, path)
	}
	return pub.addNamed(name, path)
}

// addNamed adds a rendition under a name that is free.
func (pub *publication) addNamed(name, path string) *rendition {
	r := newRendition(name, path, pub.rule, &pub.group, pub.env.metrics)
	r.order, r.gate = len(pub.renditions), pub.gate
	r.numbers.Durable = recording.FirstReservation(r.next, pub.since)
	if pub.restored { // before the restart there may have been one of that name that was not recorded
		r.next = max(r.numbers.Ceiling(time.Now()), pub.firstUnused[name])
		if pub.logIncomplete { // or its record was lost
			r.leap(time.Now())
		}
		r.publishVersion()
	}
	r.ranges = pub.ranges.List()
	pub.byPath[path] = r
	pub.renditions = append(pub.renditions, r)
	pub.view.Add(r.view)
	pub.recordRendition(r, 0, time.Now())
	return r
}

// takes reports whether it takes uploads.
func (pub *publication) takes() bool { return !pub.closed && !pub.spliced && pub.State() == StateLive }

// publishing reports whether uploads may be published.
func (pub *publication) publishing() bool { return pub.takes() && !pub.sealed }

// stopIntake publishes the open segments as they are, and drops all uploads that wait.
func (pub *publication) stopIntake() {
	for _, r := range pub.renditions {
		if r.feed != nil {
			pub.removeFeed(r.feed)
		}
		r.discardHeld(pub.store)
		r.in, r.stream, r.language, r.mapPath, r.final = sequence.New(pub.rule.hold, 0), nil, r.languageTag(), "", false
		r.incremental = incrementalSource{}
	}
	pub.spliced, pub.learnBy = true, time.Time{}
	pub.recordChannel()
}

// partTarget returns PART-TARGET; 0: there is none yet.
func (pub *publication) partTarget() time.Duration {
	if pub.rule == nil {
		return 0
	}
	return pub.rule.part
}

// State returns the state that the operator gave the channel. It takes no lock.
func (pub *publication) State() State { return State(pub.state.Load()) }

func (pub *publication) setState(s State, now time.Time) {
	pub.state.Store(uint32(s))
	pub.stateAt, pub.stored = after(pub.stateAt, now), false
	pub.tookState = pair.Taken{Date: pub.stateAt, At: now}
	if s == StateRemoved {
		pub.view.Remove()
	}
	pub.env.metrics.SetState(pub.name, s.String())
	pub.recordChannel()
}

func (pub *publication) errRemoved() error {
	return response.Errorf(http.StatusGone, reasonRemoved, "channel %s: %w (its name is free again when its media are gone)", pub.name, ErrRemoved)
}

// overBudget is the answer to an upload for which the channel has no memory left: "507
// (Insufficient Storage)" (RFC 4918 11.5).
func (pub *publication) overBudget(t target) *web.Error {
	return response.Errorf(http.StatusInsufficientStorage, reasonBudget, "channel %s: %s: the channel's memory is spent, %d bytes of %d (memory of channels.%s or channels.defaults; a shorter window and retention need less)",
		t.channel, t.path, pub.store.Held(), pub.config.Memory, t.channel)
}

// apply publishes steps of an intake, after those that had to wait, as one update of the playlist.
func (pub *publication) apply(r *rendition, steps []sequence.Step, now time.Time) {
	for i := range steps {
		steps[i].EachUpload(pub.store.Retain)
	}
	r.held = append(r.held, steps...)
	r.updateHold()
	changed := false
	for len(r.held) > 0 && !pub.sealed {
		s := r.held[0]
		if !r.publishedByFeed(&s, now) {
			if r.open != nil { // the open segment has the next number
				break
			}
			if s.Upload != nil {
				pub.relearnTarget(max(1, r.in.FirstTarget, sequence.Seconds(s.Duration)), now)
				if sequence.Seconds(s.Duration) > pub.maxSegment() {
					pub.splitOrRaiseTarget(r)
				}
			}
			if !pub.mergeShort(r, now) {
				break
			}
			s = r.held[0]
			does, ok := pub.publishStep(r, &s, now)
			if !ok {
				break
			}
			changed = changed || does
		}
		pub.queueMarks(r, &s)
		r.held[0] = sequence.Step{}
		r.held = r.held[1:]
		s.EachUpload(pub.store.Release)
	}
	r.beginBatch()
	if pub.hasEnded(r, now) {
		pub.endFeed(r, now)
		r.ended, r.ending, changed = true, false, true
		r.newWindow = true // an encoder that goes on begins another stream
	}
	pub.applyMarks(r, now)
	if changed {
		r.publish(now)
		pub.recordRendition(r, 0, now)
	}
	r.endBatch()
}

// hasEnded reports whether a rendition is to end now: the operator ended it, or its encoder did, and
// either declared that final or EndWithEncoder is set.
func (pub *publication) hasEnded(r *rendition, now time.Time) bool {
	if r.ended || r.gone || len(r.held) > 0 || len(r.log) == r.from {
		return false
	}
	if r.feed.receiving(now) && !r.ending {
		return false
	}
	if r.drained() && pub.rule.end && !r.ending {
		pub.log.Info("rendition ended because its encoder ended the stream (channels.*.end_with_encoder)", "rendition", r.name)
		return true
	}
	return r.ending || r.final && r.drained()
}

// endRendition publishes what is left of a rendition, and its EXT-X-ENDLIST, as one update of the
// playlist.
func (pub *publication) endRendition(r *rendition, now time.Time) {
	r.ending = true
	pub.apply(r, r.in.Finish(pub.store), now)
}

// publishStep publishes one segment or gap. ok is false where that has to wait, else the step is
// done with.
func (pub *publication) publishStep(r *rendition, s *sequence.Step, now time.Time) (changed, ok bool) {
	if s.Upload == nil {
		return pub.publishGap(r, s, now)
	}
	return pub.publishSegment(r, s, now)
}

// reserveNumbers reports whether the rendition may use its next n media sequence numbers now. If
// not, it has them reserved on disk, which takes long only if the disk has not responded for
// seconds.
func (pub *publication) reserveNumbers(r *rendition, n int, now time.Time) bool {
	if pub.recorder == nil || r.next+uint64(n) <= r.numbers.Ceiling(now) {
		return true
	}
	if want := r.next + uint64(n); want > r.requestedUntil || now.Sub(r.requestedAt) > time.Second {
		r.requestedUntil, r.requestedAt = want, now
		pub.recordRendition(r, n, now)
	}
	return false
}

// publishGap lists a segment without media. What is missing before the first segment of a run of
// the encoder never was part of the stream, and is not listed.
func (pub *publication) publishGap(r *rendition, s *sequence.Step, now time.Time) (changed, ok bool) {
	switch {
	case s.NewRun || len(r.log) == 0 || r.newWindow:
		r.unproven = r.unproven || s.NewRun
		return false, true
	case s.Reason == sequence.GapUnlisted: // its duration is unknown until the next segment's media time tells
		r.unlistedLoss += s.Duration
		return false, true
	case !pub.reserveNumbers(r, r.pieces(s.Duration, 1)+r.pieces(r.unlistedLoss, 0)+int(r.skippedNumbers), now):
		return false, false
	}
	if r.unlistedLoss > 0 {
		pub.listLost(r, s.Path, r.unlistedLoss, now)
		r.unlistedLoss = 0
	}
	n, fits := r.gap(s.Duration, now)
	if !fits { // too many gaps: the next segment begins a new timeline
		r.unproven, r.timed = true, false
		r.date = r.date.Add(s.Duration)
		pub.env.faults.Of("gap", pub.name).Warn(pub.log, "segment is missing, and too long to publish gaps for it: a discontinuity follows", "rendition", r.name, "file", s.Path,
			"reason", s.Reason.String(), "duration", s.Duration)
		return false, true
	}
	if x := pub.viewerTags(s); x != s.Tags { // the gap may still change: no playlist lists it yet
		r.log[len(r.log)-n].Tags = &playlist.SegmentTags{Marks: x.Marks}
	}
	pub.env.metrics.Gaps.WithLabelValues(pub.name, s.Reason.String()).Add(float64(n))
	pub.env.faults.Of("gap", pub.name).Warn(pub.log, "segment is missing and published as a gap", "rendition", r.name, "file", s.Path, "reason", s.Reason.String(),
		"init", s.InitPath, "duration", s.Duration, "held", pub.rule.hold)
	return true, true
}

// publishSegment publishes a segment with its media, or a gap where these cannot be played.
func (pub *publication) publishSegment(r *rendition, s *sequence.Step, now time.Time) (changed, ok bool) {
	r.unproven = r.unproven || s.NewRun || s.Discontinuity
	u := s.Upload
	if s.NewRun && !r.restored {
		r.parameterSets = nil // they may be another encoder's
	}
	if pub.awaitsCueClock(s, now) {
		return false, false
	}
	if s.Tags.FullyEncrypted() {
		u.Probe = pushed.Probe{}
	}
	m := material{tracks: u.Tracks}
	if s.InitPath != "" {
		if !s.Tags.FullyEncrypted() && (s.Init.Format != pushed.InitSegment || u.Format != pushed.FMP4) {
			pub.env.faults.Of("no fragmented MP4", pub.name).Warn(pub.log, "playlist lists a segment with EXT-X-MAP, but one of the two is no fragmented MP4", "rendition", r.name, "file", s.Path, "init", s.InitPath)
		}
		m.tracks = s.Init.Tracks
		u.Complete(s.Init.Probe.Init)
	} else if u.Format == pushed.FMP4 || u.Format == pushed.InitSegment {
		pub.env.faults.Of("no EXT-X-MAP", pub.name).Warn(pub.log, "fragmented MP4 is listed without EXT-X-MAP: it cannot be played", "rendition", r.name, "file", s.Path)
		gap := *s
		gap.Reason, gap.Upload = sequence.GapNoInit, nil
		return pub.publishGap(r, &gap, now)
	}
	m.start, m.timed, m.solo, m.rate = u.Start, u.Timed, u.Independent, u.FrameRate
	came := *s
	dateByChunks(&came, u)
	init, ok := pub.place(r, &came, &m, now)
	if !ok {
		return false, false
	}
	dur, parts := s.Duration, pub.partsOf(r, s, now)
	if len(parts) > 0 {
		dur = live.Total(parts)
	}
	if u = pub.inTime(r, u); u.ParameterSets != nil {
		r.parameterSets = u.ParameterSets
	}
	if u = pub.remuxer.WithParameterSets(u, r.parameterSets); u != s.Upload {
		s.Upload.Copied = true
	}
	pub.store.Retain(u)
	key := leadingKeyFrame(u)
	u.KeyFrames, u.AudioCuts = slices.Clone(u.KeyFrames[:min(1, len(u.KeyFrames))]), nil // only the first is used from here on
	r.appendSegment(&live.Segment{Duration: dur, Init: init, Upload: u, KeyFrame: key, Start: m.start, Timed: m.timed, Parts: parts, Tags: r.sharedTags(pub.viewerTags(s))}, now)
	r.recordSkew(s.Clock)
	r.measure(u.Buffer.Size(), key.Length, dur, now)
	pub.env.metrics.Segments.WithLabelValues(pub.name).Inc()
	pub.env.metrics.PublishedAt(pub.name, now)
	pub.env.metrics.Delay.Observe(now.Sub(u.Done).Seconds())
	return true, true
}

// listed reports whether the encoder pushes playlists for the channel, which then define its
// renditions and segments.
func (pub *publication) listed() bool {
	return pub.expected != nil && len(pub.expected.Paths) > 0 || slices.ContainsFunc(pub.renditions, func(r *rendition) bool { return paths.IsPlaylist(r.path) })
}

// targetSeconds returns the target duration in seconds, or leastTarget while it is not known.
func (pub *publication) targetSeconds() int {
	switch {
	case pub.rule != nil:
		return pub.rule.target
	case pub.config.TargetDuration > 0:
		return int((pub.config.TargetDuration + time.Second - 1) / time.Second)
	}
	return defaultTarget
}

const (
	// defaultTarget is the length in seconds to cut segments to where neither config nor encoder gives one.
	defaultTarget = 2
	// roundOff is by how much a first segment may be longer than the target duration that is
	// learned from it: audio can be cut only between its frames.
	roundOff = 100 * time.Millisecond
)

// idleFor is how long a channel is kept after its encoder's last upload.
const idleFor = time.Hour

// finished reports whether a channel that its operator did not end has been without uploads for so
// long that it can be withdrawn. short: memory is scarce.
func (pub *publication) finished(now time.Time, short bool) bool {
	quiet := now.Sub(sequence.Later(pub.lastPush, pub.resumed)) // the origin may have been down for longer than idleFor
	if pub.store.Uploading > 0 {
		return false
	}
	if pub.rule == nil || pub.first.IsZero() { // nothing was ever published
		return quiet > sequence.StaleAfter
	}
	ended := len(pub.renditions) > 0
	var longest time.Duration
	for _, r := range pub.renditions {
		ended = ended && (r.ended || r.gone)
		longest = max(longest, r.longest)
	}
	if ended {
		return quiet > max(pub.rule.retention, 2*longest)
	}
	if short {
		return quiet > idleFor/6
	}
	return quiet > idleFor
}

// expired reports whether the channel's playlists can be withdrawn.
func (pub *publication) expired(now time.Time, short bool) bool {
	if pub.State() != StateEnded {
		return pub.finished(now, short)
	}
	patience := idleFor
	if short {
		patience /= 6
	}
	return pub.stateAt.Before(pub.env.clock.Ago(patience))
}

// renewEpoch begins an epoch of this origin's own, unless it has done so since the other one last could publish.
func (pub *publication) renewEpoch(now time.Time) {
	if pub.borrowed && pub.rule != nil {
		pub.borrowed, pub.rule.epoch = false, pub.env.newEpoch(now)
		pub.recordChannel()
	}
}

// uploadOf returns an upload of an init segment, whose only holder is the caller.
func (pub *publication) uploadOf(raw []byte) *pushed.Upload {
	u := &pushed.Upload{Buffer: pub.env.slab.NewBuffer(raw), Digest: pushed.NewDigest(pub.env.seed, raw)}
	u.Probe = pushed.Inspect(u.Buffer)
	pub.store.ChargeUpload(u)
	return u
}

// share returns an upload of the channel's own with the bytes of a source's. One that still grows costs nothing yet.
func (pub *publication) share(u *pushed.Upload, complete bool) *pushed.Upload {
	u.Buffer.TryRef() // the source holds it under the same lock
	own := &pushed.Upload{Path: u.Path, Buffer: u.Buffer, Digest: u.Digest, Done: u.Done, Probe: u.Probe, Holders: 1}
	if complete {
		pub.store.ChargeUpload(own)
	}
	return own
}

// setOpen makes seg the open segment with the parts that it has, and takes over the reference on its upload.
func (pub *publication) setOpen(r *rendition, seg *live.Segment, now time.Time) {
	pub.env.metrics.Parts.WithLabelValues(pub.name).Add(float64(max(0, len(seg.Parts)-len(r.parts))))
	pub.dropOpen(r)
	ext := pushed.FMP4.Extension("")
	seg.Number, seg.Timeline, seg.Date, seg.Listed, seg.Name = r.next, r.timeline, r.date, now, dvr.SegmentName(seg.Epoch, r.next, ext)
	seg.Header = response.MediaHeader(response.ContentType(ext, r.hasPictures()), seg.Name)
	r.open, r.parts, r.last = seg, seg.Parts, now
	seg.Parts = nil
	r.publishVersion()
}
