package ladder

import "cmp"

// What encoding takes, in percent of a core.
const (
	audioCost = 3  // of a track
	videoCost = 40 // of H.264 in 720p at 25 frames a second, with the preset veryfast
	markCost  = 11 // of the filters that make both variants of a watermark in such video, whatever encodes them
)

// MarkingShare is what the filters of a watermark take, as a share of what encoding one variant in H.264 does.
const MarkingShare = float64(markCost) / videoCost

// cost returns [Plan.Cost] for the frames of the plan's video tracks.
func (p *plan) cost(frames []frame) (sum float64) {
	for i, t := range p.tracks {
		switch {
		case t.Copied:
		case t.Kind == "video" && p.isMarked():
			sum += 2*p.costOf(frames[i]) + MarkingShare*frames[i].cost(p.m.Video.frames())
		case t.Kind == "video":
			sum += p.costOf(frames[i])
		default:
			sum += audioCost
		}
	}
	return sum
}

// ReadingCost is what it adds to [Plan.Cost] if FFmpeg converts the source's video while it reads it, with its fastest preset.
func (p *Plan) ReadingCost() float64 {
	video := p.source.Video
	if video == nil {
		return 0
	}
	return video.frame().cost(video.frames()) / 2
}

// cost returns that of H.264 in this frame at a frame rate, which may be unknown.
func (f frame) cost(rate float64) float64 {
	return videoCost * float64(f.width*f.height) * cmp.Or(rate, 25) / (1280 * 720 * 25)
}

func (p *plan) costOf(f frame) float64 {
	cost := f.cost(p.m.Video.frames())
	switch {
	case p.s.Tools.Hardware != "": // the processor still decodes and scales
		return cost / 3
	case p.s.Codec != "h264":
		return cost * 3
	}
	return cost
}
