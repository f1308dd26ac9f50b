//go:build !linux

package postgres

import (
	"errors"
	"net"
)

func checkPeer(*net.UnixConn, string) error { return errors.New("weir checks it only on Linux") }
