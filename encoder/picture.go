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

// Picture returns the first frame of a preview as JPEG, for a browser that cannot decode its video. It returns nil if the
// preview has no video or continues another, or while another picture is being made.
func (e *Encoder) Picture(ctx context.Context, p *Preview) ([]byte, error) {
	if len(p.Tracks) == 0 || p.Tracks[0].Kind != cmaf.Video || p.Tracks[0].Init == nil || !e.picturing.TryLock() {
		return nil, nil
	}
	defer e.picturing.Unlock()
	ctx, cancel := context.WithTimeout(ctx, pictureWithin)
	defer cancel()
	tools := e.env.ffmpeg()
	jpeg, err := ffmpeg.Frame(ctx, tools.Program, tools.Sandbox, slices.Concat(p.Tracks[0].Init, p.Tracks[0].Media))
	if err != nil {
		return nil, fmt.Errorf("take a picture of the input %s: %w", p.Input, err)
	}
	return jpeg, nil
}
