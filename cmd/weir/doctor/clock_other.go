//go:build !linux

package doctor

import (
	"errors"
	"time"
)

func kernelClock() (synced bool, maxError time.Duration, err error) {
	return false, 0, errors.New("only Linux is asked")
}
