package node

import (
	"testing"

	"weir/bench/tier"
	"weir/encoder/ffmpeg"
	"weir/node/config"
)

// An operator who has limited FFmpeg must not read that all is well while nothing limits it.
func TestLimitsOfFFmpegThatDoNotHoldAreAProblem(t *testing.T) {
	if _, err := ffmpeg.NewLimits(0, int64(config.GiB)); err == nil {
		tier.Unsupported(t, "the test has a control group of its own, in which the limits hold")
	}
	c := originConfig()
	c.Encoder.Memory = config.GiB
	warns(t, startOrigin(t, c), "encoder.memory")
}
