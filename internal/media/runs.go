package media

import "time"

// A Run is the start of consecutive segments of a track that are either all gaps, or have one timeline, one init segment
// and one form of name. DASH begins its periods there, and has to know that after the first segment has left the window.
type Run struct {
	Timeline uint64        `json:"timeline"`
	Date     time.Time     `json:"date"`
	Slew     time.Duration `json:"slew,omitempty"`  // as in a [Segment]
	At       time.Duration `json:"at"`              // the media time at Date
	Timed    bool          `json:"timed,omitempty"` // At is known
	Gap      bool          `json:"gap,omitempty"`
	Video    bool          `json:"video,omitempty"`
	// Shown says that At is a presentation time and not a decode time, and that the media times of the run follow its dates.
	Shown bool `json:"-"`
}

// Run returns the run that the segment would start.
func (s *Segment) Run() Run {
	r := Run{Timeline: s.Timeline, Date: s.Date, Slew: s.Slew, Timed: s.Timescale != 0, Gap: s.Gap, Video: s.HasVideo()}
	if r.Timed {
		r.At = DurationOf(s.Start, s.Timescale)
	}
	return r
}

// StartsRun reports whether the segment starts a [Run]. Unless rotation is 0, a run also ends where keys may change.
func (s *Segment) StartsRun(before *Segment, rotation time.Duration) bool {
	switch {
	case s.Gap || before.Gap:
		return s.Gap != before.Gap
	case s.StartsPeriod(before), s.Epoch != before.Epoch, s.Ext != before.Ext, (s.Init == nil) != (before.Init == nil):
		return true
	}
	return s.Init != nil && s.Init.Location != before.Init.Location || rotation > 0 && s.KeyDate().UnixNano()/int64(rotation) != before.KeyDate().UnixNano()/int64(rotation)
}

// Began is where the run of a segment began.
type Began struct {
	Number  uint64 `json:"number"` // of the segment; 0: none
	Clear   Run    `json:"clear"`
	Rotated Run    `json:"rotated"` // if keys rotate
}

// Follow moves on to segment s, which follows before. That is nil if no segment precedes it.
func (b *Began) Follow(s, before *Segment, rotation time.Duration) {
	if before == nil || b.Number == 0 || before.Number != b.Number || s.StartsRun(before, 0) {
		b.Clear, b.Rotated = s.Run(), s.Run()
	} else if s.StartsRun(before, rotation) {
		b.Rotated = s.Run()
	}
	b.Number = s.Number
}

// Run returns the run for a title whose keys rotate so often; 0: they do not.
func (b *Began) Run(rotation time.Duration) Run {
	if rotation > 0 {
		return b.Rotated
	}
	return b.Clear
}

// Runs are what a source knows of the runs of a listing that its segments do not tell. rotation is as in [Segment.StartsRun].
type Runs interface {
	// RunOf returns the run of a segment that is the first of the listing, or of a run; false: the source does not know.
	RunOf(s *Segment, rotation time.Duration) (Run, bool)
	// Former returns the last runs of each track that the presentation no longer has.
	Former() [][]Run
}

// DurationOf returns how long so many ticks last.
func DurationOf(ticks int64, timescale uint32) time.Duration {
	n := int64(timescale)
	return time.Duration(ticks/n)*time.Second + time.Duration(ticks%n)*time.Second/time.Duration(n)
}

// TicksOf returns the ticks that are nearest to a duration.
func TicksOf(d time.Duration, timescale uint32) int64 {
	return int64(d/time.Second)*int64(timescale) + (int64(d%time.Second)*int64(timescale)+5e8)/1e9
}
