//go:build !linux

package ffmpeg

import (
	"errors"
	"os"
	"os/exec"
	"syscall"
)

// Stdin is the address at which FFmpeg opens Options.Stdin as a file in which it can seek.
const Stdin = "file:/dev/fd/0"

// CanConfine returns why a [Sandbox] has no effect on this machine.
func CanConfine() error { return errors.New("only Linux has Landlock") }

// spawn starts a process. When weir ends, the pipes that FFmpeg writes to are closed, which ends it too.
func (Sandbox) spawn(cmd *exec.Cmd, _ Access) (release func(), err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return func() {}, cmd.Start()
}

func grow(*os.File) {}
