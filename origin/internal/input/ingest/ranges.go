package ingest

import (
	"time"

	"weir/internal/transport/web"
	"weir/origin/internal/channel/daterange"
	"weir/origin/internal/channel/packager"
	"weir/origin/internal/input/sequence"
	"weir/playlist"
)

// applyRanges adds the date ranges of a playlist that r's encoder pushed.
func (q *sequencer) applyRanges(r *Input, p *sequence.Playlist, now time.Time) {
	if len(q.pub.Status().Ranges.List()) == 0 && len(p.DateRanges) == 0 || !r.skewed {
		return // without a published segment the encoder's dates cannot be converted to ours
	}
	q.pushRanges(p.DateRanges, r.skew, now)
}

// recordSkew records the offset from the dates of r's encoder to ours. date is ours of the segment published
// last, and clock the encoder's. If the encoder dates no segment, its date ranges are taken to use the
// time of day.
func (r *Input) recordSkew(date, clock time.Time) {
	r.skewed = true
	if !clock.IsZero() {
		r.skew = date.Sub(clock)
	}
}

// queueMarks queues the ad markers of a segment that r has published or skipped, for applyMarks. Segments
// without markers count too: they end a break whose end the encoder does not mark.
func (q *sequencer) queueMarks(r *Input, s *sequence.Step) {
	if len(s.Marks) == 0 && len(q.pub.Status().Ranges.List()) == 0 || q.pub.Config.AdMarkers == packager.AdOriginal {
		return
	}
	if q.requestedPart > 0 && !r.HasVideo() && q.pub.Renditions().Lead().HasVideo() {
		return // weir's encoder marks all renditions alike, and the splice is a frame of the video
	}
	at, log := r.Status().Date, r.Status().Log
	if s.Upload == nil {
		at = at.Add(-s.Duration)
	}
	for i := len(log) - 1; i >= 0 && s.Upload != nil; i-- {
		if u := log[i].Upload; u != nil && u.Generation == s.Upload.Generation && u.Path == s.Upload.Path { // the upload itself, or the copy that was published
			at = log[i].Date
			break
		}
	}
	r.marks = append(r.marks, daterange.Marked{At: at, Marks: s.Marks})
}

// applyMarks updates the channel's ad breaks from the markers that [sequencer.queueMarks] has queued.
func (q *sequencer) applyMarks(r *Input, now time.Time) {
	if len(r.marks) == 0 {
		return
	}
	by := q.breaks.By()
	speaks := by == "" || by == r.Name || q.pub.Renditions().Named(by).Status().Gone
	q.pub.EditRanges(func(_ *daterange.Set, listed daterange.Listed) bool {
		return q.logIgnored(q.breaks.Mark(daterange.Marking{Rendition: r.Name, Speaks: speaks, Target: r.TargetDuration(), Listed: listed, Now: now}, r.marks))
	})
	r.marks = nil
}

// AddRange adds an operator's date range, as [daterange.Set.Add] does.
func (c *Channel) AddRange(d playlist.DateRange) (all playlist.DateRange, created bool, err error) {
	c.Pub.EditRanges(func(set *daterange.Set, listed daterange.Listed) (changed bool) {
		all, created, changed, err = set.Add(d, listed, time.Now())
		return changed
	})
	return all, created, err
}

// PushRanges adds an encoder's date ranges, whose dates are off from the channel's by shift.
func (c *Channel) PushRanges(list []playlist.DateRange, shift time.Duration, now time.Time) {
	c.seq.pushRanges(list, shift, now)
}

func (q *sequencer) pushRanges(list []playlist.DateRange, shift time.Duration, now time.Time) {
	q.pub.Env.Metrics.Ranges.WithLabelValues(q.pub.Name) // it is 0 where all are ignored
	q.pub.EditRanges(func(set *daterange.Set, listed daterange.Listed) bool {
		return q.logIgnored(set.Push(list, shift, 2*q.pub.TargetDuration(), listed, now))
	})
}

// logIgnored counts and logs date ranges of an encoder that are not listed, and returns changed.
func (q *sequencer) logIgnored(changed bool, ignored []error) bool {
	for _, err := range ignored {
		reason := web.ReasonOf(err)
		q.pub.Env.Metrics.RangesIgnored.WithLabelValues(q.pub.Name, reason).Inc()
		q.pub.Env.Faults.Of("date range "+reason, q.pub.Name).Warn(q.pub.Log, "date range from the encoder is ignored", "reason", reason, "error", err)
	}
	return changed
}
