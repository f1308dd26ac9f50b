package ingest

import (
	"time"

	"weir/origin/internal/input/pushed"
	"weir/origin/internal/input/sequence"
)

// awaitsCueClock reports whether a WebVTT segment has to wait: how its encoder times cues is not
// known yet, but may be soon.
func (q *sequencer) awaitsCueClock(s *sequence.Step, now time.Time) bool {
	u := s.Upload
	return u.Format == pushed.WebVTT && u.Captions != nil && !u.Captions.Mapped && !q.cues.Seen && now.Before(s.Listed.Add(q.pub.Rule().Hold))
}

// playable returns an upload as it is published: as a copy where it lacks what players need.
func (q *sequencer) playable(r *Input, upload *pushed.Upload) *pushed.Upload {
	u := q.inTime(r, upload)
	if u.ParameterSets != nil {
		r.ParameterSets = u.ParameterSets
	}
	u = q.remuxer.WithParameterSets(u, r.ParameterSets)
	if u != upload {
		upload.Copied = true
	}
	return u
}

// inTime gives a WebVTT segment the X-TIMESTAMP-MAP that FFmpeg leaves out, if it needs one and the clock of its cues
// is known.
func (q *sequencer) inTime(r *Input, u *pushed.Upload) *pushed.Upload {
	if u.Format != pushed.WebVTT || u.Captions != nil && u.Captions.Mapped {
		return u
	}
	r.untimed = u.Captions == nil || !q.cues.Known
	if r.untimed || q.cues.Delay == 0 { // without a map, players assume no delay
		return u
	}
	return q.remuxer.WithTimestampMap(u, q.cues.Delay)
}
