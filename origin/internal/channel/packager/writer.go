package packager

import (
	"slices"
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/response"
	"weir/origin/internal/storage/dvr"
	"weir/playlist"
)

// A Writer changes one rendition. The package comment says who uses which verbs.
type Writer struct {
	*Rendition
	pub *Publication
}

// Writer returns the writer of one of the publication's renditions.
func (pub *Publication) Writer(r *Rendition) Writer { return Writer{r, pub} }

// Append publishes a whole segment, or a gap where it has no media that can be played. It raises the target duration if
// the segment does not fit. ok is false where the segment has to wait. Once that has its place, media returns the upload
// to publish, which may be a changed copy, and the parts that it consists of, if any.
func (r Writer) Append(s *sequence.Step, media func() (*pushed.Upload, []live.Part), now time.Time) (listed, ok bool) {
	if s.Upload == nil {
		return r.publishGap(s, now)
	}
	r.unproven = r.unproven || s.NewRun || s.Discontinuity
	u := s.Upload
	r.pub.target.makeRoom(r.Rendition, s.Path, s.Duration)
	if s.Tags.FullyEncrypted() {
		u.Probe = pushed.Probe{}
	}
	m := material{tracks: u.Tracks}
	if s.InitPath != "" {
		if !s.Tags.FullyEncrypted() && (s.Init.Format != pushed.InitSegment || u.Format != pushed.FMP4) {
			r.pub.Env.Faults.Of("no fragmented MP4", r.pub.Name).Warn(r.pub.Log, "playlist lists a segment with EXT-X-MAP, but one of the two is no fragmented MP4", "rendition", r.Name, "file", s.Path, "init", s.InitPath)
		}
		m.tracks = s.Init.Tracks
		u.Complete(s.Init.Probe.Init)
	} else if u.Format == pushed.FMP4 || u.Format == pushed.InitSegment {
		r.pub.Env.Faults.Of("no EXT-X-MAP", r.pub.Name).Warn(r.pub.Log, "fragmented MP4 is listed without EXT-X-MAP: it cannot be played", "rendition", r.Name, "file", s.Path)
		gap := *s
		gap.Reason, gap.Upload = sequence.GapNoInit, nil
		return r.publishGap(&gap, now)
	}
	m.start, m.timed, m.independent, m.rate = u.Start, u.Timed, u.Independent, u.FrameRate
	init, ok := r.place(s, &m, now)
	if !ok {
		return false, false
	}
	dur := s.Duration
	u, parts := media()
	if len(parts) > 0 {
		dur = live.Total(parts)
	}
	dur += r.makeUp(dur, parts)
	r.pub.Store.Retain(u)
	key := leadingKeyFrame(u)
	u.KeyFrames, u.AudioCuts = slices.Clone(u.KeyFrames[:min(1, len(u.KeyFrames))]), nil // only the first is used from here on
	r.appendMedia(&live.Segment{Duration: dur, Init: init, Upload: u, KeyFrame: key, Start: m.start, Timed: m.timed, Parts: parts, Tags: r.sharedTags(r.pub.viewerTags(s))}, now)
	r.pub.Env.Metrics.Delay.Observe(now.Sub(u.Done).Seconds())
	r.noteChange(now)
	return true, true
}

// publishGap lists a segment without media. What is missing before the first segment of a run of
// the encoder never was part of the stream, and is not listed.
func (r Writer) publishGap(s *sequence.Step, now time.Time) (listed, ok bool) {
	switch {
	case s.NewRun || len(r.log) == 0 || r.newWindow:
		r.unproven = r.unproven || s.NewRun
		return false, true
	case s.Reason == sequence.GapUnlisted: // its duration is unknown until the next segment's media time tells
		r.unlistedLoss += s.Duration
		return false, true
	case !r.reserveNumbers(r.pieces(s.Duration, 1)+r.pieces(r.unlistedLoss, 0)+int(r.skippedNumbers), now):
		return false, false
	}
	if r.unlistedLoss > 0 {
		r.listLost(s.Path, r.unlistedLoss, now)
		r.unlistedLoss = 0
	}
	n, fits := r.gap(s.Duration, now)
	if !fits { // too many gaps: the next segment begins a new timeline
		r.unproven, r.timed = true, false
		r.date = r.date.Add(s.Duration)
		r.pub.Env.Faults.Of("gap", r.pub.Name).Warn(r.pub.Log, "segment is missing, and too long to publish gaps for it: a discontinuity follows", "rendition", r.Name, "file", s.Path,
			"reason", s.Reason.String(), "duration", s.Duration)
		return false, true
	}
	if x := r.pub.viewerTags(s); x != s.Tags { // the gap may still change: no playlist lists it yet
		r.log[len(r.log)-n].Tags = &playlist.SegmentTags{Marks: x.Marks}
	}
	r.pub.Env.Metrics.Gaps.WithLabelValues(r.pub.Name, s.Reason.String()).Add(float64(n))
	r.pub.Env.Faults.Of("gap", r.pub.Name).Warn(r.pub.Log, "segment is missing and published as a gap", "rendition", r.Name, "file", s.Path, "reason", s.Reason.String(),
		"init", s.InitPath, "duration", s.Duration, "held", r.pub.rule.Hold)
	r.noteChange(now)
	return true, true
}

// appendMedia appends a segment that has media, and counts it.
func (r Writer) appendMedia(seg *live.Segment, now time.Time) {
	r.appendSegment(seg, now)
	r.measure(seg, now)
	r.pub.noteArrival(seg, now)
	r.pub.Env.Metrics.Segments.WithLabelValues(r.pub.Name).Inc()
	r.pub.Env.Metrics.PublishedAt(r.pub.Name, now)
}

// OpenSegment opens a segment whose upload is still arriving. As for whole segments, its beginning decides its
// timeline, date and number: here its first chunk. It reports false where the segment has to wait.
func (r Writer) OpenSegment(s *sequence.Step, first cmaf.Span, now time.Time) bool {
	r.unproven = r.unproven || s.Discontinuity
	init, ok := r.place(s, &material{start: first.Start, timed: first.Timed, independent: first.Independent, tracks: s.Init.Tracks}, now)
	if !ok {
		return false
	}
	r.startWindow(now)
	r.openSegment(&live.Segment{Epoch: r.rule.Epoch, Init: init, Upload: s.Upload, Start: first.Start, Timed: true, Tags: r.sharedTags(r.pub.viewerTags(s))}, s.Upload.Format.Extension(s.Upload.Path), now)
	r.justOpened = true
	if len(r.unrecorded) > 0 { // gaps before it
		r.commit(now)
	}
	return true
}

// openSegment gives seg the next number and date, and makes it the open segment with the parts that it has.
func (r Writer) openSegment(seg *live.Segment, ext string, now time.Time) {
	seg.Number, seg.Timeline, seg.Listed, seg.Name = r.next, r.timeline, now, dvr.SegmentName(seg.Epoch, r.next, ext)
	seg.Date, seg.Slew = r.date, r.slew
	seg.Header = response.MediaHeader(response.ContentType(ext, r.HasVideo()), seg.Name)
	r.open, r.parts, r.last = seg, seg.Parts, now
	seg.Parts = nil
}

// AppendParts publishes further parts of the open segment, if there are any. last: they complete it, and its upload has
// ended and has been inspected.
func (r Writer) AppendParts(parts []live.Part, last bool, now time.Time) {
	first := r.justOpened
	r.justOpened = false
	if last {
		r.complete(parts, now)
		return
	}
	if len(parts) > 0 {
		r.pub.noteResumed(now)
		r.parts, r.last = append(r.parts, parts...), now
	}
	// Where a new window begins with this segment, playlists show the old one until the segment is complete: a playlist
	// without segments is none. A new init segment gets its preload hint before there is a part.
	if r.from < len(r.log) && (len(parts) > 0 || first && r.View.Live.Latest().LastInit() != r.open.Init) {
		r.publishVersion()
	}
}

// complete publishes the open segment with its last parts.
func (r Writer) complete(last []live.Part, now time.Time) {
	open, u, parts := r.open, r.open.Upload, append(r.parts, last...)
	if len(last) > 0 {
		r.makeUp(live.Total(parts), parts[len(r.parts):])
	}
	r.updateFrameRate(u.FrameRate)
	r.independent = r.independent && !u.OpenGOP // its first chunk could not tell
	key := leadingKeyFrame(u)
	u.KeyFrames, u.AudioCuts = u.KeyFrames[:min(1, len(u.KeyFrames)):min(1, len(u.KeyFrames))], nil
	r.open, r.parts = nil, nil
	r.appendMedia(&live.Segment{Epoch: open.Epoch, Duration: live.Total(parts), Init: open.Init, Upload: u, KeyFrame: key, Start: open.Start, Timed: open.Timed, Parts: parts, Tags: open.Tags}, now)
	r.commit(now)
}

// CloseSegment completes the open segment with what it has so far, if there is one.
func (r Writer) CloseSegment(now time.Time) {
	if r.CloseFeed != nil {
		r.CloseFeed(now)
	} else {
		r.closeOpen(now)
	}
}

// End completes the open segment, and gives the playlist EXT-X-ENDLIST. An encoder that goes on begins another stream.
func (r Writer) End(now time.Time) {
	r.pub.Batch(now, func() {
		r.CloseSegment(now)
		r.coverOutrun(now)
		r.ended, r.newWindow, r.changed = true, true, true
	}, r.Rendition)
}

// noteChange commits, or leaves that to the end of a batch.
func (r Writer) noteChange(now time.Time) {
	r.changed = true
	if r.batches == 0 {
		r.commit(now)
	}
}

// commit moves the window on, publishes it as one version of the playlist, and has it recorded.
func (r Writer) commit(now time.Time) {
	r.changed = false
	r.slide(now)
	r.publishVersion()
	r.record(0, now)
}

// Batch calls change, and publishes all that it does to each of these renditions as one version of its playlist: a
// blocked playlist request must not be answered with half of it.
func (pub *Publication) Batch(now time.Time, change func(), renditions ...*Rendition) {
	for _, r := range renditions {
		r.batches++
	}
	change()
	for _, r := range renditions {
		if r.changed {
			pub.Writer(r).commit(now)
		}
		r.batches--
		if r.batches == 0 && r.pending {
			r.publishVersion()
		}
	}
}

// reserveNumbers reports whether the rendition may use its next n media sequence numbers now. If
// not, it has them reserved on disk, which takes long only if the disk has not responded for
// seconds.
func (r Writer) reserveNumbers(n int, now time.Time) bool {
	if !r.pub.Recorded || r.next+uint64(n) <= r.numbers.Ceiling(now) {
		return true
	}
	if want := r.next + uint64(n); want > r.requestedUntil || now.Sub(r.requestedAt) > time.Second {
		r.requestedUntil, r.requestedAt = want, now
		r.record(n, now)
	}
	return false
}
