//go:build !linux

package hostaddr

import (
	"net"
	"time"
)

func kernelRoundTrip(*net.TCPConn) (time.Duration, bool) { return 0, false }
