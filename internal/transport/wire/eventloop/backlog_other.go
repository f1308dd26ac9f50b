//go:build !darwin && !linux

package eventloop

import "net"

// limitBacklog cannot be done on this system.
func limitBacklog(net.Conn, int) {}
