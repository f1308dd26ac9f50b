// Package resources fits a process into the memory and the open files that its machine allows.
//
// It promises that the heap leaves room for the media outside of it, and that a large operation is refused before it
// could have the process killed.
package resources

import (
	"fmt"
	"log/slog"
	"os"
	"runtime/debug"

	"golang.org/x/sys/unix"

	"weir/node/config"
	"weir/node/system/machine"
)

// Tune adapts the process to its machine and logs what it found: it is
// for commands that run one node and nothing else. Key and size are the setting
// that takes most of the memory; it is an error if that does not fit, unless it
// is the default.
//
// The limit of open files is raised as far as allowed, and Go's memory limit is
// set to goMemory of what there is (the least of the cgroups' limits and the
// machine's), unless GOMEMLIMIT is set.
func Tune(log *slog.Logger, key string, size config.Size) error {
	total, from := memoryLimit("/")
	limit := goMemory(total)
	switch {
	case os.Getenv("GOMEMLIMIT") != "":
		limit = debug.SetMemoryLimit(-1)
		log.Info("memory: the limit is that of GOMEMLIMIT", "bytes", limit, key, size)
	case total > 0:
		debug.SetMemoryLimit(limit)
		log.Info("memory: limit set to the available memory less a reserve", "limit", mebibytes(limit), "memory", mebibytes(total), "reason", from, key, size)
	}
	if files, err := raiseOpenFiles(); err != nil {
		log.Warn("open files: the limit could not be raised", "limit", files, "error", err)
	} else {
		log.Info("open files: limit raised as far as allowed", "limit", files)
	}
	return fits(log, key, size, total, limit)
}

// goMemory returns how much of the total Go may use. The rest is for what a cgroup counts and Go does
// not see: socket buffers, and pages on their way to the disk.
func goMemory(total int64) int64 { return total - max(total/10, min(64<<20, total/4)) }

// fits reports whether the memory for media leaves enough. Near the limit Go collects garbage all the
// time and still exceeds it, and the system kills the process.
func fits(log *slog.Logger, key string, size config.Size, total, limit int64) error {
	switch {
	case total <= 0 || int64(size) <= total/10*7:
		return nil
	case int64(size) > limit && size != config.DefaultMemory:
		return fmt.Errorf("%s: %s does not fit: weir may use %s of %s of memory, connections included; set it to %s or less, or add memory",
			key, size, mebibytes(limit), mebibytes(total), mebibytes(total/10*7))
	}
	log.Warn("memory: "+key+" leaves too little for connections and garbage: lower it to seven tenths of the memory, or add memory",
		key, size, "memory", mebibytes(total))
	return nil
}

func mebibytes(n int64) config.Size { return config.Size(n/int64(config.MiB)) * config.MiB }

// raiseOpenFiles raises the soft limit to the hard one and returns the limit now.
func raiseOpenFiles() (uint64, error) {
	var r unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_NOFILE, &r); err != nil {
		return 0, err
	}
	was := r.Cur
	if r.Cur >= r.Max {
		return uint64(r.Cur), nil
	}
	r.Cur = r.Max
	if err := unix.Setrlimit(unix.RLIMIT_NOFILE, &r); err != nil {
		return uint64(was), err
	}
	return uint64(r.Cur), nil
}

// MemoryLimit returns how many bytes this process may use; 0: not known.
func MemoryLimit() int64 {
	limit, _ := memoryLimit("/")
	return limit
}

// memoryLimit returns how many bytes this process may use, and where that is
// said; 0: not known. Root is "/" but in tests.
func memoryLimit(root string) (limit int64, from string) {
	return machine.MemoryLimit(os.DirFS(root), "self")
}
