package encoder

import (
	"fmt"
	"time"

	"weir/encoder/internal/fragment"
	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
	"weir/internal/format/units"
)

// A videoCheck measures an input's video, and decides whether browsers can play it, and whether it can be a ladder's top
// rendition as it is. A refusal of that holds until the channel restarts. feed.mu guards it.
type videoCheck struct {
	gops     gopStats // of the chunks under the latest header
	uncopied string   // why the video cannot be copied; "": it can

	joins    *cmaf.JoinCheck // nil: the video is no H.264
	obstacle cmaf.Obstacle   // of its GOPs
	profile  cmaf.Obstacle   // of its codec
}

func (v *videoCheck) measure(h *fragment.Header, c *fragment.Chunk) {
	v.gops.add(h, c)
	if v.joins == nil || v.obstacle != "" || c.Track != h.Video() {
		return
	}
	if c.Key {
		v.joins.Begin(c.OpensGOP())
	}
	v.obstacle = v.joins.Add(c.Media())
}

// restart drops the measurements, for video under a new header. If that goes on with an open GOP, as after a loss, it is
// taken to have the same obstacle, so that a channel that encodes it does not copy it for a moment.
func (v *videoCheck) restart(h *fragment.Header, first *fragment.Chunk) {
	v.gops = gopStats{}
	v.joins = nil
	v.profile = ""
	if video := h.Video(); video >= 0 {
		v.joins = cmaf.NewJoinCheck(h.Tracks[video].Init)
		v.profile = cmaf.ObstacleOf(h.Tracks[video].Codec)
	}
	if v.joins == nil || first.Track != h.Video() || !first.OpensGOP() {
		v.obstacle = ""
	}
}

// judge refuses to copy the video unless its GOPs are closed and fit a segment, and its bit rate is moderate. h is nil
// while nothing is read.
func (v *videoCheck) judge(h *fragment.Header, segment time.Duration) {
	if h == nil || v.uncopied != "" || h.Video() < 0 {
		return
	}
	t := &h.Tracks[h.Video()]
	switch {
	case v.gops.initial > segment+segment/20,
		v.gops.longest > 2*segment: // after the first GOPs, tolerate one lost key frame
		v.refuseCopy(fmt.Sprintf("its key frames are more than %v apart (target_duration)", segment))
	case v.gops.openGOP:
		v.refuseCopy("its GOPs are open")
	case v.bitRate() > ladder.MostCopiedRate(min(t.Width, t.Height), t.FrameRate):
		v.refuseCopy("it has " + units.BitRate(v.bitRate()))
	}
}

func (v *videoCheck) refuseCopy(why string) { v.uncopied = why }
func (v *videoCheck) whyUncopied() string   { return v.uncopied }

// bitRate returns the video's bits a second; 0: not known.
func (v *videoCheck) bitRate() int64 { return v.gops.rate() }

// neededRate returns the frame rate that keeps all frames measured so far: rate, or a higher one.
func (v *videoCheck) neededRate(rate float64) float64 { return v.gops.rates.Raise(rate) }
