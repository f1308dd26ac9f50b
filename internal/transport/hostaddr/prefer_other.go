//go:build !linux

package hostaddr

import (
	"syscall"
)

func preferPublic(string, string, syscall.RawConn) error { return nil }
