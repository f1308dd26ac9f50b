package origin

import (
	"time"

	"weir/internal/cmaf"
	"weir/origin/internal/dvr"
	"weir/origin/internal/grid"
	"weir/origin/internal/live"
	"weir/origin/internal/paths"
	"weir/origin/internal/pushed"
	"weir/origin/internal/response"
	"weir/origin/internal/sequence"
)

// maxFirstChunk is how many PART-TARGETs the first chunk of an upload may last for the upload to be
// published by parts. A longer one is a whole segment.
const maxFirstChunk = 2

// advance publishes steps of a rendition and the chunks that its feed has received. It reports
// whether the feed completed a segment.
func (pub *publication) advance(r *rendition, steps []sequence.Step, now time.Time) (closed bool) {
	pub.apply(r, steps, now)
	for r.feed != nil && pub.publishChunks(r.feed, now) {
		closed = true
		pub.apply(r, nil, now)
	}
	return closed
}

// publishChunks publishes the new chunks of the feed's first piece, and reports whether that is
// complete now.
func (pub *publication) publishChunks(f *feed, now time.Time) (closed bool) {
	r := f.r
	if !pub.publishing() {
		return false
	}
	if s := r.stream; s != nil && len(s.waiting) > 0 {
		return false // whole uploads that come before the chunks
	}
	for len(f.queue) > 0 {
		p := f.queue[0]
		if f.open == nil && f.isOvertaken(p.a, now) {
			pub.warnOvertaken(r, p.a)
			f.dropFirst()
			continue
		}
		if f.open == nil && len(p.chunks) == 0 {
			if !p.ended && !f.overdue(p, now) {
				return false
			}
			f.dropFirst()
			continue
		}
		begins := f.open == nil
		if begins && !pub.openSegment(f, p, now) {
			if len(f.queue) > 0 && f.queue[0] == p {
				return false // p has to wait
			}
			if len(r.held) > 0 {
				return true // publishWhole made it a step
			}
			continue
		}
		shown := p.inParts
		n := len(r.parts)
		for ; p.inParts < len(p.chunks); p.inParts++ {
			x := &p.chunks[p.inParts]
			s := x.Fragment.Span(f.init.Probe.Init)
			f.grid.Add(grid.Chunk{To: x.End, Dur: s.Dur, Independent: s.Independent}, func(y live.Part) { r.parts = append(r.parts, y) })
		}
		came, chunks := r.parts[n:], p.chunks[shown:]
		if closed = p.ended || f.overdue(p, now); closed {
			pub.closeSegment(f, now)
		} else if len(came) > 0 {
			r.last, f.lastPublished = now, now
			// Where a new window begins with this segment, playlists show the old one until the segment
			// is complete: a playlist without segments is none.
			if r.from < len(r.log) {
				r.publishVersion()
			}
		} else if begins && r.from < len(r.log) && r.live.Latest().LastInit() != r.open.Init {
			r.publishVersion() // a preload hint for the init segment, before there is a part
		}
		pub.countParts(r, came, chunks)
		return closed
	}
	return false
}

// overdue reports whether a piece has received nothing for so long that the segment after it need
// not wait any longer: no byte for about a part, or no complete chunk for a target duration,
// however its bytes trickle in.
func (f *feed) overdue(p *piece, now time.Time) bool {
	got := p.up.Begun
	if n := len(p.chunks); n > 0 {
		got = p.chunks[n-1].At
	}
	if now.Sub(time.Unix(0, p.lastReceived.Load())) < max(f.r.rule.part, 2*tickEvery) && now.Sub(got) < f.r.targetDuration() {
		return false
	}
	if len(f.r.held) > 0 {
		return true
	}
	for _, x := range f.queue[1:] {
		if len(x.chunks) > 0 && !f.isOvertaken(x.a, now) {
			return true
		}
	}
	return false
}

// openSegment opens the segment that a piece makes. As for whole segments, its beginning decides its
// timeline, date and number: here its first chunk. It reports false where the piece has to wait or is
// published in another way.
func (pub *publication) openSegment(f *feed, p *piece, now time.Time) bool {
	r, x, u := f.r, &p.chunks[0], p.up
	if len(r.held) > 0 {
		return false
	}
	init := f.initSegment()
	if init == nil || pub.store.Arriving(f.initPath) && now.Sub(x.At) < pub.rule.hold {
		return false
	}
	s := x.Fragment.Span(init.Probe.Init)
	fits := f.isOneSegment(p, init)
	if !s.Timed || !fits && !p.ended {
		f.leaveToPlaylists(p)
		return false
	}
	// A new window begins with a whole segment: players cannot begin with parts alone, and until
	// then the old window is better than nothing.
	if !fits || r.newWindow || r.rule.part == 0 || s.Dur > maxFirstChunk*r.rule.part || sequence.Seconds(s.Dur) > r.rule.target {
		f.publishWhole(p, init, now)
		return false
	}
	st := &sequence.Step{Entry: sequence.Entry{Path: p.a.path, InitPath: f.initPath, Duration: s.Dur, Date: x.At.Add(-s.Dur), Listed: x.At, Init: init, Marks: u.Marks}, Upload: u, Exact: true}
	if !u.Date.IsZero() {
		st.Date = u.Date
	}
	f.recordSource(p, init)
	u.Format, u.Tracks = pushed.FMP4, nil
	if !p.ended {
		u.Done = x.At
	}
	m := material{start: s.Start, timed: s.Timed, solo: s.Independent, tracks: init.Tracks}
	described, ok := pub.place(r, st, &m, now)
	if !ok {
		return false
	}
	r.startWindow(now)
	f.open = p
	f.grid = grid.PartBuilder{Target: r.rule.part}
	ext := u.Format.Extension(u.Path)
	seg := &live.Segment{Number: r.next, Timeline: r.timeline, Date: r.date, Listed: now, Epoch: r.rule.epoch, Name: dvr.SegmentName(r.rule.epoch, r.next, ext), Init: described, Upload: u, Start: s.Start, Timed: true}
	seg.Tags = r.sharedTags(pub.viewerTags(st))
	seg.Header = response.MediaHeader(response.ContentType(ext, r.hasPictures()), seg.Name)
	r.open, r.parts = seg, nil
	r.last, f.lastPublished = now, now
	if len(r.fresh) > 0 { // gaps before it
		r.publish(now)
		pub.recordRendition(r, 0, now)
	}
	if len(u.Marks) > 0 { // viewers play its parts before the encoder's playlist lists it
		pub.queueMarks(r, st)
		pub.applyMarks(r, now)
	}
	return true
}

// isOneSegment reports whether the chunks of a piece so far make one segment. [feed.breaks] has not
// seen those that came before the feed existed.
func (f *feed) isOneSegment(p *piece, init *pushed.Upload) bool {
	var end time.Duration
	for i := range p.chunks {
		s := p.chunks[i].Fragment.Span(init.Probe.Init)
		if i > 0 && (!s.Timed || (s.Start-end).Abs() > pushed.Continuity) {
			return false
		}
		end = s.Start + s.Dur
	}
	return sequence.Seconds(p.totalDuration(init.Probe.Init)) <= f.r.rule.target
}

// recordSource notes which upload and init segment the next segment is made of. If the number in
// the upload's path is not the next, or the init segment is another, its media times must show that
// it continues the one before.
func (f *feed) recordSource(p *piece, init *pushed.Upload) {
	if n := p.a.number; f.numberKnown && n != f.number+1 && n != f.number || f.init != nil && f.init.Digest != init.Digest {
		f.r.unproven = true
	}
	f.init = init
	f.noteNumber(p.a.number)
}

// publishWhole makes a piece that is not published by parts a step, once it is complete or overdue:
// an encoder may push whole segments for a while.
func (f *feed) publishWhole(p *piece, init *pushed.Upload, now time.Time) {
	if !p.ended && !f.overdue(p, now) {
		return
	}
	r, u := f.r, p.up
	p.close(f.files)
	f.queue, f.lastPublished = f.queue[1:], now
	f.recordSource(p, init)
	u.Feed, u.Chunks = f.id, p.chunks
	u.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	u.Complete(init.Probe.Init)
	first, last := &p.chunks[0], &p.chunks[len(p.chunks)-1]
	if u.Done.IsZero() {
		u.Done = last.At
	}
	st := sequence.Step{
		Entry:  sequence.Entry{Path: u.Path, InitPath: f.initPath, Duration: (u.End - u.Start).Truncate(time.Microsecond), Listed: last.At, Init: init, Marks: u.Marks},
		Upload: u, Exact: true, FromFeed: true,
	}
	st.Date = first.At.Add(-first.Fragment.Span(init.Probe.Init).Dur)
	if len(p.chunks) == 1 || !isIncremental(p.chunks) { // it was encoded before it was uploaded
		st.Date = last.At.Add(-st.Duration)
	}
	if !u.Date.IsZero() {
		st.Date = u.Date
	}
	st.EachUpload(f.files.Retain)
	r.held = append(r.held, st)
	f.files.Release(u) // the step has its own reference
}

// leaveToPlaylists removes a piece whose duration the feed cannot tell. A playlist may publish its
// upload.
func (f *feed) leaveToPlaylists(p *piece) {
	a, u := p.a, p.up
	if p.ended && !u.Unstored && f.files.Complete(u.Path) != u { // closed early: the rest of its upload still comes
		f.dropFirst()
		return
	}
	f.queue = f.queue[1:]
	a.playlistOnly, a.feed = true, nil
	if !p.ended {
		return
	}
	if p.close(f.files); u.Probe.Format == pushed.Unknown {
		u.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	}
	if u.Feed = 0; !u.Unstored { // the store has its own reference
		f.files.Release(u)
	}
}

// closeSegment completes the open segment with the chunks received so far, and publishes it.
func (pub *publication) closeSegment(f *feed, now time.Time) {
	p, r := f.open, f.r
	if p == nil {
		return
	}
	open, u, was := r.open, p.up, len(r.parts)
	if last, ok := f.grid.Finish(); ok {
		r.parts = append(r.parts, last)
	}
	p.close(pub.store)
	f.queue, f.open, f.lastPublished = f.queue[1:], nil, now
	u.Probe = pushed.Probe{Format: pushed.FMP4, Outline: p.outline()}
	u.Complete(f.init.Probe.Init)
	r.updateFrameRate(u.FrameRate)
	key := leadingKeyFrame(u)
	u.KeyFrames, u.AudioCuts = u.KeyFrames[:min(1, len(u.KeyFrames)):min(1, len(u.KeyFrames))], nil
	seg := &live.Segment{Epoch: open.Epoch, Duration: live.Total(r.parts), Init: open.Init, Upload: u, KeyFrame: key, Start: open.Start, Timed: open.Timed, Parts: r.parts, Tags: open.Tags}
	r.open, r.parts = nil, nil
	r.appendSegment(seg, now)
	r.measure(u.Buffer.Size(), key.Length, seg.Duration, now)
	pub.env.metrics.Segments.WithLabelValues(pub.name).Inc()
	pub.env.metrics.PublishedAt(pub.name, now)
	pub.env.metrics.Delay.Observe(now.Sub(p.chunks[len(p.chunks)-1].At).Seconds())
	r.publish(now)
	pub.countParts(r, seg.Parts[was:], p.chunks[len(p.chunks)-1:])
	pub.recordRendition(r, 0, now)
	p.chunks, u.Chunks = nil, nil
}

// countParts counts published parts and their delay. chunks are the newest that they were made of.
func (pub *publication) countParts(r *rendition, parts []live.Part, chunks []pushed.Chunk) {
	m := pub.env.metrics
	m.Parts.WithLabelValues(pub.name).Add(float64(len(parts)))
	now := time.Now()
	for i := range parts {
		if parts[i].Duration > r.rule.part {
			r.longParts++
			m.PartsUnfit.WithLabelValues(pub.name).Inc()
		}
		if i < len(chunks) {
			m.PartDelay.Observe(now.Sub(chunks[len(chunks)-1-i].At).Seconds())
		}
	}
}

// An upload is incremental if its encoder sends chunks while it makes them: at least
// incrementalChunks, over at least incrementalTime.
const (
	incrementalTime   = 100 * time.Millisecond
	incrementalChunks = 2
)

// isIncremental reports whether an upload is incremental, as far as that shows without its init
// segment.
func isIncremental(chunks []pushed.Chunk) bool {
	n := len(chunks)
	return n >= incrementalChunks && chunks[n-1].At.Sub(chunks[0].At) >= incrementalTime
}

// longestChunk returns how long the longest chunk of an upload lasts; 0: it has fewer than
// incrementalChunks.
func longestChunk(chunks []pushed.Chunk, init *cmaf.Init) (longest time.Duration) {
	if len(chunks) < incrementalChunks {
		return 0
	}
	for i := range chunks {
		longest = max(longest, chunks[i].Fragment.Span(init).Dur)
	}
	return longest
}

// incrementalSource describes the newest incremental upload that a rendition's playlist listed. A feed
// publishes the uploads like it.
type incrementalSource struct {
	stem, mapPath string
	gen           uint64
	number        uint64
}

// incrementalSpans returns the media times of an upload's chunks; nil: the chunks are not
// contiguous, or did not arrive while they were made.
func incrementalSpans(chunks []pushed.Chunk, init *cmaf.Init) []cmaf.Span {
	if !isIncremental(chunks) {
		return nil
	}
	out := make([]cmaf.Span, len(chunks))
	for i := range chunks {
		s := chunks[i].Fragment.Span(init)
		if !s.Timed || i > 0 && (s.Start-out[i-1].Start-out[i-1].Dur).Abs() > pushed.Continuity {
			return nil
		}
		out[i] = s
	}
	n := len(out) - 1
	if took := chunks[n].At.Sub(chunks[0].At); took < (out[n].Start-out[0].Start)/2 {
		return nil
	}
	return out
}

// dateByChunks dates the segment of an incremental upload by when its first chunk came: "the
// earliest time at which it can have begun", which is more precise than the date of an encoder that
// rounds to seconds.
func dateByChunks(s *sequence.Step, u *pushed.Upload) {
	if !u.Date.IsZero() { // arrival times mislead: the encoder sends its buffer faster than real time
		s.Date = u.Date
		return
	}
	if len(u.Chunks) == 0 || s.Init == nil {
		return
	}
	if all := incrementalSpans(u.Chunks, s.Init.Probe.Init); all != nil {
		s.Date = u.Chunks[0].At.Add(-all[0].Dur)
	}
}

// partsOf returns the parts of a segment that is published when it is complete, if its upload was
// incremental. A feed publishes the uploads after it, by parts.
func (pub *publication) partsOf(r *rendition, s *sequence.Step, now time.Time) []live.Part {
	u := s.Upload
	chunks := u.Chunks
	u.Chunks = nil
	if f := r.feed; f != nil {
		if stem, number, ok := paths.Stem(u.Path); ok && stem == f.stem {
			f.number, f.numberKnown = number, true
		}
	}
	stem, number, ok := paths.Stem(u.Path)
	if pub.config.NoParts || s.Tags.Encrypted() || len(chunks) == 0 || !ok || s.Init == nil || u.Pieces != nil {
		return nil
	}
	// These count also where a busy machine sent them all at once: PART-TARGET must have room for them.
	longest := longestChunk(chunks, s.Init.Probe.Init)
	r.chunk = max(r.chunk, longest)
	all := incrementalSpans(chunks, s.Init.Probe.Init)
	if all == nil {
		return nil
	}
	r.incremental = incrementalSource{stem: stem, mapPath: s.InitPath, gen: u.Generation, number: number}
	pub.learnPartTarget(now)
	target := pub.rule.part
	if target > 0 {
		pub.feedLikeListed(r)
	}
	var lasts time.Duration
	for i := range all {
		lasts += all[i].Dur
	}
	if target == 0 || longest > target || sequence.Seconds(lasts) > pub.rule.target {
		return nil
	}
	if f := r.feed; f != nil {
		for i := range chunks {
			f.remember(&chunks[i])
		}
	}
	g := grid.PartBuilder{Target: target}
	var parts []live.Part
	add := func(p live.Part) { parts = append(parts, p) }
	for i := range all {
		g.Add(grid.Chunk{To: chunks[i].End, Dur: all[i].Dur, Independent: all[i].Independent}, add)
	}
	if last, ok := g.Finish(); ok {
		add(last)
	}
	pub.countParts(r, parts, nil)
	return parts
}

// feedLikeListed starts a feed for uploads like the incremental one that r's playlist listed, if it
// listed one.
func (pub *publication) feedLikeListed(r *rendition) {
	x := &r.incremental
	if x.stem == "" {
		return
	}
	if f := pub.startFeed(r, x.stem, x.mapPath, x.gen); f != nil {
		f.number, f.numberKnown = x.number, true
	}
}

// learnPartTarget sets PART-TARGET, for good and for all renditions, once a playlist has listed an
// incremental upload: by the longest chunk of all renditions. It waits for those whose first
// playlist is still on its way, for at most a target duration.
func (pub *publication) learnPartTarget(now time.Time) {
	if pub.rule == nil || pub.rule.part > 0 || pub.config.NoParts {
		return
	}
	if pub.learnBy.IsZero() {
		pub.learnBy = now.Add(time.Duration(pub.rule.target) * time.Second)
	}
	if now.Before(pub.learnBy) && pub.unlistedChunks() {
		return
	}
	var longest time.Duration
	for _, r := range pub.renditions {
		longest = max(longest, r.chunk)
	}
	target, own := grid.PartTargetFor(longest), pub.config.PartTarget
	if pub.askedPart > 0 {
		own = max(own, min(pub.askedPart, time.Duration(pub.rule.target)*time.Second))
	}
	if own > 0 { // a part has at least one chunk: ten frames at 29.97 a second, 333.7 ms, fit none of 333 ms
		target = max(own, grid.WholeMilliseconds(longest))
	}
	pub.learnBy = time.Time{}
	if target <= 0 || target > time.Duration(pub.rule.target)*time.Second {
		return
	}
	if own > 0 && target > own {
		pub.log.Warn("part_target is shorter than the encoder's chunks: parts are as long as its longest chunk (raise channels.*.part_target, or have the encoder send shorter chunks)", "part_target", own, "chunk", longest)
	}
	pub.enableParts(target, now)
}

// enableParts has all renditions published by parts from now on.
func (pub *publication) enableParts(target time.Duration, now time.Time) {
	pub.rule.part = target
	pub.recordChannel()
	pub.log.Info("channel is published by parts from now on (low-latency HLS)", "part_target", target, "learned", pub.config.PartTarget == 0)
	for _, r := range pub.renditions {
		pub.feedLikeListed(r)
		r.publishVersion()
	}
}

// unlistedChunks reports whether there are uploads in chunks whose stem no playlist has listed yet.
func (pub *publication) unlistedChunks() bool {
	listed := func(stem string) bool {
		for _, r := range pub.renditions {
			if r.incremental.stem == stem {
				return true
			}
		}
		return false
	}
	for _, a := range pub.arrivals {
		// One chunk is enough while the upload goes on: a segment may have only two, of a second each.
		if !a.playlistOnly && len(a.piece.chunks) > 0 && !listed(a.stem) {
			return true
		}
	}
	for _, u := range pub.store.ByPath {
		if len(u.Chunks) >= incrementalChunks {
			if stem, _, ok := paths.Stem(u.Path); ok && !listed(stem) {
				return true
			}
		}
	}
	return false
}
