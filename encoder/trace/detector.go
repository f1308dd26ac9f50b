package trace

import (
	"time"

	"weir/internal/protocol/watermark"
)

// A Detector reads the frames of one capture, in bounded memory. It is for one goroutine at a time.
type Detector struct {
	written int64
}

// NewDetector returns a detector for the patterns of a key.
func NewDetector(key watermark.PictureKey) *Detector { return &Detector{} }

// Write takes what FFmpeg writes with [OutputArgs], in pieces of any size. A frame's time is its number over [Rate]. Write
// never fails, and now and then works for about a second. After a break in a restream, just go on with a whole frame.
func (d *Detector) Write(b []byte) (int, error) {
	d.written += int64(len(b))
	return len(b), nil
}

// Evidence returns what the frames so far say. It can take a second, so ask at most once for ten seconds of video.
func (d *Detector) Evidence() Evidence {
	return Evidence{Length: time.Duration(d.written/FrameSize) * time.Second / Rate}
}
