package doctor

import (
	"time"

	"golang.org/x/sys/unix"
)

// kernelClock calls adjtimex(2) without modes, which only reads.
func kernelClock() (synced bool, maxError time.Duration, err error) {
	var t unix.Timex
	_, err = unix.Adjtimex(&t)
	return t.Status&unix.STA_UNSYNC == 0, time.Duration(t.Maxerror) * time.Microsecond, err
}
