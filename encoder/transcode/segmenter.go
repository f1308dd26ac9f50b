package transcode

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"weir/encoder/internal/fragment"
	"weir/internal/format/cmaf"
)

var errNoFrames = fmt.Errorf("it has no frames: %w", io.EOF)

// A segmenter writes one output of FFmpeg as segments. Their media time is the title's plus [fragment.Zero], so that
// decode times before the first frame are not negative.
type segmenter struct {
	*work
	track  int
	result *trackResult
	leads  bool // it reports the piece's progress

	init *cmaf.Init
	open *file // the segment that is being written; nil: none
	cut  int64 // the frame, or the packet of copied video, with which the next one starts
}

func (s *segmenter) read(pipe io.Reader) (err error) {
	defer func() { err = s.finish(err) }()
	r := fragment.NewReader(pipe)
	h, err := r.Header()
	if errors.Is(err, io.EOF) {
		return errNoFrames
	} else if err != nil {
		return err
	}
	if s.init, err = cmaf.ParseInit(h.Tracks[0].Init); err != nil {
		return err
	}
	s.result.Init = int64(len(h.Tracks[0].Init))
	if err := s.out.write(initName(s.track), h.Tracks[0].Init); err != nil {
		return err
	}
	t := &s.plan.Tracks[s.track]
	for {
		c, err := r.Next()
		switch {
		case errors.Is(err, io.EOF) && s.result.Samples == 0:
			return errNoFrames
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
		case t.Audio:
			err = s.addAudio(c.Bytes)
		case t.Copied && c.Key && h.Changed(&c):
			err = bad("the video changes its size or codec at %s, so it cannot be copied: use a ladder of heights alone, such as 720p,360p", clock(c.Start-fragment.Zero))
		default:
			err = s.addVideo(&c)
		}
		if err != nil {
			return err
		}
		s.result.duration += c.Duration
		if s.leads {
			s.o.report(s.result.duration.Seconds() / s.plan.Rate.time(s.piece.To-s.piece.From).Seconds())
		}
	}
}

// addVideo moves a chunk to the piece's place in the title. A key frame at or behind a cut starts a segment.
func (s *segmenter) addVideo(c *fragment.Chunk) error {
	_, perFrame := s.plan.Rate.ticks()
	if err := cmaf.Shift(c.Bytes, s.piece.From*perFrame); err != nil {
		return err
	}
	s.result.Captions = s.result.Captions || c.HasCaptions()
	if at := s.piece.From + s.result.Samples; c.Key && at >= s.cut {
		s.cut = s.plan.cutAfter(at)
		if s.plan.Tracks[s.track].Copied {
			s.cut = above(s.plan.Packets, at)
		}
		if err := s.finish(nil); err != nil {
			return err
		}
	}
	return s.write(c.Bytes)
}

// addAudio divides a chunk where the video has a cut. The encoder knows nothing of that, so the cut is inaudible.
func (s *segmenter) addAudio(chunk []byte) error {
	timescale := float64(s.init.Tracks[0].Timescale)
	for {
		t, err := s.timing(chunk)
		if err != nil {
			return err
		}
		if s.cut == 0 {
			s.cut = s.plan.cutAfter(0)
		}
		if s.cut == never {
			return s.write(chunk)
		}
		before := int64((fragment.Zero+s.plan.Rate.time(s.cut)).Seconds()*timescale+0.5) - int64(t.BaseTime)
		if before >= int64(t.Duration) {
			return s.write(chunk)
		}
		head, tail, ticks, err := cmaf.Divide(chunk, uint64(max(0, before)))
		if err == nil && ticks > 0 {
			chunk, err = tail, s.write(head)
		}
		if err = s.finish(err); err != nil {
			return err
		}
		s.cut = s.plan.cutAfter(s.cut)
	}
}

func (s *segmenter) timing(chunk []byte) (cmaf.Timing, error) {
	info, err := cmaf.InspectSegment(chunk, s.init)
	if err != nil {
		return cmaf.Timing{}, err
	}
	return info.Tracks[0], nil
}

// write adds a chunk to the open segment, or starts one with it.
func (s *segmenter) write(chunk []byte) error {
	t, err := s.timing(chunk)
	if err != nil {
		return err
	}
	r := s.result
	if r.Samples == 0 {
		r.Start = int64(t.BaseTime)
	}
	if s.open == nil {
		if s.open, err = s.out.create(segmentName(s.track, len(r.Segments))); err != nil {
			return err
		}
		r.Segments = append(r.Segments, segment{Key: s.keyLength(chunk)})
	}
	// The sequence numbers of fragments must rise across pieces (ISO 14496-12 8.8.5).
	if len(chunk) >= 24 && string(chunk[12:16]) == "mfhd" {
		binary.BigEndian.PutUint32(chunk[20:], uint32(s.piece.From+r.Samples+1))
	}
	last := &r.Segments[len(r.Segments)-1]
	last.Ticks += int64(t.Duration)
	last.Bytes += int64(len(chunk))
	r.Samples += int64(t.Samples)
	_, err = s.open.Write(chunk)
	return err
}

// keyLength returns how many of a chunk's first bytes show its key frame; 0: it has none.
func (s *segmenter) keyLength(chunk []byte) int64 {
	o := cmaf.NewOutline()
	if o.Write(chunk) != nil {
		return 0
	}
	if keys := o.Segment(s.init).Keys; len(keys) > 0 {
		return keys[0].Offset + keys[0].Length
	}
	return 0
}

// finish closes the open segment, if there is one.
func (s *segmenter) finish(err error) error {
	if s.open != nil {
		err, s.open = s.open.finish(err), nil
	}
	return err
}
