//go:build !linux

package pass

import (
	"errors"
	"net"
)

const supported = false

func peerOf(*net.UnixConn) (user int, err error) { return 0, errors.ErrUnsupported }
