package encoder

import (
	"time"

	"weir/encoder/internal/fragment"
)

// A leadIn finds the audio that precedes a source's first key frame. FFmpeg drops the video before that frame, but
// writes seconds of audio as one chunk, which would inflate the target duration and the part target.
type leadIn struct {
	firstFrame time.Duration // media time of the first video frame
	begun      map[int]bool  // tracks that have started
}

// skips reports whether to drop a chunk: the first of its track, if it lies before the first video frame.
func (o *leadIn) skips(h *fragment.Header, c *fragment.Chunk, length time.Duration) bool {
	if c.Track == h.Video() && o.begun == nil {
		o.firstFrame, o.begun = c.Start, map[int]bool{}
	}
	if o.begun == nil || c.Track == h.Video() || o.begun[c.Track] {
		return false
	}
	o.begun[c.Track] = true
	return o.firstFrame-c.Start > length && c.End()-o.firstFrame < length
}
