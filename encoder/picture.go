package encoder

import (
	"context"
	"fmt"
	"slices"
	"time"

	"weir/encoder/ffmpeg"
	"weir/internal/format/cmaf"
)

// pictureWithin is how long FFmpeg may take for a picture.
const pictureWithin = 5 * time.Second

var errSlowPicture = fmt.Errorf("FFmpeg has not decoded it within %v: the machine may be overloaded", pictureWithin)

// Picture returns the first frame of a preview as JPEG, for a browser that cannot decode its video. It returns nil if the
// preview has no video or continues another, or while another picture is being made.
func (e *Encoder) Picture(ctx context.Context, p *Preview) ([]byte, error) {
	if len(p.Tracks) == 0 || p.Tracks[0].Kind != cmaf.Video || p.Tracks[0].Init == nil || !e.picturing.TryLock() {
		return nil, nil
	}
	defer e.picturing.Unlock()
	ctx, cancel := context.WithTimeoutCause(ctx, pictureWithin, errSlowPicture)
	defer cancel()
	tools := e.env.ffmpeg()
	const nice = 0 // an operator waits, and at a lower priority FFmpeg would be too late beside busy encoders
	jpeg, err := ffmpeg.Frame(ctx, tools.Program, tools.Sandbox, nice, slices.Concat(p.Tracks[0].Init, p.Tracks[0].Media))
	if err != nil {
		return nil, fmt.Errorf("take a picture of the input %s: %w", p.Input, err)
	}
	return jpeg, nil
}
