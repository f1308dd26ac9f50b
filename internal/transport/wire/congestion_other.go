//go:build !linux

package wire

import "net"

// A congestionChooser has work only on Linux.
type congestionChooser struct{}

func (*congestionChooser) choose(net.Conn) {}
