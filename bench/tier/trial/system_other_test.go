//go:build !linux

package trial

import (
	"errors"
	"syscall"
)

func dropPackets(syscall.Conn, bool) error { return errors.ErrUnsupported }
