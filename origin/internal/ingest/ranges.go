package ingest

import (
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/packager"
	"weir/origin/internal/sequence"
)

// applyRanges adds the date ranges of a playlist that r's encoder pushed.
func (q *sequencer) applyRanges(r *Input, p *sequence.Playlist, now time.Time) {
	if len(q.pub.Ranges.Set.List()) == 0 && len(p.DateRanges) == 0 || !r.skewed {
		return // without a published segment the encoder's dates cannot be converted to ours
	}
	q.pub.Ranges.Push(p.DateRanges, r.skew, now)
}

// recordSkew records the offset from the dates of r's encoder to ours. clock is the encoder's date of
// the segment published last. If the encoder dates no segment, its date ranges are taken to use the
// time of day.
func (r *Input) recordSkew(clock time.Time) {
	r.skewed = true
	if !clock.IsZero() {
		r.skew = r.Log[len(r.Log)-1].Date.Sub(clock)
	}
}

// queueMarks queues the ad markers of a segment that r has published or skipped, for applyMarks. Segments
// without markers count too: they end a break whose end the encoder does not mark.
func (q *sequencer) queueMarks(r *Input, s *sequence.Step) {
	if len(s.Marks) == 0 && len(q.pub.Ranges.Set.List()) == 0 || q.pub.Config.AdMarkers == packager.AdOriginal {
		return
	}
	if q.requestedPart > 0 && !r.HasVideo() && q.pub.Renditions.Lead().HasVideo() {
		return // weir's encoder marks all renditions alike, and the splice is a frame of the video
	}
	at := r.Date
	if s.Upload == nil {
		at = at.Add(-s.Duration)
	}
	for i := len(r.Log) - 1; i >= 0 && s.Upload != nil; i-- {
		if u := r.Log[i].Upload; u != nil && u.Generation == s.Upload.Generation && u.Path == s.Upload.Path { // the upload itself, or the copy that was published
			at = r.Log[i].Date
			break
		}
	}
	r.marks = append(r.marks, daterange.Marked{At: at, Marks: s.Marks})
}

// applyMarks updates the channel's ad breaks from the markers that [sequencer.queueMarks] has queued.
func (r *Input) applyMarks(now time.Time) {
	r.Pub.Ranges.Mark(r.Rendition, r.marks, now)
	r.marks = nil
}
