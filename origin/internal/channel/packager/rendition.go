package packager

import (
	"path"
	"time"

	"weir/internal/format/cmaf"
	"weir/internal/transport/spool"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/channel/multivariant"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/output/twins"
	"weir/origin/internal/redundancy/pair"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/origin/internal/storage/recording"
)

// A Rendition is one append-only log of segments. The channel's lock guards all but Name, Order and View, which never
// change. Other packages read it by [Rendition.Status], and change it through a [Writer].
type Rendition struct {
	Name    string            // as viewers see it
	Order   int               // position among the channel's renditions
	gate    *pair.Gate        // between its versions and viewers; nil: the origin is alone
	newest  *live.Version     // which viewers may not see yet
	batches int               // that are under way
	pending bool              // the outermost batch has a version to publish
	changed bool              // it is to be committed when a batch ends
	ranges  []daterange.Range // of the channel

	revision   uint64          // counts the changes of its recorded state
	unrecorded []*live.Segment // appended, and not yet among the changes for the recorder

	body *spool.Writer // of the open segment, while that comes from the other origin

	restart restart

	before *live.Before // what MPDs still list of the channel's former origin; nil: nothing

	Upstream
	window
	mediaClock
	numbering
	encoding
	stats
}

// Upstream is what the supplier of a rendition's media knows: ingest, a splice or the leader of a pair. The supplier
// writes it, and the packager records it and describes the rendition by it.
type Upstream struct {
	Path          string                  // where the encoder pushes its playlist
	MapPath       string                  // of the init segment listed last
	Language      string                  // that its encoder's MPD gives; "": none
	BitRate       int64                   // that the encoder aims at; 0: it is not known
	Managed       bool                    // weir's own encoder pushes it, so the operator has no FFmpeg options to set
	ParameterSets []byte                  // the newest ones of a transport stream, with start codes
	Reorder       *sequence.ReorderBuffer // orders its uploads

	Stem      string              // of the uploads that are published chunk by chunk; "": none are
	CloseFeed func(now time.Time) // completes the open segment of such an upload; nil: none are
}

// OrEncoder returns a remedy in FFmpeg's options as the end of a warning, unless the rendition comes from weir's own encoder.
func (u *Upstream) OrEncoder(remedy string) string {
	if u.Managed {
		return ""
	}
	return ", or " + remedy
}

// A mediaClock says where the timeline of a rendition stands.
type mediaClock struct {
	timeline      uint64        // discontinuity sequence number of the next segment
	placed        bool          // on a timeline
	unproven      bool          // the next segment follows a discontinuity unless it proves to continue
	unlistedLoss  time.Duration // estimate of how long the lost segments lasted that no playlist listed
	date          time.Time     // of the next segment
	slew          time.Duration // that date has
	datedAt       time.Time     // when its dates were last taken from a clock
	datesAhead    time.Duration // by how much gaps for skipped numbers moved dates ahead
	unlisted      time.Duration // by how much the rounded durations of its segments fall short of their media
	expectedStart time.Duration // media time of the next segment, if nothing is lost
	timed         bool          // expectedStart is known
}

// numbering says which media sequence numbers a rendition may use.
type numbering struct {
	next           uint64            // number of the next segment
	skippedNumbers uint64            // numbers that the previous process may have used: gaps will take them
	lag            int               // numbers that it is behind its kind: its next fill takes them
	numbers        recording.Numbers // their reservation, where there is a recorder
	requestedUntil uint64            // end of the reservation requested last, and when that was
	requestedAt    time.Time
	restored       bool    // from disk, and no media were published since
	outrun         *outrun // nil: it has all that the previous process can have published
}

// encoding describes the media of a rendition.
type encoding struct {
	format      pushed.Format
	tracks      []cmaf.Track
	rate        float64                    // FRAME-RATE, as it is stated
	candidate   multivariant.RateCandidate // another frame rate that the newest segments have
	independent bool                       // a decoder can start with every segment so far
}

// stats are measured of the published segments.
type stats struct {
	last            time.Time // when a segment with media was published last
	gapCount        uint64
	bandwidth       multivariant.Bandwidth
	iframeBandwidth multivariant.Bandwidth // of the I-frame playlist
}

// newRendition appends a rendition that viewers do not get yet.
func (pub *Publication) newRendition(name, path string) *Rendition {
	r := pub.rule
	x := &Rendition{Name: name, Order: len(pub.renditions), gate: pub.gate, ranges: pub.status.Ranges.List(), Upstream: Upstream{Path: path, Reorder: sequence.New(r.Hold, 0)}}
	pub.renditions = append(pub.renditions, x)
	x.before = pub.before[name]
	x.rule, x.next, x.independent, x.index = r, r.first, true, dvr.NewIndex()
	if r.archived {
		x.index.Hold(0)
	}
	x.bandwidth.Target = r.targetDuration()
	x.iframeBandwidth.Target = x.bandwidth.Target
	playlist := live.NewPlaylist(name, &pub.group, pub.Env.Metrics.Live, &live.Version{Epoch: r.Epoch, Target: r.Target, Block: r.Block, Next: x.next})
	x.newest = playlist.Latest()
	x.View = &live.Rendition{Name: name, Window: r.window, Retention: r.retention, DVR: r.dvr, Live: playlist, Index: x.index}
	return x
}

// appendSegment appends a segment to the log. It sets the number, name, timeline and date, and
// takes over the caller's reference on the upload.
func (r *Rendition) appendSegment(seg *live.Segment, now time.Time) {
	seg.Number, seg.Timeline, seg.Listed = r.next, r.timeline, now
	seg.Date, seg.Slew = r.date, r.slew
	ext := ".gap"
	if n := len(r.log); n > 0 {
		ext = path.Ext(r.log[n-1].Name)
	}
	if seg.Upload != nil {
		ext = seg.Upload.Format.Extension(seg.Upload.Path)
		r.last, r.restored, r.gone = now, false, false
	}
	if seg.Epoch == "" {
		seg.Epoch = r.rule.Epoch
	}
	seg.Name = dvr.SegmentName(seg.Epoch, seg.Number, ext)
	if seg.Upload != nil {
		seg.Header = response.MediaHeader(response.ContentType(ext, r.HasVideo()), seg.Name)
	}
	r.next++
	r.date = r.date.Add(seg.Duration)
	r.expectedStart += seg.Duration
	r.startWindow(now)
	r.log = append(r.log, seg)
	r.unrecorded = append(r.unrecorded, seg)
}

// gap appends EXT-X-GAP segments for dur: as many as [window.pieces] says, and at least one for
// each skipped number. It reports false where that would be too many.
func (r *Rendition) gap(dur time.Duration, now time.Time) (n int, ok bool) {
	n = r.pieces(dur, max(1, int(r.skippedNumbers)))
	if n == 0 {
		return 0, false
	}
	skipped := r.skippedNumbers > 0
	r.skippedNumbers = 0
	var init *live.Init
	if len(r.log) > 0 {
		init = r.log[len(r.log)-1].Init
	}
	for i := range time.Duration(n) {
		from, to := dur*i/time.Duration(n), dur*(i+1)/time.Duration(n)
		// In whole microseconds, as they are rendered.
		r.appendSegment(&live.Segment{Duration: to.Truncate(time.Microsecond) - from.Truncate(time.Microsecond), Init: init, Skipped: skipped}, now)
		r.gapCount++
	}
	r.bandwidth.Cut()
	return n, true
}

// slide removes as many segments from the front of the window as it may.
func (r *Rendition) slide(now time.Time) {
	shortest := r.shortestWindow()
	from := shortest
	// Segments that no version has listed yet stay for one version: more than a window of them is
	// published at once when all have waited for a lost one.
	for from > r.from && r.log[from-1].Number >= r.newest.Next {
		from--
	}
	if now.Before(r.heldUntil) && len(r.log)-r.from <= MaxWindow {
		from = r.from
	}
	from = max(from, min(shortest, r.firstSafe(now)))
	var total time.Duration
	for _, s := range r.log[r.from:] {
		total += s.Duration
	}
	r.longest = max(r.longest, total)
	r.delist(from, now)
}

// publishVersion publishes the present state as a version of the playlist, or leaves that to the end of a batch.
func (r *Rendition) publishVersion() {
	r.pending = r.batches > 0
	if r.pending {
		return
	}
	if !r.isOutrun() {
		r.outrun = nil
	}
	r.followRun()
	r.slideBefore()
	s := &live.Version{
		Log: r.log[:len(r.log):len(r.log)], Window: r.log[r.from:len(r.log):len(r.log)], Began: r.began, Before: r.before,
		Open: r.open, Parts: r.parts[:len(r.parts):len(r.parts)], PartTarget: r.rule.Part, Epoch: r.rule.Epoch,
		Inits: r.inits, Target: r.listedTarget(), Block: r.rule.Block, Next: r.next, Edge: r.date, Independent: r.independent, Ended: r.ended, Gone: r.gone, Over: r.ended || r.gone && r.newWindow, Outrun: r.outrun != nil, Ranges: r.ranges,
	}
	if r.outrun != nil {
		s.ShownAt = r.outrun.until
	}
	s.Depth = max(r.rule.window, MinWindow*r.TargetDuration())
	s.BitRate, _ = r.bandwidth.Stated()
	r.newest = s
	r.rule.Versions++
	if r.gate == nil {
		r.View.Live.Publish(s)
	} else {
		r.gate.Show(func() { r.View.Live.Publish(s) })
	}
}

// Ends returns the date up to which the rendition is published; zero: nothing is.
func (r *Rendition) Ends() time.Time {
	switch {
	case r.open != nil && len(r.parts) > 0:
		return r.open.Date.Add(live.Total(r.parts))
	case len(r.log) == 0:
		return time.Time{}
	}
	return r.date
}

// listedFrom is the number of the first segment listed.
func (r *Rendition) listedFrom() uint64 {
	if r.from < len(r.log) {
		return r.log[r.from].Number
	}
	return r.next
}

// Whole returns all segments of the rendition.
func (r *Rendition) Whole() pair.Log {
	return pair.Log{Live: r.newest, Memory: r.log, Index: r.index, Last: r.last, Settled: r.settled}
}

// Leap is how many media sequence numbers are skipped where the disk does not tell how many were used.
const Leap = 1 << 20

// leap continues at numbers that no process can have used. If the disk does not take a new reservation,
// the next process leaps from the old one too: this one may use only numbers that the next will skip.
func (r *Rendition) leap(now time.Time) {
	r.next, r.newWindow = max(r.next, r.numbers.Durable.Ceiling(now))+Leap, true
	r.numbers.Durable.Until = r.next
	if now.After(r.numbers.Durable.At) {
		r.numbers.Durable.At = now
	}
}

// skipNumbers leaves out the numbers below end, which the previous process may have used without recording
// them: gaps take them or, where those would be too many, a new window begins at end.
func (r *Rendition) skipNumbers(end uint64) { r.skipNumbersUpTo(end, maxSkipped) }

// skipNumbersUpTo is skipNumbers with at most so many gaps.
func (r *Rendition) skipNumbersUpTo(end, most uint64) {
	if end <= r.next {
		return
	}
	r.skippedNumbers = end - r.next
	if r.skippedNumbers > most || r.newWindow || len(r.log) == 0 {
		r.next, r.skippedNumbers, r.newWindow = end, 0, true
	}
}

// updateFrameRate updates FRAME-RATE by that of a segment; 0: it is not known.
func (e *encoding) updateFrameRate(rate float64) { e.rate = e.candidate.Update(e.rate, rate) }

// HasVideo reports whether any track is video.
func (e *encoding) HasVideo() bool { return cmaf.HasVideo(e.tracks) }

// measure adds a segment to the measured bit rates, and its key frame to those of the I-frame playlist.
func (s *stats) measure(seg *live.Segment, now time.Time) {
	s.bandwidth.Add(twins.SizeOfVariant(seg.Init.Indexed(), seg.Upload.Buffer.Size()), seg.Duration, now)
	if seg.Framed() {
		s.iframeBandwidth.Add(seg.KeyFrame.Length, seg.Duration, now)
	} else {
		s.iframeBandwidth.Cut()
	}
}

// leadingKeyFrame returns the key frame that a segment begins with, for the I-frame playlist: players show it
// while a viewer drags the time bar. Length is 0 where the segment begins with another frame: its
// first key frame does not show what there is at the segment's date.
func leadingKeyFrame(u *pushed.Upload) cmaf.KeyFrame {
	if len(u.KeyFrames) == 0 || !u.Timed {
		return cmaf.KeyFrame{}
	}
	k := u.KeyFrames[0]
	if pushed.TimeDifference(k.At, u.Start, u.Format == pushed.TS).Abs() > pushed.Continuity {
		return cmaf.KeyFrame{}
	}
	return k
}
