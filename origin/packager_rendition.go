package origin

import (
	"path"
	"time"

	"weir/internal/cmaf"
	"weir/internal/spool"
	"weir/origin/internal/daterange"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/metrics"
	"weir/origin/internal/multivariant"
	"weir/origin/internal/pair"
	"weir/origin/internal/playback"
	"weir/origin/internal/pushed"
	"weir/origin/internal/recording"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
)

// A rendition is one append-only log of segments. The channel's lock guards all fields but the names and
// what viewers read. Other packages change it only through a [writer].
type rendition struct {
	name, path string            // as viewers see it, and where its playlist is pushed
	order      int               // position among the channel's renditions
	live       *live.Playlist    // what viewers' requests read
	gate       *pair.Gate        // between its versions and viewers; nil: the origin is alone
	newest     *live.Version     // which viewers may not see yet
	batches    int               // calls of beginBatch without their endBatch
	pending    bool              // the last endBatch has a version to publish
	ranges     []daterange.Range // of the channel

	revision   uint64          // counts the changes of its recorded state
	unrecorded []*live.Segment // appended, and not yet among the changes for the recorder

	in        *sequence.Intake    // orders its uploads. Ingest drives it, and the packager reads how far it has come
	stem      string              // of the uploads that are published chunk by chunk; "": none are
	closeFeed func(now time.Time) // completes the open segment of such an upload; nil: none are
	body      *spool.Writer       // of the open segment, while that comes from the other origin

	segmentWindow
	mediaClock
	numbering
	encoding
	stats
}

// A mediaClock says where the timeline of a rendition stands.
type mediaClock struct {
	timeline      uint64        // discontinuity sequence number of the next segment
	placed        bool          // on a timeline
	unproven      bool          // the next segment follows a discontinuity unless it proves to continue
	unlistedLoss  time.Duration // estimate of how long the lost segments lasted that no playlist listed
	date          time.Time     // of the next segment
	datedAt       time.Time     // when its dates were last taken from a clock
	datesAhead    time.Duration // by how much gaps for skipped numbers moved dates ahead
	expectedStart time.Duration // media time of the next segment, if nothing is lost
	timed         bool          // expectedStart is known
}

// numbering says which media sequence numbers a rendition may use.
type numbering struct {
	next           uint64            // number of the next segment
	skippedNumbers uint64            // numbers that the previous process may have used: gaps will take them
	numbers        recording.Numbers // their reservation, where there is a recorder
	requestedUntil uint64            // end of the reservation requested last, and when that was
	requestedAt    time.Time
	restored       bool // from disk, and no media were published since
	outrun         bool // restored, and the previous process may have published more than the disk has
}

// encoding describes the media of a rendition.
type encoding struct {
	format        pushed.Format
	tracks        []cmaf.Track
	mapPath       string                     // of the init segment listed last
	parameterSets []byte                     // the newest parameter sets of a transport stream, with start codes
	rate          float64                    // FRAME-RATE, as it is stated
	candidate     multivariant.RateCandidate // another frame rate that the newest segments have
	independent   bool                       // a decoder can start with every segment so far
	untimed       bool                       // its captions do not say when they are to be shown
	language      string                     // that its encoder's MPD gives; "": none
	managed       bool                       // weir's own encoder pushes it, so the operator has no FFmpeg options to set
}

// stats are measured of the published segments.
type stats struct {
	last            time.Time // when a segment with media was published last
	gapCount        uint64
	bw              multivariant.Bandwidth
	iframeBandwidth multivariant.Bandwidth // of the I-frame playlist
}

func newRendition(name, path string, r *rule, g *live.Group, m *metrics.Set) *rendition {
	x := &rendition{name: name, path: path, in: sequence.New(r.hold, 0)}
	x.rule, x.next, x.independent, x.index = r, r.first, true, dvr.NewIndex()
	if r.archived {
		x.index.Hold(0)
	}
	x.bw.Target = r.targetDuration()
	x.iframeBandwidth.Target = x.bw.Target
	x.live = live.NewPlaylist(name, g, m.Live, &live.Version{Epoch: r.epoch, Target: r.target, Block: r.block, Next: x.next})
	x.newest = x.live.Latest()
	x.view = &playback.Rendition{Name: name, Window: r.window, Retention: r.retention, DVR: r.dvr, Live: x.live, Index: x.index}
	return x
}

// appendSegment appends a segment to the log. It sets the number, name, timeline and date, and
// takes over the caller's reference on the upload.
func (r *rendition) appendSegment(seg *live.Segment, now time.Time) {
	seg.Number, seg.Timeline, seg.Date, seg.Listed = r.next, r.timeline, r.date, now
	ext := ".gap"
	if n := len(r.log); n > 0 {
		ext = path.Ext(r.log[n-1].Name)
	}
	if seg.Upload != nil {
		ext = seg.Upload.Format.Extension(seg.Upload.Path)
		r.last, r.restored, r.gone = now, false, false
	}
	if seg.Epoch == "" {
		seg.Epoch = r.rule.epoch
	}
	seg.Name = dvr.SegmentName(seg.Epoch, seg.Number, ext)
	if seg.Upload != nil {
		seg.Header = response.MediaHeader(response.ContentType(ext, r.hasVideo()), seg.Name)
	}
	r.outrun = false
	r.next++
	r.date = r.date.Add(seg.Duration)
	r.expectedStart += seg.Duration
	r.startWindow(now)
	r.log = append(r.log, seg)
	r.unrecorded = append(r.unrecorded, seg)
}

// gap appends EXT-X-GAP segments for dur: as many as [segmentWindow.pieces] says, and at least one for
// each skipped number. It reports false where that would be too many.
func (r *rendition) gap(dur time.Duration, now time.Time) (n int, ok bool) {
	if n = r.pieces(dur, max(1, int(r.skippedNumbers))); n == 0 {
		return 0, false
	}
	r.skippedNumbers = 0
	var init *live.Init
	if len(r.log) > 0 {
		init = r.log[len(r.log)-1].Init
	}
	for i := range time.Duration(n) {
		from, to := dur*i/time.Duration(n), dur*(i+1)/time.Duration(n)
		// In whole microseconds, as they are rendered.
		r.appendSegment(&live.Segment{Duration: to.Truncate(time.Microsecond) - from.Truncate(time.Microsecond), Init: init}, now)
		r.gapCount++
	}
	r.bw.Cut()
	return n, true
}

// slide removes as many segments from the front of the window as it may.
func (r *rendition) slide(now time.Time) {
	from := r.shortestWindow()
	// Segments that no version has listed yet stay for one version: more than a window of them is
	// published at once when all have waited for a lost one.
	for from > r.from && r.log[from-1].Number >= r.newest.Next {
		from--
	}
	var total time.Duration
	for _, s := range r.log[r.from:] {
		total += s.Duration
	}
	r.longest = max(r.longest, total)
	r.delist(from, now)
}

// publishVersion publishes the present state as a version of the playlist, or leaves that to endBatch.
func (r *rendition) publishVersion() {
	if r.pending = r.batches > 0; r.pending {
		return
	}
	s := &live.Version{
		Log: r.log[:len(r.log):len(r.log)], Window: r.log[r.from:len(r.log):len(r.log)],
		Open: r.open, Parts: r.parts[:len(r.parts):len(r.parts)], PartTarget: r.rule.part, Epoch: r.rule.epoch,
		Inits: r.inits, Target: r.listedTarget(), Block: r.rule.block, Next: r.next, Edge: r.date, Independent: r.independent, Ended: r.ended, Gone: r.gone, Over: r.ended || r.gone && r.newWindow, Outrun: r.outrun, Ranges: r.ranges,
	}
	r.newest = s
	r.rule.versions++
	if r.gate == nil {
		r.live.Publish(s)
	} else {
		r.gate.Show(func() { r.live.Publish(s) })
	}
}

// ends returns the date up to which the rendition is published; zero: nothing is.
func (r *rendition) ends() time.Time {
	switch {
	case r.open != nil && len(r.parts) > 0:
		return r.open.Date.Add(live.Total(r.parts))
	case len(r.log) == 0:
		return time.Time{}
	}
	return r.date
}

// listedFrom is the number of the first segment listed.
func (r *rendition) listedFrom() uint64 {
	if r.from < len(r.log) {
		return r.log[r.from].Number
	}
	return r.next
}

// whole returns all segments of the rendition.
func (r *rendition) whole() pair.Log {
	return pair.Log{Live: r.newest, Memory: r.log, Index: r.index, Settled: r.settled}
}

// leap is how many media sequence numbers are skipped where the disk does not tell how many were used.
const leap = 1 << 20

// leap continues at numbers that no process can have used. If the disk does not take a new reservation,
// the next process leaps from the old one too: this one may use only numbers that the next will skip.
func (r *rendition) leap(now time.Time) {
	r.next, r.newWindow = max(r.next, r.numbers.Durable.Ceiling(now))+leap, true
	r.numbers.Durable.Until = r.next
	if now.After(r.numbers.Durable.At) {
		r.numbers.Durable.At = now
	}
}

// skipNumbers leaves out the numbers below end, which the previous process may have used without recording
// them: gaps take them or, where those would be too many, a new window begins at end.
func (r *rendition) skipNumbers(end uint64) {
	if end <= r.next {
		return
	}
	if r.skippedNumbers = end - r.next; r.skippedNumbers > maxSkipped || r.newWindow || len(r.log) == 0 {
		r.next, r.skippedNumbers, r.newWindow = end, 0, true
	}
}

// updateFrameRate updates FRAME-RATE by that of a segment; 0: it is not known.
func (e *encoding) updateFrameRate(rate float64) { e.rate = e.candidate.Update(e.rate, rate) }

func (e *encoding) hasVideo() bool { return cmaf.HasVideo(e.tracks) }

// measure adds a segment to the measured bit rates, and its key frame to those of the I-frame playlist.
func (s *stats) measure(size, keyFrame int64, dur time.Duration, now time.Time) {
	s.bw.Add(size, dur, now)
	if keyFrame > 0 {
		s.iframeBandwidth.Add(keyFrame, dur, now)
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
