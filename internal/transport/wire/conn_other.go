//go:build !linux && !darwin

package wire

import "net"

// clientLeft cannot be told on this system: a wait ends at its handler's bound.
func clientLeft(net.Conn) bool { return false }

// queued cannot be told on this system: what the kernel took counts as taken.
func queued(net.Conn) int64 { return 0 }

// control finds no descriptor on this system.
func control(net.Conn, func(fd int)) {}

// openFilesLimit cannot be told on this system.
func openFilesLimit() int { return 0 }
