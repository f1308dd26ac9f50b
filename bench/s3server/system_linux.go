package s3server

import "syscall"

// hasAttributes reports whether versitygw can keep its metadata in extended attributes below dir.
func hasAttributes(dir string) bool { return syscall.Setxattr(dir, "user.weir", []byte{1}, 0) == nil }

func endsWithTest() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
