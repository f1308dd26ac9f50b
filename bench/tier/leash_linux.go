package tier

import "syscall"

// Leash returns the attributes for a process that a test starts. The process leads a group of its
// own, so the test can end it with its children. It is also killed when the test binary
// dies, as by Ctrl-C.
func Leash() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
