package transmux

import (
	"slices"

	"weir/internal/format/mpegts"
)

// Bounds of a survey, from the first size on. Encoders that send several sizes put their key frames at the same times.
const (
	surveyFor    = 3 * second
	maxSurveyed  = 32 << 20 // bytes
	maxCandidate = 16
)

// A survey finds the largest of a programme's videos, whose sizes only their key frames tell. It holds the units
// meanwhile, so that the channel starts with the first key frame all the same.
type survey struct {
	streams    []mpegts.Stream
	candidates []candidate
	held       []mpegts.Unit // since the first size was known
	bytes      int
	isOver     bool
}

type candidate struct {
	mpegts.Stream
	width, height int // 0: not known yet
}

// newSurvey returns nil if there is no choice. Only videos in the codec of the first count, since a larger one in
// another codec may be for the few devices that have it.
func newSurvey(streams []mpegts.Stream) *survey {
	s := &survey{streams: slices.Clone(streams)}
	for _, x := range streams {
		if x.Coding.IsVideo() && (len(s.candidates) == 0 || x.Coding == s.candidates[0].Coding) && len(s.candidates) < maxCandidate {
			s.candidates = append(s.candidates, candidate{Stream: x})
		}
	}
	if len(s.candidates) < 2 || s.candidates[0].Coding == mpegts.OtherVideo {
		return nil
	}
	return s
}

// add takes a unit of any stream.
func (s *survey) add(u *mpegts.Unit) {
	i := slices.IndexFunc(s.candidates, func(c candidate) bool { return c.PID == u.PID })
	if i >= 0 && s.candidates[i].width == 0 {
		s.candidates[i].measure(u.Data)
	}
	if len(s.held) == 0 && (i < 0 || s.candidates[i].width == 0) {
		return
	}
	s.held = append(s.held, *u)
	s.held[len(s.held)-1].Data = slices.Clone(u.Data)
	s.bytes += len(u.Data) + 100 // with the unit itself
	first := &s.held[0]
	isLate := u.PID == first.PID && u.Timed && first.Timed && abs(mpegts.Since(u.DTS, first.DTS)) > surveyFor
	isComplete := !slices.ContainsFunc(s.candidates, func(c candidate) bool { return c.width == 0 })
	s.isOver = isComplete || isLate || s.bytes > maxSurveyed
}

// measure notes the size, if a unit has the parameter sets.
func (c *candidate) measure(data []byte) {
	for n := range mpegts.NALs(c.Coding, data) {
		if n.Kind != mpegts.SPS {
			continue
		}
		if p, err := parametersOf(c.Coding, n.Data); err == nil {
			c.width, c.height = p.Width, p.Height
			return
		}
	}
}

// best returns the largest video; of equal ones the first.
func (s *survey) best() candidate {
	return slices.MaxFunc(s.candidates, func(a, b candidate) int { return a.width*a.height - b.width*b.height })
}
