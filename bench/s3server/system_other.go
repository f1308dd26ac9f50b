//go:build !linux

package s3server

import "syscall"

func hasAttributes(string) bool { return false }

func endsWithTest() *syscall.SysProcAttr { return nil }
