//go:build !linux

package ffmpeg

import (
	"os"
	"os/exec"
	"syscall"
)

// Stdin is the address at which FFmpeg opens Options.Stdin as a file in which it can seek.
const Stdin = "file:/dev/fd/0"

// spawn starts a process. When weir ends, the pipes that FFmpeg writes to are closed, which ends it too.
func spawn(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	return cmd.Start()
}

func grow(*os.File) {}
