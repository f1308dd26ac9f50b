package origin

import (
	"time"

	"weir/origin/internal/daterange"
	"weir/origin/internal/sequence"
)

// applyRanges adds the date ranges of a playlist that r's encoder pushed.
func (q *sequencer) applyRanges(r *input, p *sequence.Playlist, now time.Time) {
	if len(q.pub.ranges.set.List()) == 0 && len(p.DateRanges) == 0 || !r.skewed {
		return // without a published segment the encoder's dates cannot be converted to ours
	}
	q.pub.ranges.push(p.DateRanges, r.skew, now)
}

// recordSkew records the offset from the dates of r's encoder to ours. clock is the encoder's date of
// the segment published last. If the encoder dates no segment, its date ranges are taken to use the
// time of day.
func (r *input) recordSkew(clock time.Time) {
	r.skewed = true
	if !clock.IsZero() {
		r.skew = r.log[len(r.log)-1].Date.Sub(clock)
	}
}

// queueMarks queues the ad markers of a segment that r has published or skipped, for applyMarks. Segments
// without markers count too: they end a break whose end the encoder does not mark.
func (q *sequencer) queueMarks(r *input, s *sequence.Step) {
	if len(s.Marks) == 0 && len(q.pub.ranges.set.List()) == 0 || q.pub.config.AdMarkers == AdOriginal {
		return
	}
	if q.requestedPart > 0 && !r.hasVideo() && q.pub.renditions.lead().hasVideo() {
		return // weir's encoder marks all renditions alike, and the splice is a frame of the video
	}
	at := r.date
	if s.Upload == nil {
		at = at.Add(-s.Duration)
	}
	for i := len(r.log) - 1; i >= 0 && s.Upload != nil; i-- {
		if u := r.log[i].Upload; u != nil && u.Generation == s.Upload.Generation && u.Path == s.Upload.Path { // the upload itself, or the copy that was published
			at = r.log[i].Date
			break
		}
	}
	r.marks = append(r.marks, daterange.Marked{At: at, Marks: s.Marks})
}

// applyMarks updates the channel's ad breaks from the markers that [sequencer.queueMarks] has queued.
func (r *input) applyMarks(now time.Time) {
	r.pub.ranges.mark(r.rendition, r.marks, now)
	r.marks = nil
}
