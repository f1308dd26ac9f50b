package packager

import (
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/timeline"
	"weir/origin/internal/input/pushed"
	"weir/playlist"
)

// Status is the state of a [Publication] at one moment.
type Status struct {
	Since    time.Time
	Epoch    string // of its log on disk; see also [Rule.Epoch]
	Borrowed bool   // the other origin may name segments by the epoch of the rule
	Lines    timeline.Lines
	Revision uint64 // counts the changes of [Publication.Snapshot]

	Ranges         *daterange.Set
	RangesRevision uint64 // counts their changes
	Described      int    // how often the multivariant playlist was built

	First   time.Time // when it started to publish; zero: it has not
	Resumed time.Time // when publishing started again after all renditions had stalled
	Stalled bool      // nothing was published for long, or it rests
	Closed  bool
	Sealed  bool // its final state is recorded: nothing more is published
}

// Status returns the present state. The caller holds the channel's lock.
func (pub *Publication) Status() Status { return pub.status }

// Renditions returns the renditions, which callers only read.
func (pub *Publication) Renditions() Renditions { return pub.renditions }

// Rule returns how the channel publishes. Its Target is 0 until that is known.
func (pub *Publication) Rule() (rule Rule) {
	if pub.rule != nil {
		rule = *pub.rule
	}
	return rule
}

// A RenditionStatus is the state of a rendition at one moment. Its slices and segments are shared, and callers only read
// them.
type RenditionStatus struct {
	*Rendition
	Revision uint64        // counts the changes of its recorded state
	Newest   *live.Version // which viewers may not see yet

	Log        []*live.Segment       // in memory, by number
	Window     []*live.Segment       // the end of Log that the playlist lists
	ListedFrom uint64                // the number with which that begins
	Open       *live.Segment         // follows Log while it is published by parts; nil: none is
	Parts      []live.Part           // of Open
	LastTags   *playlist.SegmentTags // of the newest segment
	Longest    time.Duration         // of the playlist, so far
	Last       time.Time             // when media were published last
	GapCount   uint64

	// Where the next segment goes.
	Next           uint64
	SkippedNumbers uint64 // that gaps will take first
	Timeline       uint64
	Date           time.Time
	Slew           time.Duration
	Placed         bool // it is on a timeline
	NewWindow      bool // the next segment begins a new window

	Format pushed.Format
	Tracks []cmaf.Track
	Rate   float64 // of frames

	Settled  uint64 // below this number it keeps other segments than the other origin, since a split
	Restored bool   // from disk, and no media were published since
	Gone     bool   // its playlist is 410
	Ended    bool
}

// Status returns the present state. The caller holds the channel's lock.
func (r *Rendition) Status() RenditionStatus {
	return RenditionStatus{
		Rendition: r, Revision: r.revision, Newest: r.newest, Log: r.log, Window: r.log[r.from:], ListedFrom: r.listedFrom(), Open: r.open, Parts: r.parts,
		LastTags: r.lastTags, Longest: r.longest, Last: r.last, GapCount: r.gapCount,
		Next: r.next, SkippedNumbers: r.skippedNumbers, Timeline: r.timeline, Date: r.date, Slew: r.slew, Placed: r.placed, NewWindow: r.newWindow,
		Format: r.format, Tracks: r.tracks, Rate: r.rate, Settled: r.settled, Restored: r.restored, Gone: r.gone, Ended: r.ended,
	}
}

// Rule returns how its channel publishes.
func (r *Rendition) Rule() Rule { return *r.rule }

// Ceiling returns the first number that no process with this rendition's reservation on disk can have used until now.
func (r *Rendition) Ceiling(now time.Time) uint64 { return r.numbers.Durable.Ceiling(now) }

// BitRates returns the measured bits a second.
func (r *Rendition) BitRates() (peak, average int64) { return r.bandwidth.Measured() }
