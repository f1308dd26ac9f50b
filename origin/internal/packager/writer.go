package packager

import (
	"slices"
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/dvr"
	"weir/origin/internal/live"
	"weir/origin/internal/pushed"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
	"weir/playlist"
)

// A Writer changes one rendition. The package comment says who uses which verbs.
type Writer struct {
	*Rendition
	Pub *Publication
}

// Writer returns the writer of one of the publication's renditions.
func (pub *Publication) Writer(r *Rendition) Writer { return Writer{r, pub} }

// Append appends a segment with its media, or a gap where it has none that can be played. ok is false where that has
// to wait. Once a segment has its place, partsOf returns the parts that it consists of, if any.
func (r Writer) Append(s *sequence.Step, partsOf func() []live.Part, now time.Time) (changed, ok bool) {
	if s.Upload == nil {
		return r.publishGap(s, now)
	}
	r.unproven = r.unproven || s.NewRun || s.Discontinuity
	u := s.Upload
	if s.NewRun && !r.Restored {
		r.parameterSets = nil // they may be another encoder's
	}
	if r.Pub.awaitsCueClock(s, now) {
		return false, false
	}
	if s.Tags.FullyEncrypted() {
		u.Probe = pushed.Probe{}
	}
	m := material{tracks: u.Tracks}
	if s.InitPath != "" {
		if !s.Tags.FullyEncrypted() && (s.Init.Format != pushed.InitSegment || u.Format != pushed.FMP4) {
			r.Pub.Env.Faults.Of("no fragmented MP4", r.Pub.Name).Warn(r.Pub.Log, "playlist lists a segment with EXT-X-MAP, but one of the two is no fragmented MP4", "rendition", r.Name, "file", s.Path, "init", s.InitPath)
		}
		m.tracks = s.Init.Tracks
		u.Complete(s.Init.Probe.Init)
	} else if u.Format == pushed.FMP4 || u.Format == pushed.InitSegment {
		r.Pub.Env.Faults.Of("no EXT-X-MAP", r.Pub.Name).Warn(r.Pub.Log, "fragmented MP4 is listed without EXT-X-MAP: it cannot be played", "rendition", r.Name, "file", s.Path)
		gap := *s
		gap.Reason, gap.Upload = sequence.GapNoInit, nil
		return r.publishGap(&gap, now)
	}
	m.start, m.timed, m.independent, m.rate = u.Start, u.Timed, u.Independent, u.FrameRate
	init, ok := r.place(s, &m, now)
	if !ok {
		return false, false
	}
	dur, parts := s.Duration, partsOf()
	if len(parts) > 0 {
		dur = live.Total(parts)
	}
	if u = r.inTime(u); u.ParameterSets != nil {
		r.parameterSets = u.ParameterSets
	}
	if u = r.Pub.Remuxer.WithParameterSets(u, r.parameterSets); u != s.Upload {
		s.Upload.Copied = true
	}
	r.Pub.Store.Retain(u)
	key := leadingKeyFrame(u)
	u.KeyFrames, u.AudioCuts = slices.Clone(u.KeyFrames[:min(1, len(u.KeyFrames))]), nil // only the first is used from here on
	r.appendMedia(&live.Segment{Duration: dur, Init: init, Upload: u, KeyFrame: key, Start: m.start, Timed: m.timed, Parts: parts, Tags: r.sharedTags(r.Pub.viewerTags(s))}, now)
	r.Pub.Env.Metrics.Delay.Observe(now.Sub(u.Done).Seconds())
	return true, true
}

// publishGap lists a segment without media. What is missing before the first segment of a run of
// the encoder never was part of the stream, and is not listed.
func (r Writer) publishGap(s *sequence.Step, now time.Time) (changed, ok bool) {
	switch {
	case s.NewRun || len(r.Log) == 0 || r.NewWindow:
		r.unproven = r.unproven || s.NewRun
		return false, true
	case s.Reason == sequence.GapUnlisted: // its duration is unknown until the next segment's media time tells
		r.unlistedLoss += s.Duration
		return false, true
	case !r.reserveNumbers(r.pieces(s.Duration, 1)+r.pieces(r.unlistedLoss, 0)+int(r.SkippedNumbers), now):
		return false, false
	}
	if r.unlistedLoss > 0 {
		r.listLost(s.Path, r.unlistedLoss, now)
		r.unlistedLoss = 0
	}
	n, fits := r.gap(s.Duration, now)
	if !fits { // too many gaps: the next segment begins a new timeline
		r.unproven, r.timed = true, false
		r.Date = r.Date.Add(s.Duration)
		r.Pub.Env.Faults.Of("gap", r.Pub.Name).Warn(r.Pub.Log, "segment is missing, and too long to publish gaps for it: a discontinuity follows", "rendition", r.Name, "file", s.Path,
			"reason", s.Reason.String(), "duration", s.Duration)
		return false, true
	}
	if x := r.Pub.viewerTags(s); x != s.Tags { // the gap may still change: no playlist lists it yet
		r.Log[len(r.Log)-n].Tags = &playlist.SegmentTags{Marks: x.Marks}
	}
	r.Pub.Env.Metrics.Gaps.WithLabelValues(r.Pub.Name, s.Reason.String()).Add(float64(n))
	r.Pub.Env.Faults.Of("gap", r.Pub.Name).Warn(r.Pub.Log, "segment is missing and published as a gap", "rendition", r.Name, "file", s.Path, "reason", s.Reason.String(),
		"init", s.InitPath, "duration", s.Duration, "held", r.Pub.Rule.Hold)
	return true, true
}

// awaitsCueClock reports whether a WebVTT segment has to wait: how its encoder times cues is not
// known yet, but may be soon.
func (pub *Publication) awaitsCueClock(s *sequence.Step, now time.Time) bool {
	u := s.Upload
	return u.Format == pushed.WebVTT && u.Captions != nil && !u.Captions.Mapped && !pub.cues.Seen && now.Before(s.Listed.Add(pub.Rule.Hold))
}

// inTime returns a WebVTT segment as it is published: as a copy with an X-TIMESTAMP-MAP if it has
// none and needs one, and the clock of its cues is known.
func (r Writer) inTime(u *pushed.Upload) *pushed.Upload {
	if u.Format != pushed.WebVTT || u.Captions != nil && u.Captions.Mapped {
		return u
	}
	r.Untimed = u.Captions == nil || !r.Pub.cues.Known
	if r.Untimed || r.Pub.cues.Delay == 0 { // without a map, players assume no delay
		return u
	}
	return r.Pub.Remuxer.WithTimestampMap(u, r.Pub.cues.Delay)
}

// appendMedia appends a segment that has media, and counts it.
func (r Writer) appendMedia(seg *live.Segment, now time.Time) {
	r.appendSegment(seg, now)
	r.measure(seg.Upload.Buffer.Size(), seg.KeyFrame.Length, seg.Duration, now)
	r.Pub.Env.Metrics.Segments.WithLabelValues(r.Pub.Name).Inc()
	r.Pub.Env.Metrics.PublishedAt(r.Pub.Name, now)
}

// Begin opens a segment whose upload is still arriving. As for whole segments, its beginning decides its
// timeline, date and number: here its first chunk. It reports false where the segment has to wait.
func (r Writer) Begin(s *sequence.Step, first cmaf.Span, now time.Time) bool {
	init, ok := r.place(s, &material{start: first.Start, timed: first.Timed, independent: first.Independent, tracks: s.Init.Tracks}, now)
	if !ok {
		return false
	}
	r.startWindow(now)
	r.openSegment(&live.Segment{Epoch: r.Rule.Epoch, Init: init, Upload: s.Upload, Start: first.Start, Timed: true, Tags: r.sharedTags(r.Pub.viewerTags(s))}, s.Upload.Format.Extension(s.Upload.Path), now)
	if len(r.Unrecorded) > 0 { // gaps before it
		r.Commit(now)
	}
	return true
}

// openSegment gives seg the next number and date, and makes it the open segment with the parts that it has.
func (r Writer) openSegment(seg *live.Segment, ext string, now time.Time) {
	seg.Number, seg.Timeline, seg.Date, seg.Listed, seg.Name = r.Next, r.Timeline, r.Date, now, dvr.SegmentName(seg.Epoch, r.Next, ext)
	seg.Header = response.MediaHeader(response.ContentType(ext, r.HasVideo()), seg.Name)
	r.Open, r.Parts, r.Last = seg, seg.Parts, now
	seg.Parts = nil
}

// AppendParts publishes further parts of the open segment, if there are any. first: the segment has just been opened.
func (r Writer) AppendParts(parts []live.Part, first bool, now time.Time) {
	if len(parts) > 0 {
		r.Parts, r.Last = append(r.Parts, parts...), now
	}
	// Where a new window begins with this segment, playlists show the old one until the segment is complete: a playlist
	// without segments is none. A new init segment gets its preload hint before there is a part.
	if r.From < len(r.Log) && (len(parts) > 0 || first && r.Live.Latest().LastInit() != r.Open.Init) {
		r.publishVersion()
	}
}

// Complete publishes the open segment with its last parts. Its upload has ended and has been inspected.
func (r Writer) Complete(last []live.Part, now time.Time) {
	open, u, parts := r.Open, r.Open.Upload, append(r.Parts, last...)
	r.updateFrameRate(u.FrameRate)
	key := leadingKeyFrame(u)
	u.KeyFrames, u.AudioCuts = u.KeyFrames[:min(1, len(u.KeyFrames)):min(1, len(u.KeyFrames))], nil
	r.Open, r.Parts = nil, nil
	r.appendMedia(&live.Segment{Epoch: open.Epoch, Duration: live.Total(parts), Init: open.Init, Upload: u, KeyFrame: key, Start: open.Start, Timed: open.Timed, Parts: parts, Tags: open.Tags}, now)
	r.Commit(now)
}

// Close completes the open segment with what it has so far, if there is one.
func (r Writer) Close(now time.Time) {
	if r.closeFeed != nil {
		r.closeFeed(now)
	} else {
		r.closeOpen(now)
	}
}

// End gives the playlist EXT-X-ENDLIST with the next commit. An encoder that goes on begins another stream.
func (r Writer) End() { r.Ended, r.NewWindow = true, true }

// Commit moves the window on, publishes it as one version of the playlist, and has it recorded.
func (r Writer) Commit(now time.Time) {
	r.slide(now)
	r.publishVersion()
	r.record(0, now)
}

// BeginBatch delays new versions of the playlist until EndBatch publishes one for all changes since: a blocked
// playlist request must not be answered with half of them.
func (r Writer) BeginBatch() { r.batches++ }

// EndBatch publishes what [Writer.BeginBatch] has delayed.
func (r Writer) EndBatch() {
	if r.batches--; r.batches == 0 && r.pending {
		r.publishVersion()
	}
}

// reserveNumbers reports whether the rendition may use its next n media sequence numbers now. If
// not, it has them reserved on disk, which takes long only if the disk has not responded for
// seconds.
func (r Writer) reserveNumbers(n int, now time.Time) bool {
	if !r.Pub.Disk.Recorded || r.Next+uint64(n) <= r.Numbers.Ceiling(now) {
		return true
	}
	if want := r.Next + uint64(n); want > r.requestedUntil || now.Sub(r.requestedAt) > time.Second {
		r.requestedUntil, r.requestedAt = want, now
		r.record(n, now)
	}
	return false
}

// Interrupt puts a discontinuity before the next segment, unless its media times show that it continues.
func (r Writer) Interrupt() { r.unproven = true }

// Describe notes whether weir's own encoder pushes the rendition, and the bit rate that it plans.
func (r Writer) Describe(managed bool, bitRate int64) { r.Managed, r.Bw.Planned = managed, bitRate }

// SetLanguage notes the language that the encoder's MPD gives.
func (r Writer) SetLanguage(tag string) { r.Language = tag }

// SetPath notes where the encoder on air pushes the rendition's playlist.
func (r Writer) SetPath(path string) { r.Path = path }

// SetFeed says that uploads with that stem are published chunk by chunk, and how the packager has the open segment
// completed early. Zero values end that.
func (r Writer) SetFeed(stem string, close func(now time.Time)) { r.stem, r.closeFeed = stem, close }

// ResetIntake forgets what the encoder has listed. Uploads up to that generation are not published any more.
func (r Writer) ResetIntake(after uint64) { r.Intake = sequence.New(r.Rule.Hold, after) }

// ForgetInit notes that no encoder pushes to the rendition any more, so that its pushed init segment is not needed.
func (r Writer) ForgetInit() { r.MapPath = "" }
