package origin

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

// A writer changes one rendition. Uploads are published with [writer.append], or chunk by chunk with [writer.begin],
// [writer.appendParts] and [writer.complete]. Segments of another publication are published with [writer.fit],
// [writer.seek] and [writer.copy]. Viewers get whole segments with [writer.commit].
type writer struct {
	*rendition
	pub *publication
}

// writer returns the writer of one of the publication's renditions.
func (pub *publication) writer(r *rendition) writer { return writer{r, pub} }

// append appends one segment or gap. ok is false where that has to wait. Once a segment has its place, parts returns
// the parts that it consists of, if any.
func (r writer) append(s *sequence.Step, parts func() []live.Part, now time.Time) (changed, ok bool) {
	if s.Upload == nil {
		return r.publishGap(s, now)
	}
	return r.publishSegment(s, parts, now)
}

// publishGap lists a segment without media. What is missing before the first segment of a run of
// the encoder never was part of the stream, and is not listed.
func (r writer) publishGap(s *sequence.Step, now time.Time) (changed, ok bool) {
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
		r.pub.env.faults.Of("gap", r.pub.name).Warn(r.pub.log, "segment is missing, and too long to publish gaps for it: a discontinuity follows", "rendition", r.name, "file", s.Path,
			"reason", s.Reason.String(), "duration", s.Duration)
		return false, true
	}
	if x := r.pub.viewerTags(s); x != s.Tags { // the gap may still change: no playlist lists it yet
		r.log[len(r.log)-n].Tags = &playlist.SegmentTags{Marks: x.Marks}
	}
	r.pub.env.metrics.Gaps.WithLabelValues(r.pub.name, s.Reason.String()).Add(float64(n))
	r.pub.env.faults.Of("gap", r.pub.name).Warn(r.pub.log, "segment is missing and published as a gap", "rendition", r.name, "file", s.Path, "reason", s.Reason.String(),
		"init", s.InitPath, "duration", s.Duration, "held", r.pub.rule.hold)
	return true, true
}

// publishSegment publishes a segment with its media, or a gap where these cannot be played.
func (r writer) publishSegment(s *sequence.Step, partsOf func() []live.Part, now time.Time) (changed, ok bool) {
	r.unproven = r.unproven || s.NewRun || s.Discontinuity
	u := s.Upload
	if s.NewRun && !r.restored {
		r.parameterSets = nil // they may be another encoder's
	}
	if r.pub.awaitsCueClock(s, now) {
		return false, false
	}
	if s.Tags.FullyEncrypted() {
		u.Probe = pushed.Probe{}
	}
	m := material{tracks: u.Tracks}
	if s.InitPath != "" {
		if !s.Tags.FullyEncrypted() && (s.Init.Format != pushed.InitSegment || u.Format != pushed.FMP4) {
			r.pub.env.faults.Of("no fragmented MP4", r.pub.name).Warn(r.pub.log, "playlist lists a segment with EXT-X-MAP, but one of the two is no fragmented MP4", "rendition", r.name, "file", s.Path, "init", s.InitPath)
		}
		m.tracks = s.Init.Tracks
		u.Complete(s.Init.Probe.Init)
	} else if u.Format == pushed.FMP4 || u.Format == pushed.InitSegment {
		r.pub.env.faults.Of("no EXT-X-MAP", r.pub.name).Warn(r.pub.log, "fragmented MP4 is listed without EXT-X-MAP: it cannot be played", "rendition", r.name, "file", s.Path)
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
	if u = r.pub.remuxer.WithParameterSets(u, r.parameterSets); u != s.Upload {
		s.Upload.Copied = true
	}
	r.pub.store.Retain(u)
	key := leadingKeyFrame(u)
	u.KeyFrames, u.AudioCuts = slices.Clone(u.KeyFrames[:min(1, len(u.KeyFrames))]), nil // only the first is used from here on
	r.appendMedia(&live.Segment{Duration: dur, Init: init, Upload: u, KeyFrame: key, Start: m.start, Timed: m.timed, Parts: parts, Tags: r.sharedTags(r.pub.viewerTags(s))}, now)
	r.pub.env.metrics.Delay.Observe(now.Sub(u.Done).Seconds())
	return true, true
}

// awaitsCueClock reports whether a WebVTT segment has to wait: how its encoder times cues is not
// known yet, but may be soon.
func (pub *publication) awaitsCueClock(s *sequence.Step, now time.Time) bool {
	u := s.Upload
	return u.Format == pushed.WebVTT && u.Captions != nil && !u.Captions.Mapped && !pub.cues.Seen && now.Before(s.Listed.Add(pub.rule.hold))
}

// inTime returns a WebVTT segment as it is published: as a copy with an X-TIMESTAMP-MAP if it has
// none and needs one, and the clock of its cues is known.
func (r writer) inTime(u *pushed.Upload) *pushed.Upload {
	if u.Format != pushed.WebVTT || u.Captions != nil && u.Captions.Mapped {
		return u
	}
	r.untimed = u.Captions == nil || !r.pub.cues.Known
	if r.untimed || r.pub.cues.Delay == 0 { // without a map, players assume no delay
		return u
	}
	return r.pub.remuxer.WithTimestampMap(u, r.pub.cues.Delay)
}

// appendMedia appends a segment that has media, and counts it.
func (r writer) appendMedia(seg *live.Segment, now time.Time) {
	r.appendSegment(seg, now)
	r.measure(seg.Upload.Buffer.Size(), seg.KeyFrame.Length, seg.Duration, now)
	r.pub.env.metrics.Segments.WithLabelValues(r.pub.name).Inc()
	r.pub.env.metrics.PublishedAt(r.pub.name, now)
}

// begin opens a segment whose upload is still arriving. As for whole segments, its beginning decides its
// timeline, date and number: here its first chunk. It reports false where the segment has to wait.
func (r writer) begin(s *sequence.Step, first cmaf.Span, now time.Time) bool {
	init, ok := r.place(s, &material{start: first.Start, timed: first.Timed, independent: first.Independent, tracks: s.Init.Tracks}, now)
	if !ok {
		return false
	}
	r.startWindow(now)
	r.openSegment(&live.Segment{Epoch: r.rule.epoch, Init: init, Upload: s.Upload, Start: first.Start, Timed: true, Tags: r.sharedTags(r.pub.viewerTags(s))}, s.Upload.Format.Extension(s.Upload.Path), now)
	if len(r.unrecorded) > 0 { // gaps before it
		r.commit(now)
	}
	return true
}

// openSegment gives seg the next number and date, and makes it the open segment with the parts that it has.
func (r writer) openSegment(seg *live.Segment, ext string, now time.Time) {
	seg.Number, seg.Timeline, seg.Date, seg.Listed, seg.Name = r.next, r.timeline, r.date, now, dvr.SegmentName(seg.Epoch, r.next, ext)
	seg.Header = response.MediaHeader(response.ContentType(ext, r.hasVideo()), seg.Name)
	r.open, r.parts, r.last = seg, seg.Parts, now
	seg.Parts = nil
}

// appendParts publishes further parts of the open segment, if there are any. first: the segment has just been opened.
func (r writer) appendParts(parts []live.Part, first bool, now time.Time) {
	if len(parts) > 0 {
		r.parts, r.last = append(r.parts, parts...), now
	}
	// Where a new window begins with this segment, playlists show the old one until the segment is complete: a playlist
	// without segments is none. A new init segment gets its preload hint before there is a part.
	if r.from < len(r.log) && (len(parts) > 0 || first && r.live.Latest().LastInit() != r.open.Init) {
		r.publishVersion()
	}
}

// complete publishes the open segment with its last parts. Its upload has ended and has been inspected.
func (r writer) complete(last []live.Part, now time.Time) {
	open, u, parts := r.open, r.open.Upload, append(r.parts, last...)
	r.updateFrameRate(u.FrameRate)
	key := leadingKeyFrame(u)
	u.KeyFrames, u.AudioCuts = u.KeyFrames[:min(1, len(u.KeyFrames)):min(1, len(u.KeyFrames))], nil
	r.open, r.parts = nil, nil
	r.appendMedia(&live.Segment{Epoch: open.Epoch, Duration: live.Total(parts), Init: open.Init, Upload: u, KeyFrame: key, Start: open.Start, Timed: open.Timed, Parts: parts, Tags: open.Tags}, now)
	r.commit(now)
}

// close completes the open segment with what it has so far, if there is one.
func (r writer) close(now time.Time) {
	if r.closeFeed != nil {
		r.closeFeed(now)
	} else {
		r.closeOpen(now)
	}
}

// end gives the playlist EXT-X-ENDLIST with the next commit. An encoder that goes on begins another stream.
func (r writer) end() { r.ended, r.newWindow = true, true }

// commit moves the window on, publishes it as one version of the playlist, and has it recorded.
func (r writer) commit(now time.Time) {
	r.slide(now)
	r.publishVersion()
	r.record(0, now)
}

// beginBatch delays new versions of the playlist until endBatch publishes one for all changes since: a blocked
// playlist request must not be answered with half of them.
func (r writer) beginBatch() { r.batches++ }

// endBatch publishes what [writer.beginBatch] has delayed.
func (r writer) endBatch() {
	if r.batches--; r.batches == 0 && r.pending {
		r.publishVersion()
	}
}

// reserveNumbers reports whether the rendition may use its next n media sequence numbers now. If
// not, it has them reserved on disk, which takes long only if the disk has not responded for
// seconds.
func (r writer) reserveNumbers(n int, now time.Time) bool {
	if !r.pub.disk.recorded || r.next+uint64(n) <= r.numbers.Ceiling(now) {
		return true
	}
	if want := r.next + uint64(n); want > r.requestedUntil || now.Sub(r.requestedAt) > time.Second {
		r.requestedUntil, r.requestedAt = want, now
		r.record(n, now)
	}
	return false
}

// expire frees the delisted segments that viewers may no longer request, and calls drop with their uploads.
// short: memory is short.
func (r writer) expire(now time.Time, short bool, drop func(*pushed.Upload)) {
	r.release(now, short, r.pub.disk.recorded, drop)
}

// interrupt puts a discontinuity before the next segment, unless its media times show that it continues.
func (r writer) interrupt() { r.unproven = true }

// describe notes whether weir's own encoder pushes the rendition, and the bit rate that it plans.
func (r writer) describe(managed bool, bitRate int64) { r.managed, r.bw.Planned = managed, bitRate }

// setLanguage notes the language that the encoder's MPD gives.
func (r writer) setLanguage(tag string) { r.language = tag }

// setPath notes where the encoder on air pushes the rendition's playlist.
func (r writer) setPath(path string) { r.path = path }

// setFeed says that uploads with that stem are published chunk by chunk, and how the packager has the open segment
// completed early. Zero values end that.
func (r writer) setFeed(stem string, close func(now time.Time)) { r.stem, r.closeFeed = stem, close }

// resetIntake forgets what the encoder has listed. Uploads up to that generation are not published any more.
func (r writer) resetIntake(after uint64) { r.in = sequence.New(r.rule.hold, after) }

// forgetInit notes that no encoder pushes to the rendition any more, so that its pushed init segment is not needed.
func (r writer) forgetInit() { r.mapPath = "" }
