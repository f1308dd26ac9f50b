//go:build !linux

package link

import "net"

func unscheduled(c net.Conn) net.Conn { return c }
