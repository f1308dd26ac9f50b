// Package machine says what the system allows a process, and what an operator
// can do where it refuses. It only reads.
package machine

import (
	"io/fs"
	"math"
	"strconv"
	"strings"
)

// MemoryLimit returns how many bytes a process may use, and where that is said: "machine", or "cgroup" and its
// path. 0 is not known. Root is the root of the file system, and pid a process ID or "self".
func MemoryLimit(root fs.FS, pid string) (limit int64, from string) {
	limit = math.MaxInt64
	take := func(n int64, where string) {
		if n > 0 && n < limit {
			limit, from = n, where
		}
	}
	take(MemoryTotal(root), "machine")
	for _, g := range cgroupsOf(root, pid, "memory") {
		if !g.v1 {
			take(numberOf(textOf(root, "sys/fs/cgroup"+g.path+"/memory.max")), "cgroup "+g.path)
			continue
		}
		dir := "sys/fs/cgroup/memory" + g.path
		take(numberOf(textOf(root, dir+"/memory.limit_in_bytes")), "cgroup "+g.path)
		if g.path == "/" { // a container does not see the groups above its own
			take(statOf(textOf(root, dir+"/memory.stat"), "hierarchical_memory_limit"), "cgroup /")
		}
	}
	if limit == math.MaxInt64 {
		return 0, ""
	}
	return limit, from
}

// MemoryTotal returns the machine's memory in bytes; 0: not known.
func MemoryTotal(root fs.FS) int64 {
	meminfo, _ := fs.ReadFile(root, "proc/meminfo")
	for line := range strings.Lines(string(meminfo)) {
		if f := strings.Fields(line); len(f) == 3 && f[0] == "MemTotal:" && f[2] == "kB" {
			n, _ := strconv.ParseInt(f[1], 10, 64)
			return n << 10
		}
	}
	return 0
}
