package ffmpeg

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
)

const (
	// sampled is how much video a measurement encodes.
	sampled = 2 * time.Second
	// measureWithin leaves time for a slow machine whose channels all start at once.
	measureWithin = 2 * time.Minute
)

// Cost measures what it takes to encode video of 25 frames a second in these heights, with libx264 and the usual preset. It
// returns percent of a core. It counts CPU time, so other work on the machine changes it little.
func (t *Tools) Cost(ctx context.Context, heights []int) (percent float64, _ error) {
	source := fmt.Sprintf("testsrc2=s=%dx%d:r=25:d=%v", heights[0]*16/9, heights[0], sampled.Seconds())
	args := []string{"-nostdin", "-v", "error", "-f", "lavfi", "-i", source}
	for _, h := range heights {
		args = append(args, "-vf", "scale=-2:"+strconv.Itoa(h))
		args = append(args, strings.Fields("-c:v libx264 -preset veryfast -threads 1 -f null -")...)
	}
	_, took, err := t.Sandbox.timedOutput(ctx, measureWithin, t.Program, args...)
	if err != nil {
		return 0, err
	}
	return 100 * took.Seconds() / sampled.Seconds(), nil
}
