package frames

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"weir/internal/format/mpegts"
	"weir/internal/media"
	"weir/internal/media/tap"
)

// PositionOfBatch returns the position that names a batch of a tap.
func PositionOfBatch(b *tap.Batch) Position { return Position{b.Number, Ticks(b.Start)} }

// ReadBatch returns the frames that a variant and its audio have in a batch. They have the streams and the times that
// [Read] will find in the segments.
func ReadBatch(t *tap.Tap, b *tap.Batch, track string) (*Chunk, error) {
	shift, err := shiftOf(t)
	if err != nil {
		return nil, err
	}
	c := &Chunk{At: PositionOfBatch(b), Next: Position{b.Number + 1, Ticks(b.End)}, Shift: shift}
	var subtitles mpegts.Subtitles
	for i, a := range tracksOf(t.Presentation, track) {
		x, err := unpackFragments(t, a.Track, b.Fragments)
		if err != nil {
			return nil, err
		}
		stream := x.streams[0]
		stream.PID = mpegts.FirstPID + uint16(i)
		describe(&stream, a)
		c.Streams = append(c.Streams, stream)
		for _, f := range x.frames {
			c.add(f, i, shift)
		}
		if i == 0 {
			subtitles = x.subtitles
		}
	}
	c.addSubtitles(&subtitles, shift)
	slices.SortStableFunc(c.Frames, func(a, b mpegts.Frame) int { return cmp.Compare(a.DTS, b.DTS) })
	return c, nil
}

// tracksOf returns the track of a variant, and then its other audio.
func tracksOf(p *media.Presentation, track string) []media.Alternative {
	list := make([]media.Alternative, 1)
	for _, a := range AudioOf(p, track, false) {
		if a.Track == "" { // the variant itself is this audio
			list[0] = a
		} else {
			list = append(list, a)
		}
	}
	list[0].Track = track
	return list
}

// shiftOf returns what makes dates of a tap's media times.
func shiftOf(t *tap.Tap) (int64, error) {
	type result struct {
		shift int64
		err   error
	}
	r := media.Once(&t.Memo, "shift", func() result {
		var x unpacked
		err := x.parse(t.Inits[t.Key.Track], slices.Concat(t.Key.Boxes...))
		return result{Ticks(t.Key.Start) - x.start, err}
	})
	return r.shift, r.err
}

// unpackFragments reads those of a track. The result has its stream also if there are none.
func unpackFragments(t *tap.Tap, track string, all []tap.Fragment) (*unpacked, error) {
	var boxes [][]byte
	for _, f := range all {
		if f.Track == track {
			boxes = append(boxes, f.Boxes...)
		}
	}
	x := new(unpacked)
	err := x.parseMP4(t.Inits[track], slices.Concat(boxes...)) // a copy, since it is unpacked in place
	if err == nil && len(x.streams) == 0 {
		err = errors.New("it has neither video nor audio")
	}
	if err != nil {
		return nil, fmt.Errorf("rendition %s: %w", track, err)
	}
	return x, nil
}
