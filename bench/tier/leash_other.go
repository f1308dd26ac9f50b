//go:build !linux

package tier

import "syscall"

// Leash returns the attributes for a process that a test starts: it leads a group of its own.
func Leash() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
