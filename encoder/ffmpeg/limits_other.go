//go:build !linux

package ffmpeg

import (
	"errors"
	"os/exec"
)

// Limits bounds what each process may use. A nil *Limits bounds nothing, and only Linux has non-nil ones.
type Limits struct{}

// NewLimits returns limits of so many processors and bytes of memory for each process; 0 is no limit.
func NewLimits(cpu float64, memory int64) (*Limits, error) {
	if cpu == 0 && memory == 0 {
		return nil, nil
	}
	return nil, errors.New("FFmpeg runs without the limits encoder.cpu and encoder.memory: they need Linux")
}

func (l *Limits) apply(*exec.Cmd, int) (release func() error, err error) {
	return func() error { return nil }, nil
}
