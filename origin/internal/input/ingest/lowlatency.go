package ingest

import (
	"time"

	"weir/internal/format/cmaf"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/grid"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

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
func (q *sequencer) partsOf(r *Input, s *sequence.Step, now time.Time) []live.Part {
	u := s.Upload
	chunks := u.Chunks
	u.Chunks = nil
	if f := r.feed; f != nil {
		if stem, number, ok := paths.Stem(u.Path); ok && stem == f.stem {
			f.number, f.numberKnown = number, true
		}
	}
	stem, number, ok := paths.Stem(u.Path)
	if q.pub.Config.NoParts || s.Tags.Encrypted() || len(chunks) == 0 || !ok || s.Init == nil || u.Pieces != nil {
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
	q.learnPartTarget(now)
	target := q.pub.Rule().Part
	if target > 0 {
		q.feedLikeListed(r)
	}
	var lasts time.Duration
	for i := range all {
		lasts += all[i].Dur
	}
	if target == 0 || longest > target || sequence.Seconds(lasts) > q.pub.Rule().Target {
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
	q.countParts(r, parts, nil)
	return parts
}

// feedLikeListed starts a feed for uploads like the incremental one that r's playlist listed, if it
// listed one.
func (q *sequencer) feedLikeListed(r *Input) {
	x := &r.incremental
	if x.stem == "" {
		return
	}
	if f := q.startFeed(r, x.stem, x.mapPath, x.gen); f != nil {
		f.number, f.numberKnown = x.number, true
	}
}

// learnPartTarget sets PART-TARGET, for good and for all renditions, once a playlist has listed an
// incremental upload: by the longest chunk of all renditions. It waits for those whose first
// playlist is still on its way, for at most a target duration.
func (q *sequencer) learnPartTarget(now time.Time) {
	if q.pub.Rule().Target == 0 || q.pub.Rule().Part > 0 || q.pub.Config.NoParts {
		return
	}
	if q.learnBy.IsZero() {
		q.learnBy = now.Add(time.Duration(q.pub.Rule().Target) * time.Second)
	}
	if now.Before(q.learnBy) && q.unlistedChunks() {
		return
	}
	var longest time.Duration
	for _, r := range q.all() {
		longest = max(longest, r.chunk)
	}
	target, own := grid.PartTargetFor(longest), q.partTarget
	if q.requestedPart > 0 {
		own = max(own, min(q.requestedPart, time.Duration(q.pub.Rule().Target)*time.Second))
	}
	if own > 0 { // a part has at least one chunk: ten frames at 29.97 a second, 333.7 ms, fit none of 333 ms
		target = max(own, grid.WholeMilliseconds(longest))
	}
	q.learnBy = time.Time{}
	if target <= 0 || target > time.Duration(q.pub.Rule().Target)*time.Second {
		return
	}
	if own > 0 && target > own {
		q.pub.Log.Warn("part_target is shorter than the encoder's chunks: parts are as long as its longest chunk (raise channels.*.part_target, or have the encoder send shorter chunks)", "part_target", own, "chunk", longest)
	}
	q.pub.EnableParts(target, q.partTarget == 0)
	for _, r := range q.all() {
		q.feedLikeListed(r)
	}
}

// unlistedChunks reports whether there are uploads in chunks whose stem no playlist has listed yet.
func (q *sequencer) unlistedChunks() bool {
	listed := func(stem string) bool {
		for _, r := range q.all() {
			if r.incremental.stem == stem {
				return true
			}
		}
		return false
	}
	for _, a := range q.arrivals {
		// One chunk is enough while the upload goes on: a segment may have only two, of a second each.
		if !a.playlistOnly && len(a.piece.chunks) > 0 && !listed(a.stem) {
			return true
		}
	}
	for _, u := range q.pub.Store.ByPath {
		if len(u.Chunks) >= incrementalChunks {
			if stem, _, ok := paths.Stem(u.Path); ok && !listed(stem) {
				return true
			}
		}
	}
	return false
}
