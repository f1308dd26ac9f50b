package machine

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// MemoryGiven returns the [MemoryLimit] of this process, or where that is less, GOMEMLIMIT or the memory above which
// the kernel throttles its cgroup.
func MemoryGiven() (limit int64, from string) {
	return memoryGiven(os.DirFS("/"), os.Getenv("GOMEMLIMIT"))
}

func memoryGiven(root fs.FS, goLimit string) (limit int64, from string) {
	limit, from = MemoryLimit(root, "self")
	take := func(n int64, where string) {
		if n > 0 && (limit == 0 || n < limit) {
			limit, from = n, where
		}
	}
	for _, g := range cgroupsOf(root, "self", "memory") {
		take(numberOf(textOf(root, "sys/fs/cgroup"+g.path+"/memory.high")), "memory.high of cgroup "+g.path)
	}
	take(goMemoryLimit(goLimit), "GOMEMLIMIT")
	return limit, from
}

// goMemoryLimit reads a value of GOMEMLIMIT; 0: it sets no limit. The runtime's own figure is of no use, since a
// node changes it while it runs.
func goMemoryLimit(text string) int64 {
	for i, unit := range []string{"", "Ki", "Mi", "Gi", "Ti"} {
		digits := strings.TrimSuffix(text, unit+"B")
		n, err := strconv.ParseInt(digits, 10, 64)
		if err == nil && n < math.MaxInt64>>(10*i) {
			return n << (10 * i)
		}
	}
	return 0
}

// DiskSize returns the size in bytes of the file system that holds dir, or will once dir is made; 0: not known.
func DiskSize(dir string) int64 {
	for dir = absolute(dir); ; dir = filepath.Dir(dir) {
		var st unix.Statfs_t
		err := unix.Statfs(dir, &st)
		if err == nil {
			return int64(st.Blocks) * int64(st.Bsize)
		}
		if !errors.Is(err, fs.ErrNotExist) || dir == filepath.Dir(dir) {
			return 0
		}
	}
}
