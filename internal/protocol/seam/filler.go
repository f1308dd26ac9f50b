package seam

import (
	"bytes"
	"errors"
	"fmt"
	"math"

	"weir/internal/format/audio"
	"weir/internal/format/cmaf"
)

// NoText is a segment of subtitles that fills a hole.
const NoText = "WEBVTT\nX-TIMESTAMP-MAP=LOCAL:00:00:00.000,MPEGTS:0\n"

// maxFrames bounds the frames of audio in one filler. A minute of AAC at 96 kHz has 5625.
const maxFrames = 1 << 14

// A Filler makes media for the hole before a segment, without an encoder. Video holds the segment's first frame, and
// audio is silent.
type Filler struct {
	Timescale uint32

	track uint32
	frame cmaf.Frame
	data  []byte
	held  bool // one frame lasts for a whole segment
}

// NewFiller returns the filler for the hole before a segment, of which next has at least the first chunk.
func NewFiller(rawInit, next []byte) (*Filler, error) {
	init, err := cmaf.ParseInit(rawInit)
	if err != nil {
		return nil, err
	}
	if !canFill(init, rawInit) {
		return nil, errors.New("it has several tracks, or audio for which weir has no silence")
	}
	t := &init.Tracks[0]
	f := &Filler{Timescale: t.Timescale, track: t.ID, held: t.Kind == cmaf.Video}
	if f.frame, f.data, err = cmaf.FirstSample(next, init); err != nil {
		return nil, err
	}
	if f.held && !f.frame.Key {
		return nil, errors.New("the video does not begin with a key frame")
	}
	if f.held {
		f.data = cmaf.StillFrame(init, f.data)
	} else {
		f.data = audio.SilenceLike(soundOf(rawInit), f.data)
	}
	if len(f.data) == 0 || f.frame.Duration == 0 {
		return nil, errors.New("its first frame is damaged")
	}
	f.frame.Size, f.frame.Key = uint32(len(f.data)), true
	return f, nil
}

// canFill reports whether an init segment has one track, for which a filler can be made.
func canFill(init *cmaf.Init, raw []byte) bool {
	if len(init.Tracks) != 1 || init.Tracks[0].Timescale == 0 || init.Tracks[0].Protected {
		return false
	}
	return init.Tracks[0].Kind == cmaf.Video || soundOf(raw) != nil
}

// soundOf returns the track of an init segment with audio; nil: its codec is not one of those that have silence.
func soundOf(init []byte) *cmaf.Elementary {
	u, err := cmaf.NewUnpacker(init)
	if err != nil || len(u.Tracks) == 0 {
		return nil
	}
	return &u.Tracks[0]
}

// Segments returns n segments that last from one decode time to a later one, and fewer if there are fewer frames.
// The last frame of audio makes up for a hole that is no whole number of them.
func (f *Filler) Segments(from, to int64, n int) (all [][]byte, _ error) {
	length := int64(f.frame.Duration)
	if f.held {
		length = max(1, (to-from)/int64(n))
	}
	count := max(1, (to-from+length/2)/length)
	if from < 0 || to <= from || count > maxFrames || length > math.MaxInt32 {
		return nil, fmt.Errorf("there is no filler from the decode time %d to %d", from, to)
	}
	pieces := min(int64(n), count)
	for i := range pieces {
		first, end := count*i/pieces, count*(i+1)/pieces
		frames := make([]cmaf.Frame, end-first)
		for j := range frames {
			frames[j] = f.frame
			frames[j].Duration = uint32(length)
		}
		if end == count {
			frames[len(frames)-1].Duration = uint32(to - from - (count-1)*length)
		}
		segment, err := cmaf.WriteFragment(f.track, uint64(from+first*length), frames, bytes.Repeat(f.data, len(frames)))
		if err != nil {
			return nil, err
		}
		all = append(all, segment)
	}
	return all, nil
}
