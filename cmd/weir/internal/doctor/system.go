package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"weir/internal/storage/disk"
)

// A System is all that the checks may ask of a machine. None of it changes anything.
type System struct {
	Root     fs.FS
	PageSize int64

	OpenFiles func() (int64, error)                                    // the hard limit of this process
	Clock     func() (synced bool, maxError time.Duration, err error)  // as the kernel knows it
	Unit      func(ctx context.Context, name string) (string, error)   // what systemctl show prints
	Lookup    func(ctx context.Context, host string) ([]string, error) // addresses
	Space     func(ctx context.Context, dir string) (Space, error)
}

// Space is what a directory has.
type Space struct {
	Free, Used int64 // bytes
	NoLinks    error // why no hard link can be made; nil: one can, or this user cannot write there
}

// Local returns the machine that this process runs on.
func Local() System {
	return System{Root: os.DirFS("/"), PageSize: int64(os.Getpagesize()),
		OpenFiles: openFilesLimit, Clock: kernelClock, Unit: showUnit, Lookup: net.DefaultResolver.LookupHost, Space: space}
}

// patience is how long a resolver, a disk or systemd may take to answer.
const patience = 10 * time.Second

// unlimited stands for a limit that is none.
const unlimited = 1 << 62

func openFilesLimit() (int64, error) {
	var r unix.Rlimit
	err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r)
	return int64(min(r.Max, unlimited)), err
}

func showUnit(ctx context.Context, name string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	out, err := exec.CommandContext(ctx, "systemctl", "show", "--property=LoadState,UnitFileState,LimitNOFILE,MemoryMax", name+".service").Output()
	return string(out), err
}

// space does not wait for a disk that hangs.
func space(ctx context.Context, dir string) (Space, error) {
	s, err := disk.Within(ctx, nil, patience, func() (Space, error) { return measure(dir) })
	if errors.Is(err, disk.ErrHangs) {
		err = fmt.Errorf("its files were not counted within %v", patience)
	}
	return s, err
}

// measure takes the file system above dir where dir is yet to be made.
func measure(dir string) (s Space, err error) {
	for at := dir; ; at = filepath.Dir(at) {
		if s.Free, err = disk.OS().Free(at); !errors.Is(err, fs.ErrNotExist) || at == filepath.Dir(at) {
			s.NoLinks = tryLink(at)
			break
		}
	}
	if err != nil {
		return s, err
	}
	err = filepath.WalkDir(dir+"/", func(name string, d fs.DirEntry, err error) error { // the slash follows a link
		if err == nil && d.Type().IsRegular() {
			var info fs.FileInfo
			if info, err = d.Info(); err == nil {
				s.Used += info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) || filepath.Base(name) == "lost+found" { // a running node deletes files
			return nil
		}
		return err
	})
	return s, err
}

// tryLink makes a hard link to an empty file, and deletes both. The type of a file system does not tell, as with FUSE and shares.
func tryLink(dir string) error {
	f, err := os.CreateTemp(dir, ".weir-doctor-")
	if err != nil {
		return nil
	}
	f.Close()
	defer os.Remove(f.Name())
	defer os.Remove(f.Name() + ".link")
	return errors.Unwrap(os.Link(f.Name(), f.Name()+".link")) // without the names
}

// read returns a file's text; "" where it cannot be read.
func (x *exam) read(name string) string {
	text, _ := fs.ReadFile(x.System.Root, name) // callers report what is missing
	return strings.TrimSpace(string(text))
}

func (x *exam) exists(name string) bool {
	_, err := fs.Stat(x.System.Root, name)
	return err == nil
}

func (x *exam) sysctl(name string) string {
	return x.read("proc/sys/" + strings.ReplaceAll(name, ".", "/"))
}

// numbers returns a sysctl that is n numbers, and nil where it is missing or anything else.
func (x *exam) numbers(name string, n int) (all []int64) {
	for word := range strings.FieldsSeq(x.sysctl(name)) {
		v, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return nil
		}
		all = append(all, v)
	}
	if len(all) != n {
		return nil
	}
	return all
}

// unreadable is the finding of a check whose setting cannot be read.
func (x *exam) unreadable(check, name string) []Finding {
	if x.guest() {
		return unknown(check, "%s cannot be seen from here: run weir doctor on the host too", name)
	}
	return unknown(check, "%s cannot be read", name)
}

// container reports whether a container engine or systemd says that this is a container.
func (x *exam) container() bool {
	return x.exists(".dockerenv") || x.exists("run/.containerenv") || x.exists("run/systemd/container") ||
		strings.Contains("\x00"+x.read("proc/self/environ"), "\x00KUBERNETES_SERVICE_HOST=")
}

// guest reports whether settings of the whole machine are out of reach. Only the first network namespace has tcp_mem.
func (x *exam) guest() bool {
	return x.container() || x.sysctl("net.core.somaxconn") != "" && x.sysctl("net.ipv4.tcp_mem") == ""
}

// kernelClock calls adjtimex(2) without modes, which only reads.
func kernelClock() (synced bool, maxError time.Duration, err error) {
	var t unix.Timex
	_, err = unix.Adjtimex(&t)
	return t.Status&unix.STA_UNSYNC == 0, time.Duration(t.Maxerror) * time.Microsecond, err
}
