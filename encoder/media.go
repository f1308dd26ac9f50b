package encoder

import (
	"fmt"
	"math"
	"slices"

	"weir/encoder/internal/fragment"
	"weir/encoder/ladder"
	"weir/internal/format/cmaf"
)

// plan returns the encoding plan for a source, or why this ladder or this FFmpeg cannot publish it.
func plan(l *ladder.Ladder, m *ladder.Media, s *ladder.Settings) (*ladder.Plan, error) {
	p, err := ladder.New(l, m, s)
	if err != nil || p.Encoder == "" {
		return p, err
	}
	if s.Tools.Hardware != "" {
		return p, nil // if it fails, the channel falls back to software
	}
	if err := s.Tools.Need(p.Encoder); err != nil {
		return nil, fmt.Errorf("codec: %s: %w", s.Codec, err)
	}
	return p, nil
}

// describe returns the properties of a source that a ladder depends on.
func describe(h *fragment.Header, first []fragment.Chunk, uncopied string) *ladder.Media {
	m := &ladder.Media{}
	for i := range h.Tracks {
		t := &h.Tracks[i]
		switch t.Kind {
		case cmaf.Video:
			if m.Video != nil {
				continue
			}
			p := &ladder.VideoInfo{Width: t.Width, Height: t.Height, Codec: t.Codec, Range: t.VideoRange, FrameRate: frameRate(t.FrameRate, first, i), Shape: t.Shape,
				Interlaced: t.Interlaced, Turned: t.Turned, Uncopied: uncopied, Colour: colourOf(t.Picture()), Timescale: t.Timescale}
			if t.Sideways {
				p.Width, p.Height = p.Height, p.Width
				if p.Shape > 0 {
					p.Shape = 1 / p.Shape
				}
			}
			p.Captions = slices.ContainsFunc(first, func(c fragment.Chunk) bool { return c.Track == i && c.HasCaptions() })
			m.Video = p
		case cmaf.Audio:
			late := len(first) > 0 && float64(t.Shift) > (first[0].Start.Seconds()+0.2)*float64(t.Timescale) // by a file's edit list
			m.Audio = append(m.Audio, ladder.AudioInfo{Language: t.Language, Codec: t.Codec, Channels: t.Channels, SampleRate: t.SampleRate, Role: t.Role, Late: late})
		}
	}
	return m
}

func colourOf(p cmaf.Parameters) ladder.Colour {
	return ladder.Colour{Primaries: p.Primaries, Transfer: byte(p.Transfer), Matrix: p.Matrix}
}

// usualRates are frame rates that sources have.
var usualRates = []float64{12.5, 15, 24000. / 1001, 24, 25, 30000. / 1001, 30, 48, 50, 60000. / 1001, 60, 100, 120}

// frameRate returns the rate that the bitstream declares, or else the usual rate nearest to the measured one, which
// millisecond timestamps and short first chunks make inexact.
func frameRate(declared float64, chunks []fragment.Chunk, track int) float64 {
	if declared > 5 && declared <= 240 {
		return declared
	}
	var frames, seconds float64
	for i := range chunks {
		if chunks[i].Track == track {
			frames += float64(chunks[i].Samples)
			seconds += chunks[i].Duration.Seconds()
		}
	}
	if frames == 0 || seconds <= 0 {
		return 0
	}
	rate := frames / seconds
	best := rate
	for _, usual := range usualRates {
		if d := math.Abs(usual - rate); d < rate*0.04 && (best == rate || d < math.Abs(best-rate)) {
			best = usual
		}
	}
	return best
}
