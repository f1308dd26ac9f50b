package fragment

import (
	"errors"
	"fmt"
	"slices"

	"weir/internal/format/cmaf"
	"weir/internal/media"
)

// maxUnpaired is how many chunks may wait for their twins. FFmpeg keeps its tracks within 10 s of each other.
const maxUnpaired = 4096

// A Pairer reads a stream whose first tracks are video, and whose last ones are a twin of each. It returns the other
// tracks' chunks in their order, and those of video with [Chunk.Twin].
type Pairer struct {
	Header *Header // without the twins

	next    func() (Chunk, error)
	waiting []Chunk
	twins   [][]Chunk // by track of video
	end     error     // of next
}

// NewPairer returns one for the stream with that header, whose chunks next returns.
func NewPairer(h *Header, next func() (Chunk, error)) (*Pairer, error) {
	videos := slices.IndexFunc(h.Tracks, func(t cmaf.Single) bool { return t.Kind != cmaf.Video })
	if videos < 0 {
		videos = len(h.Tracks) / 2
	}
	if videos == 0 || 2*videos > len(h.Tracks) {
		return nil, errors.New("FFmpeg makes no twin of each track of video")
	}
	tracks := slices.Clone(h.Tracks[:len(h.Tracks)-videos])
	for i := range videos {
		init, err := cmaf.WithTwins(tracks[i].Init)
		if err != nil {
			return nil, fmt.Errorf("declare the twins of the video: %w", err)
		}
		tracks[i].Init = init
	}
	return &Pairer{Header: &Header{Init: h.Init, Tracks: tracks}, next: next, twins: make([][]Chunk, videos)}, nil
}

// Next returns the next chunk. At the end of the stream, video without a twin is left out.
func (p *Pairer) Next() (Chunk, error) {
	for {
		switch {
		case len(p.waiting) == 0 && p.end != nil:
			return Chunk{}, p.end
		case len(p.waiting) == 0:
			p.read()
		case p.waiting[0].Track >= len(p.twins):
			return shift(&p.waiting), nil
		case len(p.twins[p.waiting[0].Track]) > 0:
			return p.pair()
		case p.end != nil:
			shift(&p.waiting)
		default:
			p.read()
		}
	}
}

// read queues one more chunk, or notes the end.
func (p *Pairer) read() {
	c, err := p.next()
	if err != nil {
		p.end = err
		return
	}
	queue := &p.waiting
	if twin := c.Track - len(p.Header.Tracks); twin >= 0 {
		queue = &p.twins[twin]
	}
	*queue = append(*queue, c)
	if len(*queue) > maxUnpaired {
		p.end = errors.New("the two variants of the video have drifted apart")
	}
}

// pair returns the frames that the first chunk and the first of its twins both have. FFmpeg may end its chunks between
// a frame and its twin.
func (p *Pairer) pair() (Chunk, error) {
	track := p.waiting[0].Track
	a, b := &p.waiting[0], &p.twins[track][0]
	if a.Key != b.Key {
		return Chunk{}, errors.New("the two variants of the video differ in their key frames")
	}
	scale, shorter := p.Header.Tracks[track].Timescale, *a
	if b.Samples < a.Samples {
		shorter = *b
	}
	first, errFirst := take(&p.waiting, &shorter, scale)
	twin, errTwin := take(&p.twins[track], &shorter, scale)
	first.Twin = twin.Bytes
	return first, errors.Join(errFirst, errTwin)
}

// take removes as many frames from the first chunk of a queue as another chunk has, and returns them.
func take(queue *[]Chunk, like *Chunk, scale uint32) (Chunk, error) {
	rest := &(*queue)[0]
	if rest.Samples == like.Samples {
		return shift(queue), nil
	}
	want := uint64(media.TicksOf(like.Duration, scale))
	head, tail, ticks, err := cmaf.Divide(rest.Bytes, want)
	if err != nil {
		return Chunk{}, err
	}
	if ticks != want {
		return Chunk{}, errors.New("the two variants of the video differ in their frames")
	}
	c := Chunk{Track: rest.Track, Start: rest.Start, Duration: like.Duration, Samples: like.Samples, Key: rest.Key, Bytes: head}
	*rest = Chunk{Track: c.Track, Start: c.End(), Duration: rest.Duration - c.Duration, Samples: rest.Samples - c.Samples, Bytes: tail}
	return c, nil
}

// shift removes the first chunk of a queue, and returns it.
func shift(queue *[]Chunk) Chunk {
	c := (*queue)[0]
	*queue = slices.Delete(*queue, 0, 1)
	return c
}
