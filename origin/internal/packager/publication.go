package packager

import (
	"log/slog"
	"sync/atomic"
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/live"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/pair"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/remux"
	"weir/origin/internal/sequence"
	"weir/origin/internal/timeline"
	"weir/origin/internal/uploads"
)

// A Publication is what a channel publishes: renditions on common timelines, each a log of segments.
// It is guarded by the channel's lock.
type Publication struct {
	Name   string
	Config Config
	Log    *slog.Logger
	Env    *Env
	Since  time.Time
	Epoch  string // begins the names of its segments

	View    *live.Channel // serves it to viewers
	group   live.Group    // the playlists of its renditions
	Store   *uploads.Store
	Remuxer remux.Remuxer

	Renditions Renditions
	ByPath     map[string]*Rendition
	Rule       *Rule                   // nil: the target duration is not known yet
	Expected   *multivariant.Announced // in the encoder's own multivariant playlist; nil: there is none
	Described  described               // what the multivariant playlist was built from
	Lines      timeline.Lines
	cues       pushed.CueClock

	Target Target
	Ranges DateRanges
	Disk   Disk
	Mirror Mirror

	decision
	activity
}

// activity says since when and whether a channel publishes.
type activity struct {
	First    time.Time // when it started to publish; zero: it has not
	Resumed  time.Time // when publishing started again after all renditions had stalled
	LastPush time.Time
	Stalled  bool // nothing was published for long, which has been logged
	Closed   bool
	Sealed   bool // its final state is recorded: nothing more is published

	tenure atomic.Pointer[recording.Tenure]
}

// Options configures a [Publication].
type Options struct {
	Name     string
	Config   Config
	Env      *Env
	Log      *slog.Logger
	Store    *uploads.Store
	View     *live.Channel
	Recorded bool         // a recorder receives its [Changes]
	Parent   *Publication // into which it is spliced while its encoder is on air; nil: viewers get it
}

// New returns the publication of a channel that starts now.
func New(o Options, now time.Time) *Publication {
	pub := &Publication{
		Name: o.Name, Config: o.Config, Log: o.Log, Env: o.Env, Since: now, Epoch: o.Env.NewEpoch(now), View: o.View, Store: o.Store,
		Remuxer: remux.Remuxer{Slab: o.Env.Slab, Full: o.Env.Full, Store: o.Store}, ByPath: map[string]*Rendition{},
	}
	set := daterange.NewSet(o.Name)
	pub.Ranges = DateRanges{pub: pub, Set: set, breaks: daterange.NewBreaks(set)}
	pub.Target.pub, pub.Target.parent, pub.Mirror.pub = pub, o.Parent, pub
	pub.Disk.pub, pub.Disk.Recorded = pub, o.Recorded
	pub.Lines.First, pub.LastPush = FirstTimeline(now), now
	return pub
}

// secondsSince2025 is the first media sequence number of a channel that starts now. As long as segments
// last a second on average, an origin that restarts without a log on disk continues above all numbers
// that it used before.
func secondsSince2025(now time.Time) uint64 {
	return uint64(max(1, now.Sub(time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC))/time.Second))
}

// FirstTimeline is the first discontinuity sequence number of a channel that starts now: the minutes since
// November 2026, which works in the same way as long as timelines last a minute on average. The numbers
// have to be small: hls.js 1.7 keeps an array indexed by discontinuity sequence number and walks all of it
// for each playlist that it loads. That takes half a second of CPU time at 60 million, and a few
// milliseconds at half a million, the minutes of a year.
func FirstTimeline(now time.Time) uint64 {
	return uint64(max(1, now.Sub(time.Date(2026, 11, 1, 0, 0, 0, 0, time.UTC))/time.Minute))
}

// Hidden reports whether the publication takes in one encoder for another, and has no viewers.
func (pub *Publication) Hidden() bool { return pub.Target.parent != nil }

// Add adds a rendition under a name that is free.
func (pub *Publication) Add(name, path string) *Rendition {
	r := newRendition(name, path, pub.Rule, &pub.group, pub.Env.Metrics)
	r.Order, r.gate = len(pub.Renditions), pub.Mirror.Gate
	r.Numbers.Durable = recording.FirstReservation(r.Next, pub.Since)
	if pub.Disk.restored { // before the restart there may have been one of that name that was not recorded
		r.Next = max(r.Numbers.Ceiling(time.Now()), pub.Disk.firstUnused[name])
		if pub.Disk.logIncomplete { // or its record was lost
			r.leap(time.Now())
		}
		r.publishVersion()
	}
	r.ranges = pub.Ranges.Set.List()
	pub.ByPath[path] = r
	pub.Renditions = append(pub.Renditions, r)
	pub.View.Add(r.View)
	pub.Writer(r).record(0, time.Now())
	return r
}

// Alias has the playlists that are pushed to another path belong to r too.
func (pub *Publication) Alias(path string, r *Rendition) { pub.ByPath[path] = r }

// NotePush notes that an encoder pushed something at that time.
func (pub *Publication) NotePush(at time.Time) { pub.LastPush = sequence.Later(pub.LastPush, at) }

// LearnCues learns from an upload how its encoder times subtitles.
func (pub *Publication) LearnCues(p *pushed.Probe) {
	if pub.cues.Learn(p) {
		pub.Touch()
	}
}

// MaxOutOfStep is how many numbers a rendition that lags behind the others makes up for with gaps.
const MaxOutOfStep = 3

// Cut completes the open segments, and has all renditions go on with the same number, above the floor.
func (pub *Publication) Cut(f *pair.Floor, now time.Time) {
	// Players switch by number among video renditions, and among the others. A gap for a number that only the
	// other kind has used would stall hls.js.
	next := map[bool]uint64{}
	free := func(r *Rendition) uint64 { return r.Next + max(pub.Lines.Latest.Number, r.Timeline) - r.Timeline } // each missed timeline takes a number
	for _, r := range pub.Renditions {
		pub.Writer(r).Close(now)
		if video := r.HasVideo(); r.Placed && !r.Gone {
			next[video] = max(next[video], free(r))
		}
	}
	for _, r := range pub.Renditions {
		if lags := next[r.HasVideo()] - free(r); r.Placed && !r.Gone && lags <= MaxOutOfStep {
			r.SkippedNumbers = max(r.SkippedNumbers, lags)
		}
		r.NewWindow = r.NewWindow || f.NewWindow
		r.skipNumbers(max(r.Next+r.SkippedNumbers, f.Next[r.Name]))
	}
}

// OpenTimeline makes l the newest timeline.
func (pub *Publication) OpenTimeline(l timeline.Line) {
	pub.Lines.Latest, pub.Lines.Opened = l, true
	pub.Touch()
}

// UploadOf returns an upload of an init segment, whose only holder is the caller.
func (pub *Publication) UploadOf(raw []byte) *pushed.Upload {
	u := &pushed.Upload{Buffer: pub.Env.Slab.NewBuffer(raw), Digest: pushed.NewDigest(pub.Env.Seed, raw)}
	u.Probe = pushed.Inspect(u.Buffer)
	pub.Store.ChargeUpload(u)
	return u
}

// share returns an upload of the channel's own with the bytes of a source's. One that still grows costs nothing yet.
func (pub *Publication) share(u *pushed.Upload, complete bool) *pushed.Upload {
	u.Buffer.TryRef() // the source holds it under the same lock
	own := &pushed.Upload{Path: u.Path, Buffer: u.Buffer, Digest: u.Digest, Done: u.Done, Probe: u.Probe, Holders: 1}
	if complete {
		pub.Store.ChargeUpload(own)
	}
	return own
}
