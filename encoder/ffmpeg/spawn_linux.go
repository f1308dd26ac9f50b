package ffmpeg

import (
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// Stdin is the address at which FFmpeg opens Options.Stdin as a file in which it can seek.
const Stdin = "file:/proc/self/fd/0"

// spawner starts all processes from one thread that lives as long as weir does: "the 'parent' in
// this case is considered to be the thread that created this process" (prctl(2), PR_SET_PDEATHSIG),
// and Go ends threads.
var spawner = sync.OnceValue(func() chan<- func() {
	jobs := make(chan func())
	go func() {
		runtime.LockOSThread()
		for f := range jobs {
			f()
		}
	}()
	return jobs
})

// spawn starts a process that the kernel kills when weir ends.
func spawn(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	cmd.SysProcAttr.Setpgid = true // Ctrl-C is for weir, which ends FFmpeg in good order
	result := make(chan error)
	spawner() <- func() { result <- cmd.Start() }
	return <-result
}

// grow gives a pipe room for a chunk of media, so that writer and reader wake each other less often. All pipes of a user
// share 64 MiB (fs.pipe-user-pages-soft), beyond which new ones get two pages.
func grow(pipe *os.File) {
	raw, err := pipe.SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, 256<<10) }) // more than a user may: it stays as it is
}
