//go:build !linux

package kubernetes

import "syscall"

// isolated returns nil: only Linux has namespaces.
func isolated() *syscall.SysProcAttr { return nil }
