package checkpoint

import (
	"slices"
	"strings"
	"time"

	"weir/internal/media"
	"weir/origin/internal/channel/live"
	"weir/origin/internal/input/paths"
	"weir/origin/internal/input/sequence"
	"weir/origin/internal/storage/dvr"
)

// maxListed bounds the segments of all windows of a checkpoint.
const maxListed = 1 << 16

// A Window is a [live.Before] in few bytes.
type Window struct {
	Began media.Began `json:"began"`
	Runs  []Run       `json:"runs"`
}

// A Run is consecutive segments that differ only in their numbers and times.
type Run struct {
	Timeline  uint64          `json:"timeline"`
	Epoch     string          `json:"epoch"`
	Ext       string          `json:"ext"`
	Gap       bool            `json:"gap,omitempty"`
	Init      string          `json:"init,omitempty"` // its name in [Checkpoint.Inits]
	Date      time.Time       `json:"date"`
	Slew      time.Duration   `json:"slew,omitempty"`
	At        time.Duration   `json:"at,omitempty"` // the media time at Date, if it has an init segment
	Durations []time.Duration `json:"durations"`
}

// SetWindows adds the windows of the channel's renditions, by name.
func (x *Checkpoint) SetWindows(all map[string]*live.Before) {
	x.Windows, x.Inits = map[string]Window{}, map[string][]byte{}
	for name, b := range all {
		w := Window{Began: b.Began}
		for i := range b.Segments {
			s := &b.Segments[i]
			if i == 0 || s.StartsRun(&b.Segments[i-1], 0) || s.Slew != b.Segments[i-1].Slew {
				w.Runs = append(w.Runs, x.runOf(s))
			}
			r, lasts := &w.Runs[len(w.Runs)-1], s.Duration
			if s.Timescale != 0 { // rounded durations would not add up to the media times
				lasts = media.DurationOf(s.Ticks, s.Timescale)
			}
			r.Durations = append(r.Durations, lasts)
		}
		x.Windows[name] = w
	}
}

// runOf returns the run that a segment begins, and adds its init segment.
func (x *Checkpoint) runOf(s *media.Segment) Run {
	r := Run{Timeline: s.Timeline, Epoch: s.Epoch, Ext: s.Ext, Gap: s.Gap, Date: s.Date, Slew: s.Slew, At: s.Run().At}
	if s.Init != nil {
		r.Init, x.Inits[s.Init.Name] = s.Init.Name, s.Init.Raw
	}
	return r
}

// Before returns what [Checkpoint.SetWindows] has added; nil: that is not fit for an MPD. The channel moves all the same.
func (x *Checkpoint) Before() map[string]*live.Before {
	if !x.validWindows() {
		return nil
	}
	inits, all := map[string]*media.Init{}, map[string]*live.Before{}
	for name, raw := range x.Inits {
		inits[name] = dvr.ParseInit(name, raw)
	}
	for name, w := range x.Windows {
		b := &live.Before{Began: w.Began}
		for _, r := range w.Runs {
			s := media.Segment{Timeline: r.Timeline, Epoch: r.Epoch, Ext: r.Ext, Gap: r.Gap, Init: inits[r.Init], Date: r.Date, Slew: r.Slew, Elsewhere: true}
			for _, s.Duration = range r.Durations {
				s.Number = w.Began.Number + uint64(len(b.Segments))
				if s.Init != nil && !s.Gap {
					s.SetTimes(media.Timescale(s.Init.Tracks), r.At, r.At+s.Duration)
				}
				b.Segments = append(b.Segments, s)
				s.Date, r.At = s.End(), r.At+s.Duration
			}
		}
		all[name] = b
	}
	return all
}

// validWindows reports whether the windows have only what may stand in an MPD.
func (x *Checkpoint) validWindows() bool {
	listed := 0
	valid := func(r Run) bool {
		listed += len(r.Durations)
		return len(r.Durations) > 0 && slices.Min(r.Durations) > 0 && slices.Max(r.Durations) <= sequence.MaxDuration && r.At >= 0 &&
			r.Epoch != "" && paths.ValidRendition(r.Epoch+r.Ext) && (r.Init == "" || x.Inits[r.Init] != nil)
	}
	for _, w := range x.Windows {
		if len(w.Runs) == 0 || w.Began.Number >= maxNumber || slices.ContainsFunc(w.Runs, func(r Run) bool { return !valid(r) }) {
			return false
		}
	}
	for name := range x.Inits {
		if !paths.ValidRendition(name) || !strings.HasPrefix(name, media.InitPrefix) {
			return false
		}
	}
	return listed <= maxListed
}
