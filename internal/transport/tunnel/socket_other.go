//go:build !linux

package tunnel

import "net"

func infoOf(net.Conn) (socketInfo, bool) { return socketInfo{}, false }

func useBBR(net.Conn) {}
