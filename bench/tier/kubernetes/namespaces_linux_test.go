package kubernetes

import "syscall"

// isolated starts a process with a network, mounts, a host name and process IDs of its own.
func isolated() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{
		Cloneflags:   syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWNET,
		Unshareflags: syscall.CLONE_NEWNS, // which Go makes private
	}
}
