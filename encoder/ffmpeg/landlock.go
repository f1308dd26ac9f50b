package ffmpeg

import (
	"fmt"
	"os"
	"os/exec"
	"strings"

	"github.com/landlock-lsm/go-landlock/landlock"
	kernel "github.com/landlock-lsm/go-landlock/landlock/syscall"
	"golang.org/x/sys/unix"
)

// Patterns of the devices that every process may use, and of those that only one with [Access.Devices] may.
var (
	usualDevices   = strings.Fields(`/dev/null /dev/zero /dev/random /dev/urandom /dev/dri /dev/nvidia* /dev/kfd /dev/dxg`)
	captureDevices = strings.Fields(`/dev/video* /dev/media* /dev/v4l-subdev* /dev/fb* /dev/snd /dev/dvb /dev/blackmagic /dev/bus/usb`)
)

// resolverSockets are the directories with the only Unix sockets that FFmpeg needs. That of a database has records.
var resolverSockets = strings.Fields(`/run/systemd/resolve /run/nscd /run/avahi-daemon`)

// CanConfine returns why a [Sandbox] has no effect on this machine; nil: it has.
func CanConfine() error {
	if _, err := kernel.LandlockGetABIVersion(); err != nil {
		return fmt.Errorf("the kernel offers weir no Landlock (%w)", err)
	}
	return nil
}

// ruleset returns the descriptor of a command's Landlock rules, as far as the kernel knows them; -1: there are none.
func (s Sandbox) ruleset(cmd *exec.Cmd, a Access) (int, error) {
	if s.Off || cmd.Err != nil {
		return -1, nil
	}
	var rules []landlock.Rule
	add := func(file, dir func(...string) landlock.FSRule, paths ...string) {
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil && info.IsDir() {
				rules = append(rules, dir(path).WithIoctlDev().IgnoreIfMissing())
			} else if err == nil {
				rules = append(rules, file(path).WithIoctlDev().IgnoreIfMissing())
			}
		}
	}
	add(landlock.ROFiles, landlock.RODirs, s.readable(cmd.Path, a)...)
	add(landlock.RWFiles, existingFiles, glob(usualDevices...)...)
	if len(glob("/dev/nvidiactl")) > 0 { // CUDA reads /proc/self, and names its threads there. Landlock hides the memory of weir.
		add(landlock.RWFiles, existingFiles, "/proc")
	}
	if in, ok := cmd.Stdin.(*os.File); ok && isRegular(in) { // the process opens it again, as [Stdin]
		add(landlock.ROFiles, landlock.RODirs, fmt.Sprint("/proc/self/fd/", in.Fd()))
	}
	// Abstract sockets are closed to all, since weir gives a pass for its API to its own user on one of them.
	config := landlock.Config{HandledAccessFS: landlock.V9.HandledAccessFS, Scoped: landlock.V6.Scoped}
	for _, dir := range glob(resolverSockets...) {
		rules = append(rules, landlock.PathAccess(kernel.AccessFSResolveUnix, dir).IgnoreIfMissing())
	}
	if a.Devices {
		rules = append(rules, landlock.PathAccess(kernel.AccessFSResolveUnix, "/")) // of X11, PulseAudio or JACK
		add(landlock.RWFiles, existingFiles, glob(captureDevices...)...)
		add(landlock.RWFiles, landlock.RWDirs, carve(resolve("/dev/shm"), s.withheld())...)
		add(landlock.ROFiles, landlock.RODirs, os.Getenv("XAUTHORITY"), os.ExpandEnv("$HOME/.Xauthority"), os.ExpandEnv("$HOME/.config/pulse"))
	}
	if !a.AnyPort {
		config.HandledAccessNet = landlock.V4.HandledAccessNet
	}
	if !a.AnyPort && a.Port != 0 {
		rules = append(rules, landlock.ConnectTCP(a.Port))
	}
	fd, _, err := config.BestEffort().NewRulesetFD(rules...)
	return fd, err
}

// existingFiles is the rule for a directory whose files may be written, and neither made nor removed.
func existingFiles(dirs ...string) landlock.FSRule {
	return landlock.PathAccess(kernel.AccessFSReadDir|kernel.AccessFSReadFile|kernel.AccessFSWriteFile|kernel.AccessFSTruncate, dirs...)
}

func isRegular(f *os.File) bool {
	info, err := f.Stat()
	return err == nil && info.Mode().IsRegular()
}

// restrictThread applies a ruleset to the calling thread, for ever, and so to the processes that it starts.
func restrictThread(ruleset int) error {
	if ruleset < 0 {
		return nil
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	return kernel.LandlockRestrictSelf(ruleset, 0)
}
