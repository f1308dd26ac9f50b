package packager

import (
	"log/slog"
	"time"

	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/uploads"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/storage/recording"
)

// A Publication is what a channel publishes: renditions on common timelines, each a log of segments.
// It is guarded by the channel's lock.
type Publication struct {
	Options
	status     Status
	renditions Renditions
	rule       *Rule      // nil: the target duration is not known yet
	group      live.Group // the playlists of its renditions
	target     targets
	described  described  // what the multivariant playlist was built from
	gate       *pair.Gate // nil: the origin is alone
	changes    Changes
	left       farewell
	before     map[string]*live.Before // the windows of the channel's former origin, for renditions that are added
	format     string                  // of the newest stream of weir's encoder that a rendition has begun; "": not known
	arrivals   timeline.Arrivals       // of its segments
	filled     cutting                 // of the hole that was filled last

	firstUnused   map[string]uint64 // by rendition: the first number that the restored log has not used; nil: it is not restored
	logIncomplete bool              // part of that log is missing
}

// Options configures a [Publication].
type Options struct {
	Name     string
	Config   Config
	Env      *Env
	Log      *slog.Logger
	Store    *uploads.Store
	View     *live.Channel // serves it to viewers
	Recorded bool          // a recorder receives its [Changes]
	// Rejoin is for how long a dead rendition can come back and continue its playlist, if that is longer than the window.
	Rejoin time.Duration
}

// New returns the publication of a channel that starts now.
func New(o Options, now time.Time) *Publication {
	pub := &Publication{Options: o, status: Status{Since: now, Epoch: o.Env.NewEpoch(now), Lines: timeline.Lines{First: FirstTimeline(now)}, Ranges: daterange.NewSet(o.Name)}}
	pub.target.pub = pub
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

// Add adds a rendition under a name that is free.
func (pub *Publication) Add(name, path string) *Rendition {
	r := pub.newRendition(name, path)
	r.numbers.Durable = recording.FirstReservation(r.next, pub.status.Since)
	if pub.firstUnused != nil { // before the restart there may have been one of that name that was not recorded
		r.next = max(r.numbers.Ceiling(time.Now()), pub.firstUnused[name])
		if pub.logIncomplete { // or its record was lost
			r.leap(time.Now())
		}
		r.publishVersion()
	}
	pub.View.Add(r.View)
	pub.Writer(r).record(0, time.Now())
	return r
}

// MaxOutOfStep is how many numbers a rendition that lags behind the others makes up for with gaps.
const MaxOutOfStep = 3

// Cut ends the present timeline: it completes the open segments, and has all renditions go on with the same number, above
// the floor and in an epoch of this origin's own. It then begins the timeline that begins returns, which may be the
// present one.
func (pub *Publication) Cut(f *pair.Floor, begins func() timeline.Line, now time.Time) {
	pub.RenewEpoch(now)
	// Players switch by number among video renditions, and among the others. A gap for a number that only the
	// other kind has used would stall hls.js.
	next := map[bool]uint64{}
	free := func(r *Rendition) uint64 {
		return r.next + max(pub.status.Lines.Latest.Number, r.timeline) - r.timeline
	} // each missed timeline takes a number
	for _, r := range pub.renditions {
		pub.Writer(r).CloseSegment(now)
		if video := r.HasVideo(); r.placed && !r.gone {
			next[video] = max(next[video], free(r))
		}
	}
	line := begins()
	for _, r := range pub.renditions {
		switch lags := next[r.HasVideo()] - free(r); {
		case !r.placed || r.gone || lags > MaxOutOfStep:
		case line.Number == pub.status.Lines.Latest.Number: // it goes on, and a fill needs no gaps
			r.lag = int(lags - min(lags, r.skippedNumbers))
		default:
			r.skippedNumbers = max(r.skippedNumbers, lags)
		}
		r.newWindow = r.newWindow || f.NewWindow
		r.skipNumbers(max(r.next+r.skippedNumbers, f.Next[r.Name]))
	}
	pub.openTimeline(line)
}

// openTimeline makes l the newest timeline.
func (pub *Publication) openTimeline(l timeline.Line) {
	if l != pub.status.Lines.Latest {
		l.Slew, pub.arrivals = pub.slewAt(l.Date), timeline.Arrivals{}
	}
	pub.status.Lines.Latest, pub.status.Lines.Opened = l, true
	pub.status.Revision++
}

// share returns an upload of the channel's own with the bytes of a source's. One that still grows costs nothing yet.
func (pub *Publication) share(u *pushed.Upload, complete bool) *pushed.Upload {
	u.Buffer.TryRef() // the source holds it under the same lock
	own := &pushed.Upload{Path: u.Path, Buffer: u.Buffer, Digest: u.Digest, Done: u.Done, Probe: u.Probe, Holders: 1}
	if complete {
		pub.Store.ChargeUpload(own)
		u.Shared = own
	}
	return own
}
