//go:build !linux

package records

import (
	"errors"
	"net"
	"os"
)

// identityOf fails, because only Linux has sockets with abstract names.
func identityOf(string) (string, error) { return "", errors.ErrUnsupported }

func isTrusted(*net.UnixConn, string) bool { return false }

func lockByte(*os.File, int64) error { return errors.ErrUnsupported }

func isByteLocked(*os.File, int64) bool { return false }

func spareAddresses() int64 { return 0 }
