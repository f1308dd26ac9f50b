// Package machine says what the system allows a process, and what an operator
// can do where it refuses. It only reads.
package machine

import (
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

// MemoryLimit returns how many bytes a process may use, and where that is said: "machine", or "cgroup" and its
// path. 0 is not known. Root is the root of the file system, and pid a process ID or "self".
func MemoryLimit(root fs.FS, pid string) (limit int64, from string) {
	read := func(name string) string {
		text, _ := fs.ReadFile(root, path.Clean(name)) // what is missing sets no limit
		return string(text)
	}
	limit = math.MaxInt64
	take := func(n int64, where string) {
		if n > 0 && n < limit {
			limit, from = n, where
		}
	}
	take(MemoryTotal(root), "machine")
	for line := range strings.Lines(read("proc/" + pid + "/cgroup")) {
		id, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		dir, file := "sys/fs/cgroup", "memory.max"
		if id != "0" || controllers != "" {
			if !strings.Contains(","+controllers+",", ",memory,") {
				continue
			}
			dir, file = "sys/fs/cgroup/memory", "memory.limit_in_bytes"
		}
		// A group's limit binds all below it. In a container the group's own
		// path is often not there, and its top is what is mounted.
		for g := path.Clean("/" + group); ; g = path.Dir(g) {
			n, _ := strconv.ParseInt(strings.TrimSpace(read(dir+g+"/"+file)), 10, 64)
			take(n, "cgroup "+g)
			if g == "/" {
				break
			}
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
