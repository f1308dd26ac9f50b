package ingest

import (
	"time"

	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// A runStart is the segment with which an encoder's video or audio has begun, or gone on after a discontinuity.
//
// Captions have no media times, and FFmpeg gives them no dates even where the video has some. DASH places them by date,
// so their first segment takes the date of the video or audio segment that the encoder cut at the same time.
type runStart struct {
	number uint64    // the encoder's
	listed time.Time // when the encoder's playlist arrived
	date   time.Time // as it is published
}

// matches reports whether the encoder cut s at the same time as this segment.
func (x runStart) matches(s *sequence.Step) bool {
	return s.Number == x.number && s.Listed.Sub(x.listed).Abs() < s.Duration/2
}

func startsRun(s *sequence.Step) bool { return s.NewRun || s.Discontinuity }

// noteRunStart remembers the date of a published segment for captions. Video takes precedence over audio.
func (q *sequencer) noteRunStart(r *Input, s *sequence.Step, date time.Time) {
	if startsRun(s) && s.Upload.Format != pushed.WebVTT && (r.HasVideo() || !q.runStart.matches(s)) {
		q.runStart = runStart{s.Number, s.Listed, date}
	}
}

// dateCaptions dates a WebVTT segment that starts a run without a date. It reports false where that has to wait for its
// video. Only captions without X-TIMESTAMP-MAP wait: others may have an encoder of their own.
func (q *sequencer) dateCaptions(r *Input, s *sequence.Step, now time.Time) bool {
	u := s.Upload
	if u.Format != pushed.WebVTT || !startsRun(s) || !s.Date.IsZero() {
		return true
	}
	if q.runStart.matches(s) {
		s.Date = q.runStart.date
		return true
	}
	wait := q.pub.Rule().Hold
	if r.Status().Placed { // viewers wait too
		wait = s.Duration / 2
	} else if q.pub.Status().Lines.Opened { // they join a channel that runs already
		return true
	}
	return u.Captions == nil || u.Captions.Mapped || r.ending || q.leaving || !now.Before(s.Listed.Add(wait))
}

// releaseCaptions publishes the captions that have waited for a runStart.
func (q *sequencer) releaseCaptions(now time.Time) {
	for _, r := range q.all() {
		if len(r.held) > 0 && r.held[0].Upload != nil && r.held[0].Upload.Format == pushed.WebVTT {
			q.apply(r, nil, now)
		}
	}
}
