// Package audio reads the headers of AAC, MPEG and Dolby audio frames, and describes packed audio
// segments.
//
// No input makes it panic, media are not copied, and a segment costs a limited number of steps.
package audio

import (
	"errors"
	"time"

	"weir/internal/format/cmaf"
)

// Limits for what is read of a segment.
const (
	maxFrames = 1 << 16 // audio frames: 23 minutes of AAC at 48 kHz
	maxTags   = 64      // ID3 tags, and frames of one
	maxTried  = 4 * maxSync
)

// Segment describes a packed audio segment (HLSbis 3.1.3).
type Segment struct {
	// Track has the codec string, channels and sample rate of the first frame. HE-AAC that is
	// not signalled is mp4a.40.2, at half its rate.
	Track cmaf.Track
	// Start is the media time of the first sample, if Timed is set.
	Start time.Duration
	Timed bool
	// Duration is that of all complete frames.
	Duration time.Duration
	// Sound is also set with an error: it is SoundMissing in a segment that has only tags.
	Sound cmaf.Sound
}

// Inspect reads a segment of size bytes that may be in several pieces of memory: at returns the
// bytes from an offset on, as many as are in one piece. It returns an error if there are no audio
// frames, or more than 65536.
func Inspect(size int64, at func(off int64) []byte) (Segment, error) {
	r := reader{at: at, size: size}
	var s Segment
	var off int64
	for range maxTags {
		next := r.tag(off, &s)
		if next == off {
			break
		}
		off = next
	}
	if off > 0 && off == size {
		s.Sound = cmaf.SoundMissing
	}
	first, off := r.sync(off)
	if first.Size == 0 {
		return s, errors.New("packed audio: no audio frame")
	}
	samples := 0
	var meter Meter
	for frames := 0; off < size; frames++ {
		if frames == maxFrames {
			return s, errors.New("packed audio: more than 65536 frames")
		}
		f, ok := Read(first.Format, r.peek(off, headerSize))
		if !ok || f.Size == 0 {
			next := r.tag(off, nil)
			if next == off {
				_, next = r.sync(off + 1)
			}
			off = next
			continue
		}
		whole := off+int64(f.Size) <= size
		if whole && (frames > 0 || f.Format != MPEG || !r.contents(off, f)) {
			samples += f.Samples
			meter.add(f)
		}
		off += int64(f.Size)
	}
	s.Track.Timescale, s.Sound = 90000, meter.Sound()
	first.Describe(&s.Track)
	s.Duration = time.Duration(samples) * time.Second / time.Duration(first.SampleRate)
	return s, nil
}

// A reader reads a few bytes at various places.
type reader struct {
	at    func(off int64) []byte
	size  int64
	joint [64]byte
	tried int // offsets at which a frame was searched
}

// peek returns up to n bytes, 64 at most, which are valid until it is called again.
func (r *reader) peek(off int64, n int) []byte {
	if off >= r.size {
		return nil
	}
	n = int(min(int64(n), r.size-off))
	p := r.at(off)
	if len(p) >= n {
		return p[:n]
	}
	have := 0
	for have < n && len(p) > 0 {
		have += copy(r.joint[have:n], p)
		p = r.at(off + int64(have))
	}
	return r.joint[:have]
}

// sync returns the first frame from off on that is followed by another one, a tag or the end, and
// its offset. If there is none, Size is 0 and the offset is the end.
func (r *reader) sync(off int64) (Frame, int64) {
	for ; off < r.size && r.tried < maxTried; off++ {
		r.tried++
		p := r.peek(off, headerSize)
		if len(p) == 0 || p[0] != 0xff && p[0] != 0x0b {
			continue
		}
		for _, format := range []Format{ADTS, MPEG, Dolby} {
			f, ok := Read(format, p)
			if !ok || f.Size == 0 {
				continue
			}
			if r.follows(off+int64(f.Size), format) {
				return f, off
			}
			p = r.peek(off, headerSize)
		}
	}
	return Frame{}, r.size
}

func (r *reader) follows(off int64, format Format) bool {
	p := r.peek(off, headerSize)
	_, ok := Read(format, p)
	return ok || off == r.size || len(p) > 3 && string(p[:3]) == "ID3"
}

// contents reports whether a frame of MPEG audio is the table of contents that encoders write
// before the first: it follows the side information of an empty frame.
func (r *reader) contents(off int64, f Frame) bool {
	side := 17
	switch {
	case f.detail[0] == 3 && f.Channels == 2:
		side = 32
	case f.detail[0] != 3 && f.Channels == 1:
		side = 9
	}
	name := string(r.peek(off+4+int64(side), 4))
	return name == "Xing" || name == "Info"
}
