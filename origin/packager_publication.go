package origin

import (
	"log/slog"
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/live"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/pair"
	"weir/origin/internal/playback"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/remux"
	"weir/origin/internal/sequence"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
)

// A publication is what a channel publishes: renditions on common timelines, each a log of segments.
// It is guarded by the channel's lock.
type publication struct {
	name   string
	config pubConfig
	log    *slog.Logger
	env    *environment
	since  time.Time
	epoch  string // begins the names of its segments

	view    *playback.Channel // serves it to viewers
	group   live.Group        // the playlists of its renditions
	store   *uploads.Store
	remuxer remux.Remuxer

	renditions renditions
	byPath     map[string]*rendition
	rule       *rule                   // nil: the target duration is not known yet
	expected   *multivariant.Announced // in the encoder's own multivariant playlist; nil: there is none
	described  described               // what the multivariant playlist was built from
	lines      timeline.Lines
	cues       pushed.CueClock

	target pubTarget
	ranges dateRanges
	disk   pubDisk
	mirror mirror

	decision
	activity
}

// activity says since when and whether a channel publishes.
type activity struct {
	first    time.Time // when it started to publish; zero: it has not
	resumed  time.Time // when publishing started again after all renditions had stalled
	lastPush time.Time
	stalled  bool // nothing was published for long, which has been logged
	closed   bool
	sealed   bool // its final state is recorded: nothing more is published
}

// pubOptions configures a [publication].
type pubOptions struct {
	Name     string
	Config   pubConfig
	Env      *environment
	Log      *slog.Logger
	Store    *uploads.Store
	View     *playback.Channel
	Recorded bool         // a recorder receives its [changes]
	Parent   *publication // into which it is spliced while its encoder is on air; nil: viewers get it
}

// newPublication returns the publication of a channel that starts now.
func newPublication(o pubOptions, now time.Time) *publication {
	pub := &publication{
		name: o.Name, config: o.Config, log: o.Log, env: o.Env, since: now, epoch: o.Env.newEpoch(now), view: o.View, store: o.Store,
		remuxer: remux.Remuxer{Slab: o.Env.slab, Full: o.Env.full, Store: o.Store}, byPath: map[string]*rendition{},
	}
	set := daterange.NewSet(o.Name)
	pub.ranges = dateRanges{pub: pub, set: set, breaks: daterange.NewBreaks(set)}
	pub.target.pub, pub.target.parent, pub.mirror.pub = pub, o.Parent, pub
	pub.disk.pub, pub.disk.recorded = pub, o.Recorded
	pub.lines.First, pub.lastPush = firstTimeline(now), now
	return pub
}

// secondsSince2025 is the first media sequence number of a channel that starts now. As long as segments
// last a second on average, an origin that restarts without a log on disk continues above all numbers
// that it used before.
func secondsSince2025(now time.Time) uint64 {
	return uint64(max(1, now.Sub(time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC))/time.Second))
}

// firstTimeline is the first discontinuity sequence number of a channel that starts now: the minutes since
// November 2026, which works in the same way as long as timelines last a minute on average. The numbers
// have to be small: hls.js 1.7 keeps an array indexed by discontinuity sequence number and walks all of it
// for each playlist that it loads. That takes half a second of CPU time at 60 million, and a few
// milliseconds at half a million, the minutes of a year.
func firstTimeline(now time.Time) uint64 {
	return uint64(max(1, now.Sub(time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC))/time.Minute))
}

// hidden reports whether the publication takes in one encoder for another, and has no viewers.
func (pub *publication) hidden() bool { return pub.target.parent != nil }

// add adds a rendition under a name that is free.
func (pub *publication) add(name, path string) *rendition {
	r := newRendition(name, path, pub.rule, &pub.group, pub.env.metrics)
	r.order, r.gate = len(pub.renditions), pub.mirror.gate
	r.numbers.Durable = recording.FirstReservation(r.next, pub.since)
	if pub.disk.restored { // before the restart there may have been one of that name that was not recorded
		r.next = max(r.numbers.Ceiling(time.Now()), pub.disk.firstUnused[name])
		if pub.disk.logIncomplete { // or its record was lost
			r.leap(time.Now())
		}
		r.publishVersion()
	}
	r.ranges = pub.ranges.set.List()
	pub.byPath[path] = r
	pub.renditions = append(pub.renditions, r)
	pub.view.Add(r.view)
	pub.writer(r).record(0, time.Now())
	return r
}

// alias has the playlists that are pushed to another path belong to r too.
func (pub *publication) alias(path string, r *rendition) { pub.byPath[path] = r }

// notePush notes that an encoder pushed something at that time.
func (pub *publication) notePush(at time.Time) { pub.lastPush = sequence.Later(pub.lastPush, at) }

// learnCues learns from an upload how its encoder times subtitles.
func (pub *publication) learnCues(p *pushed.Probe) {
	if pub.cues.Learn(p) {
		pub.touch()
	}
}

// maxOutOfStep is how many numbers a rendition that lags behind the others makes up for with gaps.
const maxOutOfStep = 3

// cut completes the open segments, and has all renditions go on with the same number, above the floor.
func (pub *publication) cut(f *pair.Floor, now time.Time) {
	// Players switch by number among video renditions, and among the others. A gap for a number that only the
	// other kind has used would stall hls.js.
	next := map[bool]uint64{}
	free := func(r *rendition) uint64 { return r.next + max(pub.lines.Latest.Number, r.timeline) - r.timeline } // each missed timeline takes a number
	for _, r := range pub.renditions {
		pub.writer(r).close(now)
		if video := r.hasVideo(); r.placed && !r.gone {
			next[video] = max(next[video], free(r))
		}
	}
	for _, r := range pub.renditions {
		if lags := next[r.hasVideo()] - free(r); r.placed && !r.gone && lags <= maxOutOfStep {
			r.skippedNumbers = max(r.skippedNumbers, lags)
		}
		r.newWindow = r.newWindow || f.NewWindow
		r.skipNumbers(max(r.next+r.skippedNumbers, f.Next[r.name]))
	}
}

// openTimeline makes l the newest timeline.
func (pub *publication) openTimeline(l timeline.Line) {
	pub.lines.Latest, pub.lines.Opened = l, true
	pub.touch()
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
